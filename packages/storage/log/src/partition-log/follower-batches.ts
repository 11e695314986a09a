// Validates the batches that a follower receives from its leader.

import { ClusterError, type Compression } from "@varve/model";
import {
  baseOffsetOf,
  batchHeaderBytes,
  batchSize,
  buildGapBatch,
  checkStoredBatch,
  lastOffsetOf,
  leaderEpochOf,
  readBatchHeader,
} from "@varve/record";

export interface LogEnd {
  /** The log's name, for error messages. */
  readonly name: string;
  readonly end: number;
  /** The leader epoch of the last batch; -1 if the log is empty. */
  readonly epoch: number;
}

/**
 * Trims a leading gap batch so that it begins at the follower's log end. That log may end inside a range which the
 * leader has compacted into one gap batch.
 * @returns `batches`, or a trimmed copy.
 */
export function trimLeadingGap(batches: Uint8Array, end: number, compression: Compression): Uint8Array {
  if (baseOffsetOf(batches, 0) >= end || checkStoredBatch(batches, 0, compression) !== undefined) return batches;
  const header = readBatchHeader(batches);
  if (batchSize(batches, 0) !== batchHeaderBytes || header.lastOffset < end) return batches;
  const trimmed = new Uint8Array(batches);
  trimmed.set(buildGapBatch({ ...header, baseOffset: end }, compression));
  return trimmed;
}

/**
 * Checks the batches that a follower has received.
 * @throws {ClusterError} CORRUPT_MESSAGE unless the bytes are whole batches that continue the log.
 */
export function checkStamped(batches: Uint8Array, { name, ...log }: LogEnd, compression: Compression): void {
  let { end, epoch } = log;
  for (let at = 0; at < batches.length; at += batchSize(batches, at)) {
    const failure = checkStoredBatch(batches, at, compression);
    if (failure !== undefined) throw new ClusterError("CORRUPT_MESSAGE", `${name}: ${failure.message}`);
    const baseOffset = baseOffsetOf(batches, at);
    const leaderEpoch = leaderEpochOf(batches, at);
    if (baseOffset !== end) {
      const problem = `a batch at offset ${baseOffset} does not continue the log, which ends at ${end}`;
      throw new ClusterError("CORRUPT_MESSAGE", `${name}: ${problem}`);
    }
    if (leaderEpoch < epoch) {
      throw new ClusterError(
        "CORRUPT_MESSAGE",
        `${name}: a batch of leader epoch ${leaderEpoch} follows one of epoch ${epoch}`,
      );
    }
    end = lastOffsetOf(batches, at) + 1;
    epoch = leaderEpoch;
  }
}
