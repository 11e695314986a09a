// The memory bound that the record caches of a broker share.

import { expect, test } from "vitest";
import { jobBytesMax, recordCacheBytesMax, recordCacheBytesMin } from "../../src/queues/limits.ts";
import { RecordCache, RecordCacheBudget } from "../../src/queues/records/record-cache.ts";

const run = (offset: number, count = 1) => ({ offset, end: offset + count });

test("the oldest read of any partition is evicted first, and finished reads cost nothing", () => {
  const budget = new RecordCacheBudget(recordCacheBytesMax);
  const [one, other] = [new RecordCache(budget), new RecordCache(budget)];
  const half = recordCacheBytesMax / 2;
  one.add([run(0), run(1)], half);
  other.add([run(0)], half);
  other.delete(0);
  other.add([run(1)], half);
  expect(one.get(1)).toEqual(run(1));
  other.add([run(2)], half);
  expect([one.get(0), one.get(1), other.get(1), other.get(2)]).toEqual([undefined, undefined, run(1), run(2)]);
});

test("a delivered run is dropped only if it is a good part of its read", () => {
  const cache = new RecordCache(new RecordCacheBudget(recordCacheBytesMax));
  const records = run(0, 200);
  cache.add([records], 1_000);
  cache.delivered(0, 48);
  cache.delivered(49, 98);
  expect([48, 49, 98, 99].map((offset) => cache.get(offset))).toEqual([records, undefined, undefined, records]);
});

test("the smallest cache holds the largest job beside another read, but not two such jobs", () => {
  const cache = new RecordCache(new RecordCacheBudget(recordCacheBytesMin));
  cache.add([run(0)], jobBytesMax);
  cache.add([run(1)], 1_048_576);
  expect(cache.get(0)).toEqual(run(0));
  cache.add([run(2)], jobBytesMax);
  expect(cache.get(0)).toBeUndefined();
  expect(cache.get(2)).toEqual(run(2));
});
