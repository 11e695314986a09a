// What tiered storage needs from a partition's log besides reads. A tiered log applies no retention of
// its own: its start moves only by `raiseLogStart`.

import type { Offset } from "@varve/model";
import type { AbortedRange } from "./transactions/abort-list.ts";

export interface EpochStart {
  readonly epoch: number;
  readonly startOffset: Offset;
}

/** The part of a closed segment that is to be uploaded, from some offset to the segment's end. */
export interface ExportedSegment {
  readonly endOffset: Offset;
  /** The size of the exported batches, starting with the one that holds the first offset. */
  readonly bytes: number;
  readonly epochs: readonly EpochStart[];
  /** The producer state at `endOffset`. */
  readonly producerSnapshot: Uint8Array;
  /** The aborted transactions that overlap the exported batches, in marker order. */
  readonly aborted: readonly AbortedRange[];
  /** The Unix time of the segment's last write. Undefined while the feature level does not allow storing it. */
  readonly writtenMs?: number | undefined;
}

/**
 * What tiered storage needs from a local log. Asynchronous calls throw `ClusterError` if the log is offline or the
 * disk fails.
 */
export interface LogTiering {
  /**
   * Describes the segment that holds `from`, if it is closed and ends at or below `below`.
   * @param below at most the last stable offset.
   */
  exportSegment(from: Offset, below: Offset): Promise<ExportedSegment | undefined>;
  /** A producer snapshot at an offset of the local log. Undefined inside a batch, or after corruption. */
  producersAt(offset: Offset): Promise<Uint8Array | undefined>;
  /** The leader epochs of the local records in [from, below). */
  epochsBetween(from: Offset, below: Offset): readonly EpochStart[];
  /**
   * The end of the closed segments that are past `retention.ms` or `retention.bytes`, if there are any.
   * @param below at most the high watermark.
   * @param keepFrom the first offset that `retention.ms` must not delete.
   */
  expiredEnd(below: Offset, keepFrom: Offset): Promise<Offset | undefined>;
  /** Bytes of the closed segments that end after `offset`. */
  closedBytesFrom(offset: Offset): number;
  readonly activeBytes: number;
  /** Rolls the active segment, even without an append, once it exceeds `segment.ms` or local retention. */
  rollIfDue(): Promise<void>;
  /**
   * Whether the log starts past offset 0 after a reset and knows no producers yet, because it has had neither an
   * append nor `restoreProducers` since.
   */
  readonly lacksProducerState: boolean;
  /**
   * Durably sets the producer state of a log that lacks it and still starts at `start`. Otherwise a no-op.
   * @param snapshot from `producersAt`, or an `ExportedSegment` that ends at `start`; undefined for no producers.
   */
  restoreProducers(start: Offset, snapshot: Uint8Array | undefined): Promise<void>;
}
