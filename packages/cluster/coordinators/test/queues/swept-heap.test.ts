// Sweeping stale entries out of a heap that is in use.

import { expect, test } from "vitest";
import { SweptHeap } from "../../src/queues/partition/swept-heap.ts";

test("a sweep takes bounded steps, drops stale and repeated entries, and keeps the order meanwhile", () => {
  const live = new Set(Array.from({ length: 3_000 }, (_, at) => 10 * at));
  let tests = 0;
  const heap = new SweptHeap((offset) => {
    tests += 1;
    return live.has(offset);
  });
  for (let at = 0; at < 60_000; at += 1) heap.push((at * 7_919) % 30_000, (at * 7_919) % 30_000);
  const taken = [];
  for (let step = 0; step < 20; step += 1) {
    tests = 0;
    heap.trim(live.size);
    expect(tests).toBeLessThanOrEqual(4_096);
    while (!live.has(heap.first)) heap.pop();
    taken.push(heap.pop());
    live.delete(taken.at(-1));
  }
  expect(taken).toEqual(Array.from({ length: 20 }, (_, at) => 10 * at));
  expect(Array.from({ length: heap.size }, () => heap.pop())).toEqual([...live]);
});
