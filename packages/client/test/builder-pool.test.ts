import { readRecords } from "@varve/record";
import { release, retain } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { BuilderPool } from "../src/log/producer/builder-pool.ts";

function batchOf(pool: BuilderPool, fill: number, recordsMax = Number.POSITIVE_INFINITY): Uint8Array {
  const builder = pool.take();
  while (builder.recordCount < recordsMax && builder.append(0, null, new Uint8Array(1_000).fill(fill)));
  const batch = builder.finish();
  pool.put(builder);
  return batch;
}

const fills = (batch: Uint8Array) =>
  new Set([...readRecords(batch, 0, nodeCompression)].flatMap(({ value }) => [value![0], value![999]]));

// In tests a freed slab is overwritten, so reading it fails.
test.each([
  [16_384, undefined],
  [65_536, undefined],
  [65_536, 20],
  [300_000, undefined],
])("with a target of %i bytes and %s records, an acked batch is freed after its last write", (bytesTarget, count) => {
  const pool = new BuilderPool({ bytesTarget, bytesMax: 1_000_000 }, nodeCompression);
  const pending = batchOf(pool, 1, count);
  const acked = batchOf(pool, 2, count);
  retain(acked);
  pool.recycle(acked);
  const next = batchOf(pool, 3, count);
  expect(fills(acked)).toEqual(new Set([2]));
  release(acked);
  expect(() => fills(acked)).toThrow();
  expect([pending, next].map(fills)).toEqual([new Set([1]), new Set([3])]);
});

test("the batch after a full one starts at the target size, and is charged half of it", () => {
  const pool = new BuilderPool({ bytesTarget: 1_048_576, bytesMax: 1_048_576 }, nodeCompression);
  const builder = pool.take(1_048_000);
  builder.append(0, null, new Uint8Array(70_000));
  expect([builder.capacityBytes, pool.heldBytes(builder)]).toEqual([1_048_576, 524_288]);
});

test("the batch after a small one starts small", () => {
  const pool = new BuilderPool({ bytesTarget: 1_048_576, bytesMax: 1_048_576 }, nodeCompression);
  const builder = pool.take(1_000);
  builder.append(0, null, new Uint8Array(100));
  expect(builder.capacityBytes).toBe(65_536);
});

test("small batches for many partitions take no slab each, and can still grow", () => {
  const pool = new BuilderPool({ bytesTarget: 1_048_576, bytesMax: 1_048_576 }, nodeCompression);
  const builders = Array.from({ length: 500 }, () => pool.take());
  for (const builder of builders) builder.append(0, null, new Uint8Array(100).fill(1));
  expect(builders.filter(({ capacityBytes }) => capacityBytes > 1_024)).toHaveLength(32);
  const last = builders.at(-1)!;
  last.append(0, null, new Uint8Array(2_000).fill(2));
  expect([...readRecords(last.finish(), 0, nodeCompression)].map(({ value }) => value![0])).toEqual([1, 2]);
});
