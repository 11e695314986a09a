// Verifies the batches fetched for one partition, up to the first corrupt one.

import { type Compression, joinBytes, type Offset } from "@varve/model";
import {
  baseOffsetOf,
  batchHeaderBytes,
  batchSize,
  checkStoredBatch,
  lastOffsetOf,
  leaderEpochOf,
} from "@varve/record";

export interface CheckedBatches {
  /** The leading batches that are complete and match their checksums. */
  readonly bytes: Uint8Array;
  /** The offset after the last valid batch, or the fetch offset if there is none. */
  readonly nextOffset: Offset;
  /** The leader epoch of the last valid batch. */
  readonly leaderEpoch: number | undefined;
  /** Set if corrupt data follows the valid batches. */
  readonly corruption: { readonly message: string; readonly resumeAt: Offset } | undefined;
}

/**
 * Verifies the batches fetched for one partition, up to the first corrupt one.
 * @param bytes concatenated batches.
 * @param from the fetch offset.
 * @param readableEnd where to resume if the extent of the corruption is unknown.
 */
export function checkBatches(
  bytes: Uint8Array,
  from: Offset,
  readableEnd: Offset,
  compression: Compression,
): CheckedBatches {
  let at = 0;
  let nextOffset = from;
  let leaderEpoch: number | undefined;
  while (at < bytes.length) {
    const failure = checkStoredBatch(bytes, at, compression);
    if (failure !== undefined) {
      const resumeAt = offsetAfterCorruption(bytes, at, nextOffset, readableEnd, compression);
      return {
        bytes: bytes.subarray(0, at),
        nextOffset,
        leaderEpoch,
        corruption: { message: failure.message, resumeAt },
      };
    }
    nextOffset = Math.max(nextOffset, lastOffsetOf(bytes, at) + 1) as Offset;
    leaderEpoch = leaderEpochOf(bytes, at);
    at += batchSize(bytes, at);
  }
  return { bytes, nextOffset, leaderEpoch, corruption: undefined };
}

/** Cuts verified batches off at `nextOffset`. The last one that is kept may hold later records too. */
export function batchesBelow(bytes: Uint8Array, nextOffset: Offset): CheckedBatches {
  let at = 0;
  while (at < bytes.length && baseOffsetOf(bytes, at) < nextOffset) at += batchSize(bytes, at);
  const leaderEpoch = epochAt(bytes, (nextOffset - 1) as Offset);
  return { bytes: bytes.subarray(0, at), nextOffset, leaderEpoch, corruption: undefined };
}

/** The leader epoch of the batch that covers `offset`, if any. `bytes` must hold complete batches. */
export function epochAt(bytes: Uint8Array, offset: Offset): number | undefined {
  for (let at = 0; at < bytes.length && baseOffsetOf(bytes, at) <= offset; at += batchSize(bytes, at))
    if (lastOffsetOf(bytes, at) >= offset) return leaderEpochOf(bytes, at);
  return undefined;
}

/**
 * Returns the offset at which to resume after the corrupt batch at `at`. The next batch's base offset is trusted
 * over the corrupt one's last offset.
 */
function offsetAfterCorruption(
  bytes: Uint8Array,
  at: number,
  from: Offset,
  readableEnd: Offset,
  compression: Compression,
): Offset {
  if (bytes.length - at >= batchHeaderBytes) {
    const nextAt = at + batchSize(bytes, at);
    const isNextValid =
      nextAt > at && nextAt < bytes.length && checkStoredBatch(bytes, nextAt, compression) === undefined;
    const baseOffset = isNextValid ? baseOffsetOf(bytes, nextAt) : -1;
    if (baseOffset > from && baseOffset <= readableEnd) return baseOffset as Offset;
    const lastOffset = lastOffsetOf(bytes, at);
    if (Number.isSafeInteger(lastOffset) && lastOffset >= from && lastOffset < readableEnd)
      return (lastOffset + 1) as Offset;
  }
  return Math.max(from + 1, readableEnd) as Offset;
}

/** Joins chunks of batches. It copies only if there are several. */
export function concatChunks(chunks: readonly Uint8Array[]): Uint8Array {
  return chunks.length === 1 ? chunks[0]! : joinBytes(chunks);
}
