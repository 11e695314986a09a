// Finds the batches of a Fetch response that have no records for the client: compacted and redriven ones.
// A mapped chunk holds none, and must not be read.

import { ClusterError, type Compression, type Offset, type Steps } from "@varve/model";
import {
  attributesOf,
  baseOffsetOf,
  batchSize,
  emptyBatch,
  isRedriven,
  lastOffsetOf,
  RecordReader,
  recordCountOf,
} from "@varve/record";
import { isMapped } from "@varve/runtime";

function visibleCountOf(chunk: Uint8Array, at: number): number {
  return isRedriven(attributesOf(chunk, at)) ? 0 : recordCountOf(chunk, at);
}

/** Whether the header of the chunk's first batch proves that it holds a record at or above `from`. */
export function startsWithRecord(chunk: Uint8Array, from: Offset): boolean {
  return isMapped(chunk) || visibleCountOf(chunk, 0) > Math.max(0, from - baseOffsetOf(chunk, 0));
}

/**
 * Checks whether fetched batches are without records at or above `from`, as after compaction.
 * @returns the offset after the batches if so, and otherwise undefined.
 */
export function* endOfEmptyBatches(
  chunks: readonly Uint8Array[],
  from: Offset,
  compression: Compression,
): Steps<Offset | undefined> {
  let end: Offset | undefined;
  /** A batch whose remaining records may all be below `from`. */
  let doubtful: Uint8Array | undefined;
  for (const chunk of chunks) {
    if (isMapped(chunk)) return undefined;
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      const count = visibleCountOf(chunk, at);
      if (count > Math.max(0, from - baseOffsetOf(chunk, at))) return undefined;
      if (count > 0) doubtful = chunk.subarray(at);
      end = (lastOffsetOf(chunk, at) + 1) as Offset;
    }
  }
  if (end === undefined || end <= from) return undefined;
  if (doubtful === undefined) return end;
  const reader = new RecordReader(compression);
  try {
    reader.open(doubtful, 0, { verify: false });
    return (yield* reader.scan(() => reader.offset >= from)) ? undefined : end;
  } catch (error) {
    // The client reports a malformed batch.
    if (error instanceof ClusterError) return undefined;
    throw error;
  } finally {
    reader.close();
  }
}

export function lastBatchOf(chunks: readonly Uint8Array[]): Uint8Array {
  const chunk = chunks.at(-1)!;
  let at = 0;
  while (at + batchSize(chunk, at) < chunk.length) at += batchSize(chunk, at);
  return chunk.subarray(at);
}

/**
 * Removes the empty record batches, since kafka-go panics on several in a row. The last batch stays even if it is
 * empty, because clients continue after its offsets. Copies no records.
 */
export function dropEmptyBatches(chunks: readonly Uint8Array[], compression: Compression): readonly Uint8Array[] {
  const kept: Uint8Array[] = [];
  for (const [index, chunk] of chunks.entries()) {
    if (isMapped(chunk)) {
      kept.push(chunk);
      continue;
    }
    let start = 0;
    for (let at = 0, end = 0; at < chunk.length; at = end) {
      end = at + batchSize(chunk, at);
      const isLast = end === chunk.length && index === chunks.length - 1;
      if (visibleCountOf(chunk, at) > 0 || (isLast && recordCountOf(chunk, at) === 0)) continue;
      if (at > start) kept.push(chunk.subarray(start, at));
      if (isLast) kept.push(emptyBatch(chunk.subarray(at), compression));
      start = end;
    }
    if (start < chunk.length) kept.push(start === 0 ? chunk : chunk.subarray(start));
  }
  return kept;
}
