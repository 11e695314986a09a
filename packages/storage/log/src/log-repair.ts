// What repair needs from other replicas, and what it reports. Rules: docs/internals/repair.md.

import type { Offset } from "@varve/model";

export interface OffsetRange {
  readonly from: Offset;
  readonly below: Offset;
}

/** Consecutive batches of another copy of the log, and how far that copy was compacted before the read. */
export interface IntactBatches {
  /** The first intact batches that overlap the requested range; empty if the copy has none. */
  readonly batches: Uint8Array;
  /** The offset below which the copy was compacted. See `CleaningProgress`. */
  readonly cleanedOffset: Offset;
  readonly targetOffset: Offset;
}

export interface RepairSource {
  /**
   * Asks this source for intact batches in a range. It must settle, also at shutdown.
   * @returns undefined if the source cannot be asked now.
   */
  read(range: OffsetRange): Promise<IntactBatches | undefined>;
  /**
   * Called for batches that the log did not accept.
   * @param isTemporary whether the source's batches will become acceptable without a repair of its own.
   */
  onRejected(problem: string, isTemporary: boolean): void;
  /**
   * Whether the source and this log are both known to hold the committed log up to the batch with this last offset
   * and epoch. The batch's leader epoch then overrides the log's own epoch history, which may be what is corrupt.
   */
  isCommitted(lastOffset: number, leaderEpoch: number): boolean;
}
