// The tail cache: reads, eviction and truncation.

import { isLeased, release, releaseAll, slabs } from "@varve/runtime";
import { expect, test, vi } from "vitest";
import { LogTail } from "../../src/tail-cache/tail.ts";
import { sharedSlabsMax, TailCopies } from "../../src/tail-cache/tail-copies.ts";
import { TailPool } from "../../src/tail-cache/tail-pool.ts";

/** A batch of `bytes` that all are `value`: a tail does not look inside. */
function batch(bytes: number, value: number): Uint8Array {
  return new Uint8Array(bytes).fill(value);
}

function bytesRead(tail: LogTail, from: number, bytesMax = 1_000, below = 1_000): number[] | undefined {
  return tail.read(from, bytesMax, below)?.chunks.flatMap((chunk) => [...chunk]);
}

test("batches are read back to back, from the one that holds the offset, as far as bytes and bound allow", () => {
  const tail = new LogTail(new TailPool(100));
  tail.add(batch(2, 1), 10, 15);
  tail.add(batch(3, 2), 15, 20);
  tail.add(batch(1, 3), 20, 21);
  expect(tail.start).toBe(10);
  expect(tail.read(12, 1_000, 1_000)).toEqual({
    kind: "batches",
    chunks: [new Uint8Array([1, 1, 2, 2, 2, 3])],
    byteLength: 6,
    nextOffset: 21,
  });
  expect(bytesRead(tail, 15, 4)).toEqual([2, 2, 2, 3]);
  expect(bytesRead(tail, 15, 1)).toEqual([2, 2, 2]);
  expect(tail.read(10, 1_000, 19)).toMatchObject({ byteLength: 2, nextOffset: 15 });
  expect(tail.read(10, 1_000, 14)).toEqual({ kind: "batches", chunks: [], byteLength: 0, nextOffset: 10 });
  expect(tail.read(9, 1_000, 1_000)).toBeUndefined();
});

test("the oldest batches are evicted first, across all logs", () => {
  const pool = new TailPool(10);
  const [one, other] = [new LogTail(pool), new LogTail(pool)];
  one.add(batch(4, 1), 0, 1);
  other.add(batch(4, 2), 0, 1);
  one.add(batch(4, 3), 1, 2);
  expect(one.start).toBe(1);
  expect(bytesRead(one, 1)).toEqual([3, 3, 3, 3]);
  expect(bytesRead(other, 0)).toEqual([2, 2, 2, 2]);
  one.add(batch(4, 4), 2, 3);
  expect(other.start).toBeUndefined();
  expect(bytesRead(one, 1)).toEqual([3, 3, 3, 3, 4, 4, 4, 4]);
});

test("a read result does not change when its batch is overwritten", () => {
  const tail = new LogTail(new TailPool(4));
  tail.add(batch(4, 1), 0, 1);
  const read = tail.read(0, 1_000, 1_000);
  tail.add(batch(4, 2), 1, 2);
  expect(read?.chunks).toEqual([batch(4, 1)]);
});

test("a batch larger than the cache clears the log's tail", () => {
  const tail = new LogTail(new TailPool(4));
  tail.add(batch(4, 1), 0, 1);
  tail.add(batch(5, 2), 1, 2);
  expect(tail.start).toBeUndefined();
  tail.add(batch(1, 3), 2, 3);
  expect(bytesRead(tail, 2)).toEqual([3]);
});

test("a truncation drops later batches, and new ones reuse their offsets", () => {
  const pool = new TailPool(12);
  const [one, other] = [new LogTail(pool), new LogTail(pool)];
  for (const value of [1, 2, 3]) one.add(batch(2, value), value - 1, value);
  one.truncate(1);
  one.add(batch(2, 4), 1, 2);
  expect(bytesRead(one, 0)).toEqual([1, 1, 4, 4]);
  // The slots of truncated batches are reused without affecting the batches that took their offsets.
  other.add(batch(8, 5), 0, 1);
  expect(bytesRead(one, 1)).toEqual([4, 4]);
  other.add(batch(4, 6), 1, 2);
  expect(one.start).toBeUndefined();
  expect(bytesRead(other, 0)).toEqual([5, 5, 5, 5, 5, 5, 5, 5, 6, 6, 6, 6]);
});

test("large batches are read intact", () => {
  const tail = new LogTail(new TailPool(3_200_000));
  const sizes = [700_000, 700_000, 1_600_000, 900_000, 2_000_000];
  sizes.forEach((size, at) => {
    tail.add(batch(size, at), at, at + 1);
    const read = tail.read(at, 1, at + 1);
    expect(read?.byteLength).toBe(size);
    expect(read?.chunks[0]?.every((byte) => byte === at)).toBe(true);
  });
  expect(tail.start).toBe(3);
  expect(tail.read(3, 10_000_000, 10)?.byteLength).toBe(2_900_000);
});

test("a large batch stays in its slab until it is evicted and its readers have released it", () => {
  const tail = new LogTail(new TailPool(1_000_000));
  const slab = slabs.take(600_000).fill(1);
  tail.add(slab.subarray(100, 300_000), 0, 1);
  tail.add(batch(2, 2), 1, 2);
  tail.add(slab.subarray(300_000), 2, 3);
  release(slab);
  const leased = tail.read(0, 1_000_000, 3, "pooled").chunks;
  const [copied] = tail.read(0, 1_000_000, 3).chunks;
  expect(leased.map((chunk) => [chunk.buffer === slab.buffer, chunk.length])).toEqual([
    [true, 299_900],
    [false, 2],
    [true, 300_000],
  ]);
  tail.add(batch(900_000, 3), 3, 4);
  expect([tail.start, slab[100]]).toEqual([3, 1]);
  releaseAll(leased);
  expect(slab.includes(1)).toBe(false);
  expect([copied.length, copied[0], copied[299_900], copied.at(-1)]).toEqual([599_902, 1, 2, 1]);
});

test("a batch that is a small part of its slab does not pin it", () => {
  const tail = new LogTail(new TailPool(16_000_000));
  const slab = slabs.take(1_000_000).fill(1);
  tail.add(slab.subarray(0, 3), 0, 1);
  tail.add(slab.subarray(3, 20_003), 1, 2);
  release(slab);
  expect(slab.includes(1)).toBe(false);
  expect(bytesRead(tail, 0, 100_000)).toEqual([...batch(20_003, 1)]);
});

test("a reader of a small part of a slab gets a copy, so that it cannot pin the rest", () => {
  const tail = new LogTail(new TailPool(16_000_000));
  const slab = slabs.take(1_000_000).fill(1);
  tail.add(slab.subarray(0, 100_000), 0, 1);
  const [chunk] = tail.read(0, 1_000_000, 1, "pooled").chunks;
  expect([chunk.buffer === slab.buffer, chunk.length, chunk.at(-1)]).toEqual([false, 100_000, 1]);
});

test("small and large batches in any mix read back intact, and fill most of the cache", () => {
  const bytesMax = 1_000_000;
  const tail = new LogTail(new TailPool(bytesMax));
  const sizeOf = (offset) => (offset % 97 === 0 ? 20_000 + offset * 9 : 1 + ((offset * 31) % 3_000));
  for (let offset = 0; offset < 3_000; offset++) {
    const arrived = slabs.take(sizeOf(offset)).fill(offset % 200);
    tail.add(arrived, offset, offset + 1);
    release(arrived);
    // A log without readers would skip its large batches.
    tail.read(offset, 1, 3_000);
  }
  for (let offset = tail.start; offset < 3_000; offset++) {
    const [read] = tail.read(offset, 1, 3_000, "pooled").chunks;
    expect([read.length, read[0], read.at(-1)]).toEqual([sizeOf(offset), offset % 200, offset % 200]);
  }
  const { byteLength } = tail.read(tail.start, 2 * bytesMax, 3_000);
  expect(byteLength).toBeGreaterThan(0.75 * bytesMax);
  expect(byteLength).toBeLessThanOrEqual(bytesMax);
});

test("a cache of size 0 keeps nothing", () => {
  const tail = new LogTail(new TailPool(0));
  tail.add(batch(1, 1), 0, 1);
  expect(tail.start).toBeUndefined();
});

test("small copies for a socket share a slab, which lasts until the last of them is released", () => {
  const tail = new LogTail(new TailPool(1_000_000));
  for (let offset = 0; offset < 4; offset++) tail.add(batch(10_000, offset), offset, offset + 1);
  const chunks = [0, 1, 2, 3].map((offset) => tail.read(offset, 1, 4, "mapped").chunks[0]);
  expect(chunks.map(({ buffer }) => buffer === chunks[0].buffer)).toEqual([true, true, true, false]);
  releaseAll([chunks[0], chunks[2]]);
  expect(new Set(chunks[1])).toEqual(new Set([1]));
  release(chunks[1]);
  expect([chunks[1].includes(1), new Set(chunks[3])]).toEqual([false, new Set([3])]);
});

test("stalled readers pin a bounded number of shared slabs", () => {
  const copies = new TailCopies();
  const held = Array.from({ length: 3 * sharedSlabsMax }, () => copies.allocate(16_000, "mapped"));
  expect(new Set(held.filter(isLeased).map(({ buffer }) => buffer)).size).toBe(sharedSlabsMax);
  releaseAll(held);
  expect(isLeased(copies.allocate(100, "mapped"))).toBe(true);
});

test("a log that nobody reads stops evicting the others, until it is read", () => {
  const pool = new TailPool(20_000);
  const [unread, read] = [new LogTail(pool), new LogTail(pool)];
  let end = 0;
  const flood = () => {
    for (let count = 0; count < 10; count++) unread.add(batch(5_000, 1), end, ++end);
  };
  flood();
  for (let offset = 0; offset < 10; offset++) {
    read.add(batch(5_000, 2), offset, offset + 1);
    flood();
    expect(bytesRead(read, offset)).toHaveLength(5_000);
  }
  expect(bytesRead(unread, end - 1)).toBeUndefined();
  unread.add(batch(5_000, 3), end, end + 1);
  expect(bytesRead(unread, end)).toEqual([...batch(5_000, 3)]);
});

test("the pool forgets a log that has dropped its batches", () => {
  const pool = new TailPool(4);
  const [cleared, truncated, compacted, other] = [0, 1, 2, 3].map(() => new LogTail(pool));
  const dropped = [cleared!, truncated!, compacted!];
  for (const tail of dropped) tail.add(batch(1, 1), 0, 1);
  cleared!.clear();
  truncated!.truncate(0);
  compacted!.evictBelow(1);
  const evictions = dropped.map((tail) => vi.spyOn(tail, "evict"));
  for (let offset = 0; offset < 8; offset += 1) other!.add(batch(1, 2), offset, offset + 1);
  for (const evict of evictions) expect(evict).not.toHaveBeenCalled();
  expect(bytesRead(other!, 4)).toEqual([2, 2, 2, 2]);
});
