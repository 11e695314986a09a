import { readRecords } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { BuilderPool } from "../src/producer/builder-pool.ts";

function fullBatch(pool: BuilderPool, fill: number): Uint8Array {
  const builder = pool.take();
  while (builder.append(0, null, new Uint8Array(1_000).fill(fill)));
  const batch = builder.finish();
  pool.put(builder);
  return batch;
}

const fills = (batch: Uint8Array) =>
  new Set([...readRecords(batch, 0, nodeCompression)].flatMap(({ value }) => [value![0], value![999]]));

test.each([16_384, 65_536, 300_000])(
  "a batch of %i bytes reuses an acked batch's buffer, never a pending one's",
  (bytesTarget) => {
    const pool = new BuilderPool({ bytesTarget, bytesMax: 1_000_000 }, nodeCompression);
    const pending = fullBatch(pool, 1);
    const acked = fullBatch(pool, 2);
    pool.recycle(acked);
    const next = fullBatch(pool, 3);
    const last = fullBatch(pool, 4);
    expect(next.buffer === acked.buffer).toBe(true);
    expect([pending, next, last].map(fills)).toEqual([new Set([1]), new Set([3]), new Set([4])]);
  },
);

test("a small batch in a large recycled buffer is charged at least half of it", () => {
  const pool = new BuilderPool({ bytesTarget: 1_048_576, bytesMax: 1_048_576 }, nodeCompression);
  pool.recycle(fullBatch(pool, 1));
  const builder = pool.take();
  builder.append(0, null, new Uint8Array(70_000));
  expect([builder.capacityBytes, pool.heldBytes(builder)]).toEqual([1_048_576, 524_288]);
});
