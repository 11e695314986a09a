// The timestamp index stays within its capacity, and keeps true bounds when it joins blocks.

import type { PartitionId, TopicId } from "@varve/model";
import { expect, test } from "vitest";
import { TimestampIndex } from "../src/timestamp-index.ts";

const idOf = (partition: number): PartitionId => ({ topicId: "orders" as TopicId, partition });
const blockAt = (at: number) => ({ from: 10 * at, until: 10 * at + 10, minMs: at, maxMs: at + 1 });

test("a growing log gets evenly wider blocks that enclose their records' timestamps", () => {
  const index = new TimestampIndex(() => true, 100);
  for (let at = 0; at < 10_000; at += 1) index.add(idOf(0), 1, blockAt(at));
  expect(index.blockCount).toBeLessThanOrEqual(100);
  for (let at = 0; at < 10_000; at += 1) {
    const { from, until, minMs, maxMs } = index.find(idOf(0), 1, 10 * at)!;
    expect({ from, until }).toEqual({ from: 10 * minMs, until: 10 * maxMs });
    expect(from).toBeLessThanOrEqual(10 * at);
    expect(until - from).toBeLessThan(5_000);
  }
});

test("blocks are not joined across a gap, and an overlapping block is ignored", () => {
  const index = new TimestampIndex(() => true, 20);
  for (let at = 0; at < 40; at += 1) if (at !== 7) index.add(idOf(0), 1, blockAt(at));
  index.add(idOf(0), 1, { ...blockAt(7), until: 81 });
  expect(index.find(idOf(0), 1, 70)?.from).toBe(80);
});

test("former leader epochs are dropped first, and many partitions stay within the capacity", () => {
  const index = new TimestampIndex(({ leaderEpoch }) => leaderEpoch === 2, 100);
  for (let at = 0; at < 30; at += 1) index.add(idOf(0), 1, blockAt(at));
  expect(index.find(idOf(0), 2, 0)).toBeUndefined();
  for (let at = 0; at < 75; at += 1) index.add(idOf(0), 2, blockAt(at));
  expect(index.find(idOf(0), 1, 0)).toBeUndefined();
  expect(index.find(idOf(0), 2, 0)).toEqual(blockAt(0));
  for (let partition = 1; partition < 1_000; partition += 1) index.add(idOf(partition), 2, blockAt(0));
  expect(index.blockCount).toBeLessThanOrEqual(100);
});
