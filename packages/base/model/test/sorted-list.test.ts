// The sorted list, compared with a plain set.

import { expect, test } from "vitest";
import { SortedList } from "../src/sorted-list.ts";

test("stays in order while it grows to many blocks and empties again", () => {
  const list = new SortedList<number>((a, b) => a < b);
  const model = new Set<number>();
  const size = 2_003;
  // Each stride visits every item once, in another order.
  for (const stride of [761, 1_289, 1, size - 1]) {
    for (let step = 0; step < size; step += 1) {
      const item = (step * stride) % size;
      if (model.delete(item)) list.delete(item);
      else {
        model.add(item);
        list.add(item);
      }
      if (step % 200 !== 0) continue;
      const sorted = [...model].sort((a, b) => a - b);
      expect([...list.from()]).toEqual(sorted);
      expect([...list.from(step)]).toEqual(sorted.filter((other) => other >= step));
      expect(list.find((other) => other < step)).toBe(sorted.find((other) => other >= step));
      expect(list.find(() => true)).toBeUndefined();
      expect(list.size).toBe(model.size);
    }
  }
  expect([list.first, ...list.from(0)]).toEqual([undefined]);
});
