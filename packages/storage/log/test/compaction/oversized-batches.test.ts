// Compaction of a stored batch that is too large to rewrite.

import { runAtOnce } from "@varve/model";
import { BatchBuilder, stampBatch } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { BatchCleaner } from "../../src/compaction/batch-cleaner.ts";

function batchAt(offset: number, records: readonly (readonly [string, Uint8Array | null])[]): Uint8Array {
  const builder = new BatchBuilder({ bytesTarget: 1e9, bytesMax: 1e9 }, nodeCompression);
  for (const [key, value] of records) builder.append(5, key, value);
  const batch = builder.finish({ codec: "zstd" });
  stampBatch(batch, 0, offset, 0);
  return batch;
}

test("a tombstone stays while a batch that cannot be rewritten holds its key", () => {
  const large = new Uint8Array(33 * 1_048_576);
  const oversized = batchAt(0, [
    ["a", large],
    ["b", large],
    ["deleted", Uint8Array.of(1)],
  ]);
  const rules = {
    superseded: { has: ({ offset }) => offset === 2 },
    endOffset: 4,
    nowMs: 10,
    deleteRetentionMs: 0,
    expireBelow: 4,
    carriesProducerState: () => false,
  };
  const clean = (cleaner: BatchCleaner, batch: Uint8Array) => runAtOnce(cleaner.clean(batch, false));
  const expired = clean(new BatchCleaner(rules, nodeCompression), batchAt(3, [["deleted", null]]))!;
  expect(clean(new BatchCleaner(rules, nodeCompression), expired)).toBeUndefined();

  const cleaner = new BatchCleaner(rules, nodeCompression);
  expect(clean(cleaner, oversized) === oversized).toBe(true);
  expect(clean(cleaner, expired)).toBe(expired);
});
