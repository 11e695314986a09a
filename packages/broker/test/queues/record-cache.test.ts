// The memory bound that the record caches of a broker share.

import { expect, test } from "vitest";
import { recordCacheBytesMax } from "../../src/queues/limits.ts";
import { RecordCache, RecordCacheBudget } from "../../src/queues/record-cache.ts";

test("the oldest read of any partition is evicted first, and finished reads cost nothing", () => {
  const budget = new RecordCacheBudget();
  const [one, other] = [new RecordCache(budget), new RecordCache(budget)];
  const half = recordCacheBytesMax / 2;
  one.add([{ offset: 0 }, { offset: 1 }], half);
  other.add([{ offset: 0 }], half);
  other.delete(0);
  other.add([{ offset: 1 }], half);
  expect(one.get(1)).toEqual({ offset: 1 });
  other.add([{ offset: 2 }], half);
  expect([one.get(0), one.get(1), other.get(1), other.get(2)]).toEqual([
    undefined,
    undefined,
    { offset: 1 },
    { offset: 2 },
  ]);
});

test("a delivered run is dropped only if it is a good part of its read", () => {
  const cache = new RecordCache(new RecordCacheBudget());
  const records = Array.from({ length: 200 }, (_, offset) => ({ offset }));
  cache.add(records, 1_000);
  cache.delivered(records.slice(0, 49));
  cache.delivered(records.slice(49, 99));
  expect([48, 49, 98, 99].map((offset) => cache.get(offset)?.offset)).toEqual([48, undefined, undefined, 99]);
});
