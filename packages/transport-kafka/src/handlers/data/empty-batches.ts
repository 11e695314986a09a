// Removes the empty batches that compaction leaves from a Fetch response: kafka-go panics on a run of them.

import { batchSize, recordCountOf } from "@varve/record";

/** Keeps the last batch even if it is empty, because clients continue after its offsets. Copies no bytes. */
export function dropEmptyBatches(chunks: readonly Uint8Array[]): readonly Uint8Array[] {
  const kept: Uint8Array[] = [];
  for (const [index, chunk] of chunks.entries()) {
    let start = 0;
    for (let at = 0, end = 0; at < chunk.length; at = end) {
      end = at + batchSize(chunk, at);
      const isLast = end === chunk.length && index === chunks.length - 1;
      if (isLast || recordCountOf(chunk, at) > 0) continue;
      if (at > start) kept.push(chunk.subarray(start, at));
      start = end;
    }
    if (start < chunk.length) kept.push(start === 0 ? chunk : chunk.subarray(start));
  }
  return kept;
}
