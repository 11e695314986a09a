// What repair needs from other replicas, and what it reports. Rules: docs/internals/repair.md.

import type { Offset } from "@varve/model";

export interface OffsetRange {
  readonly from: Offset;
  readonly below: Offset;
}

/** Consecutive batches of another copy of the log, and how far that copy was compacted before the read. */
export interface IntactBatches {
  /** The first ones that overlap the requested range; empty if the copy has none intact. */
  readonly batches: Uint8Array;
  /** See `CleaningProgress`. */
  readonly cleanedOffset: Offset;
  readonly targetOffset: Offset;
}

export interface RepairSource {
  /** @returns undefined if the source cannot be asked now. It must settle, also at shutdown. */
  read(range: OffsetRange): Promise<IntactBatches | undefined>;
  /**
   * Called for batches that the log did not accept.
   * @param isTemporary whether the source's batches will become acceptable without a repair of its own.
   */
  onRejected(problem: string, isTemporary: boolean): void;
  /**
   * Whether the source and this log are both known to hold the committed log up to such a batch.
   * Its leader epoch then overrides the log's own epoch history, which may be what is corrupt.
   */
  isCommitted(lastOffset: number, leaderEpoch: number): boolean;
}
