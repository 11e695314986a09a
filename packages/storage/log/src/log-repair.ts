// What repair needs from other replicas, and what it reports. Rules: docs/internals/repair.md.

import type { Offset } from "@varve/model";

export interface OffsetRange {
  readonly from: Offset;
  readonly below: Offset;
}

/**
 * Consecutive batches that another copy of a log supplies for a repair, and how far that copy was compacted before
 * the read.
 */
export interface IntactBatches {
  /** The first intact batches that overlap the requested range; empty if the copy has none. */
  readonly batches: Uint8Array;
  /** The offset below which the copy was compacted. See `CleaningProgress`. */
  readonly cleanedOffset: Offset;
  readonly targetOffset: Offset;
}

export interface RepairSource {
  /**
   * Asks another copy of the log, such as a replica, for its intact batches in a range. The promise must settle,
   * also at shutdown.
   * @returns undefined if that copy cannot be asked now.
   */
  read(range: OffsetRange): Promise<IntactBatches | undefined>;
  /**
   * Called when the log under repair has rejected the batches that this source supplied.
   * @param isTemporary whether the source's batches will become acceptable without a repair of its own.
   */
  onRejected(problem: string, isTemporary: boolean): void;
  /**
   * Whether the batch with this last offset and epoch is known to be committed, in both the source and the log
   * under repair. The batch's leader epoch then overrides the log's own epoch history, which may be what is
   * corrupt.
   */
  isCommitted(lastOffset: number, leaderEpoch: number): boolean;
}
