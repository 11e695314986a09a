// Turns the bytes of a fetch into batches that continue a log. A Varve log has no holes, so gap batches stand for
// what the source has compacted or deleted.

import { ClusterError, type Compression, topicConfigTable } from "@varve/model";
import {
  baseOffsetOf,
  batchHeaderBytes,
  batchSize,
  buildGapBatch,
  lastOffsetOf,
  leaderEpochOf,
  magicOf,
  stampBatch,
} from "@varve/record";

/**
 * A failure of copying that no retry can fix. The mirror pauses the topic, with this error's
 * message as the cause.
 */
export class CopyError extends ClusterError {
  constructor(message: string) {
    super("INVALID_RECORD", message);
  }
}

export interface LogEnd {
  readonly offset: number;
  /** The leader epoch of the log's last batch; 0 for an empty log. */
  readonly epoch: number;
}

export interface CopyLimits {
  /** Copying stops at the first batch that starts at or after this offset. */
  readonly offset: number;
  /** Copying stops at the first batch with this leader epoch or a higher one. */
  readonly epoch: number;
}

const magicBytes = 17;
const gapOffsetsMax = 2 ** 31;
/**
 * The longest run of missing offsets that a mirror accepts in its source's log. It is limited because
 * the mirror writes an empty batch and a segment for every 2^31 missing offsets.
 */
const holeOffsetsMax = 2 ** 45;
const batchBytesMax = topicConfigTable["max.message.bytes"].max;

/**
 * Yields the record batches to append to a mirrored log, from bytes fetched from the source (`chunk`).
 * Where the source skips offsets, it adds empty batches, so that the local log stays contiguous. The
 * bytes are not copied, and their checksums are verified only when they are appended.
 * @throws {ClusterError}
 */
export function* continueLog(
  chunk: Uint8Array,
  end: LogEnd,
  limits: CopyLimits,
  compression: Compression,
): Generator<Uint8Array> {
  let { offset, epoch } = end;
  let [start, at] = [0, 0];
  while (at + magicBytes <= chunk.length) {
    const size = sizeOf(chunk, at);
    if (at + size > chunk.length) break;
    const [baseOffset, lastOffset] = [baseOffsetOf(chunk, at), lastOffsetOf(chunk, at)];
    if (baseOffset >= limits.offset || leaderEpochOf(chunk, at) >= limits.epoch) break;
    const isKnown = lastOffset < offset;
    if ((isKnown || baseOffset > offset) && at > start) yield chunk.subarray(start, at);
    if (isKnown) start = at + size;
    else {
      // Old Kafka batches have the epoch -1. The field is outside the checksum.
      if (leaderEpochOf(chunk, at) < epoch) stampBatch(chunk, at, baseOffset, epoch);
      epoch = leaderEpochOf(chunk, at);
      if (baseOffset > offset) {
        // The epoch of the batch after it: the previous one may have ended inside the hole.
        yield* gapBatches({ offset, epoch }, baseOffset, compression);
        start = at;
      }
      offset = lastOffset + 1;
    }
    at += size;
  }
  if (at > start) yield chunk.subarray(start, at);
}

export function* gapBatches({ offset, epoch }: LogEnd, below: number, compression: Compression): Generator<Uint8Array> {
  if (!(below - offset <= holeOffsetsMax)) throw new CopyError(`the source skips from offset ${offset} to ${below}`);
  for (let baseOffset = offset; baseOffset < below; baseOffset += gapOffsetsMax) {
    const lastOffset = Math.min(below, baseOffset + gapOffsetsMax) - 1;
    yield buildGapBatch({ baseOffset, lastOffset, leaderEpoch: epoch, maxTimestamp: -1 }, compression);
  }
}

function sizeOf(chunk: Uint8Array, at: number): number {
  const [size, magic, offset] = [batchSize(chunk, at), magicOf(chunk, at), baseOffsetOf(chunk, at)];
  if (magic === 0 || magic === 1)
    throw new CopyError(
      `offset ${offset} has the message format of Kafka before 0.11; delete those records in the source`,
    );
  if (magic !== 2 || size < batchHeaderBytes)
    throw new ClusterError("CORRUPT_MESSAGE", `the source sent a malformed batch at offset ${offset}`);
  if (size > batchBytesMax) throw new CopyError(`the batch at offset ${offset} has over ${batchBytesMax} bytes`);
  return size;
}
