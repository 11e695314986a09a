// The dependencies and callbacks that the store passes to each log.

import type { Compression, Failure, Offset, PartitionId, TopicConfig } from "@varve/model";
import type { Clock, DiskError } from "@varve/runtime";
import type { RecoveryPoint } from "../journal/frame.ts";
import type { Journal } from "../journal/journal.ts";
import type { StoreIndexes } from "../keys/store-indexes.ts";
import type { WriteClass } from "../log.ts";
import type { SegmentedLog } from "../segmented-log/segmented-log.ts";

export interface OpenedLog {
  readonly id: PartitionId;
  readonly segments: SegmentedLog;
  readonly config: TopicConfig;
  /** The log's end when it is opened, up to which its segments must be synced. */
  readonly recoveryPoint: RecoveryPoint;
  readonly start: { readonly offset: Offset; readonly lsn: number };
}

/** The dependencies and callbacks that the store passes to its logs. One instance serves them all. */
export interface JournaledLogOptions {
  readonly journal: Journal;
  readonly clock: Clock;
  readonly compression: Compression;
  readonly keyIndexes: StoreIndexes;
  /** Disk space that a repair must leave free. */
  readonly repairFreeBytesMin: number;
  /** Returns why the store is rejecting appends of this class, if it is. */
  readonly rejection: (writeClass: WriteClass) => Failure | undefined;
  readonly onAppended: (bytes: number, writeClass: WriteClass) => void;
  /** Called when a log has begun a new segment while it exceeds its `retention.bytes`. */
  readonly onOversized: (id: PartitionId, excessBytes: number) => void;
  /** Called when an append or change has failed. Call `resumeWrites` when a retry may succeed. */
  readonly onTransientError: (error: DiskError) => void;
  /**
   * Called when a log has started a roll, truncation or disk read, or has hit a disk error, any of which may stall
   * it.
   */
  readonly onBusy: (id: PartitionId) => void;
  /** Reports a fatal disk error. */
  readonly onFailure: (error: unknown) => void;
}
