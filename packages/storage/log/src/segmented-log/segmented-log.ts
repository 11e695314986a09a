// The interface to one partition's files: segments, indexes, leader epochs and producer state. The
// caller decides when to sync and what to trust after a crash. Layout: docs/formats/segment.md.

import type { Offset, ReadMemory, TopicConfig } from "@varve/model";
import type { PassHost, PassResult } from "../compaction/pass.ts";
import type { EpochStart } from "../layout/epochs.ts";
import type { AdoptedTail, LogPosition, SyncScope } from "../layout/position.ts";
import type { CommittedReadResult, EpochEnd, ProducerState, ReadResult } from "../log.ts";
import type { OffsetRange } from "../log-repair.ts";
import type { ExportedSegment } from "../log-tiering.ts";
import type { ProducerCheck } from "../producers/producers.ts";
import type { RepairHost } from "../repair/repair.ts";
import type { ScrubStep } from "../segments/reading/scrub.ts";
import type { CleanerState } from "../segments/state/cleaner-state.ts";
import type { CorruptRange } from "../segments/state/corrupt-ranges.ts";

export type { ProducerCheck } from "../producers/producers.ts";
export type { ScrubStep } from "../segments/reading/scrub.ts";

/**
 * One partition's segment files, without the journal. The caller must serialize calls that change the log, except
 * that `appendStamped` and `roll` may overlap with `deleteBelowStart`. Read-only calls and `sync` may overlap with
 * anything but `close` and `drop`.
 */
export interface SegmentedLog {
  readonly directory: string;
  readonly logStart: Offset;
  readonly logEnd: Offset;
  /** The active segment's base offset and length. */
  readonly activeBase: Offset;
  readonly activeBytes: number;
  /** The log end offset, with its segment and its byte position there. */
  readonly position: LogPosition;
  /** The end offset and size of the first segment with records. */
  readonly oldestSegment: { readonly end: Offset; readonly bytes: number };
  /** The number of local segments, including the active one. */
  readonly segmentCount: number;
  /** The total size of the log's local segments. */
  readonly byteLength: number;
  readonly latestEpoch: { readonly epoch: number; readonly startOffset: Offset } | undefined;
  /** Whether any write, truncation or deletion is unsynced. */
  readonly isDirty: boolean;
  /** The size of the appended batches that are not synced yet. */
  readonly dirtyBytes: number;
  /** The number of rolled segments that stay open until the next `sync`. */
  readonly sealedFiles: number;
  /**
   * Whether `appendStamped` can take this many bytes now: into the active segment's file or, while that is closed,
   * into memory.
   * @param hasFrame whether the journal has the bytes or will get them. Only then may they wait in memory.
   * @returns true, or a promise after which to ask again. The promise may reject with a `DiskError`.
   */
  checkWritable(bytes: number, hasFrame: boolean): true | Promise<void>;
  /**
   * Whether the files hold bytes past the log end, left by a crash or a failed append. `adoptTail` or `truncate`
   * must deal with them before the next append.
   */
  readonly hasResidue: boolean;
  /** Whether any segments lie wholly below `logStart`, so that `deleteBelowStart` would delete them. */
  readonly hasExpired: boolean;
  /**
   * Whether the active segment should be rolled for retention: all its records are deleted, some are and it is
   * large, or it alone exceeds `retention.bytes`.
   */
  readonly blocksRetention: boolean;
  /** The ranges of offsets that reads have found corrupt, each with its error. */
  readonly corruptRanges: readonly CorruptRange[];
  /** The corrupt ranges within the log's bounds, in offset order. */
  readonly corruptOffsets: readonly OffsetRange[];
  /** Whether records are known to be missing or corrupt. */
  readonly isCorrupt: boolean;
  readonly cleaner: CleanerState;

  configure(config: TopicConfig): void;

  /**
   * Whether this append needs a `roll` first: segment.bytes, segment.ms, a full index, or relative
   * offset overflow.
   */
  mustRoll(batchBytes: number, nowMs: number): boolean;
  /** Closes the active segment and opens the next at `logEnd`. A no-op while the active one is empty. */
  roll(): Promise<void>;

  /**
   * Validates a batch's producer epoch and sequence. See `ProducerTable.check`.
   * @param batch has a valid header; its base offset and leader epoch are ignored.
   * @param nowMs monotonic.
   */
  checkProducer(batch: Uint8Array, nowMs: number): ProducerCheck;

  /**
   * Appends batches to the active segment and takes ownership of them. The caller has checked that they
   * are valid, start at `logEnd` and do not lower the epoch.
   * @param hasFrame whether the journal will get the batches, so that they may wait in memory for a later write.
   * @throws {DiskError} no-space or io. The log is unchanged, but needs `truncate(logEnd)` before
   * the next append.
   */
  appendStamped(batches: Uint8Array, hasFrame?: boolean): void;

  /** Reads whole batches from the offset `from`. See `PartitionLog.read`. */
  read(from: Offset, bytesMax: number, below: Offset, memory?: ReadMemory): ReadResult | Promise<ReadResult>;

  /** Reads whole batches, and reports which were aborted. See `PartitionLog.readCommitted`. */
  readCommitted(
    from: Offset,
    bytesMax: number,
    below: Offset,
    memory?: ReadMemory,
  ): CommittedReadResult | Promise<CommittedReadResult>;

  /** Reads whole batches from the disk, bypassing the tail cache. See `PartitionLog.readStored`. */
  readStored(from: Offset, bytesMax: number, below: Offset): Promise<ReadResult>;

  /** Whether the records at `from` are not cached, so that `read` would return a promise. */
  isOnDiskOnly(from: Offset): boolean;
  /** Finds the first batch with a max timestamp ≥ `timestampMs`. See `PartitionLog.findByTime`. */
  findByTime(timestampMs: number, below: Offset, from?: Offset): Promise<ReadResult | undefined>;
  /** The end of the largest known leader epoch ≤ `epoch`, if there is one (KIP-279). */
  endOfEpoch(epoch: number): EpochEnd | undefined;
  epochAt(offset: Offset): number | undefined;
  /** Copies of the state of the idempotent producers that have written here. Iterate synchronously. */
  producers(): Iterable<ProducerState>;
  producer(id: number): ProducerState | undefined;
  /** The producers with a transaction that has no marker here yet, oldest transaction first. */
  openTransactions(): Iterable<ProducerState>;
  /**
   * The first offset of the oldest transaction that has no marker below `highWatermark`. See
   * `PartitionLog.lastStableOffset`.
   */
  lastStableOffset(highWatermark: Offset): Offset;
  /** The high watermark, less the transaction markers just below it. A consumer at this offset has no lag. */
  recordsEnd(highWatermark: Offset): Offset;
  /** Forgets the transactions whose markers are committed. */
  noteHighWatermark(highWatermark: Offset): void;

  /**
   * The log end after truncating to `end`: the base of the batch that holds it, and at least
   * `logStart`.
   */
  truncatedEnd(end: Offset): Promise<Offset>;
  /**
   * Truncates the log and its derived state to `truncatedEnd(end)`. At `logEnd` it only removes leftover bytes
   * past the end. Not synced; can be retried.
   * @returns the new end.
   */
  truncate(end: Offset): Promise<Offset>;
  /** Empties the log and restarts it at `start`. Not synced; can be retried. */
  reset(start: Offset): Promise<void>;
  /** Moves `logStart` (a no-op at or below it), and deletes nothing. @param start at most `logEnd`. */
  raiseStart(start: Offset): void;
  /**
   * Deletes the closed segments wholly below `logStart`, oldest first. The recovery point must be
   * at or above `logStart`, or a restart would lose the producer state in between.
   * @returns how many.
   */
  deleteBelowStart(): Promise<number>;

  /**
   * After a crash, adds to the opened log the valid batches past the part that is known to be intact, and
   * truncates the rest. It writes those batches again, so that the next sync covers them.
   */
  adoptTail(): Promise<AdoptedTail>;

  /**
   * Syncs everything dirty at the call: segments, the epoch checkpoint and the directory.
   * @returns the synced position: the log end at the call, or lower after a concurrent truncation.
   * @throws {DiskError} io: see `DiskFile.sync`.
   */
  sync(scope?: SyncScope): Promise<LogPosition>;

  /**
   * The new log start under retention by age and size. It may expire the active segment, but never
   * passes `highWatermark`.
   * @param keepFrom age does not delete the records at and above it.
   */
  retentionStart(nowMs: number, highWatermark: Offset, keepFrom?: Offset): Promise<Offset | undefined>;
  /** Notes and stores when the closed segments were last written. A change to the log start. */
  saveWriteTimes(): Promise<void>;
  /** The write time of the last segment that has records. */
  lastWriteMs(): Promise<number | undefined>;
  /** See `PartitionLog.exportWriteTimes`. */
  exportWriteTimes(from: Offset): Promise<Uint8Array | undefined>;
  /** See `PartitionLog.importWriteTimes`. `saveWriteTimes` stores them. */
  importWriteTimes(bytes: Uint8Array): readonly Offset[];
  /**
   * Runs one compaction pass if one is due. It may overlap with other calls; `host` does the locking.
   * @returns undefined if none was due or it was aborted.
   * @throws {DiskError | CorruptionError | ClusterError} and leaves the log usable.
   */
  compact(host: PassHost): Promise<PassResult | undefined>;
  /**
   * Replaces corrupt ranges with intact batches, as `PartitionLog.repair` describes. It may overlap with other
   * calls; `host` does the locking.
   * @throws {DiskError | CorruptionError | ClusterError} and leaves the log usable.
   */
  repair(host: RepairHost): Promise<void>;
  /** Checks about `bytesMax` bytes of the log for corruption, continuing from the previous step. */
  scrubStep(bytesMax: number): Promise<ScrubStep>;
  /**
   * Drops producers idle for `producerExpiryMs`.
   * @param nowMs monotonic.
   * @returns how many.
   */
  expireProducers(nowMs: number): number;

  /**
   * Describes the closed segment that holds `from`, for an upload to tiered storage. See
   * `LogTiering.exportSegment`.
   */
  exportSegment(from: Offset, below: Offset): Promise<ExportedSegment | undefined>;
  producersAt(offset: Offset): Promise<Uint8Array | undefined>;
  epochsBetween(from: Offset, below: Offset): readonly EpochStart[];
  expiredEnd(nowMs: number, below: Offset, keepFrom: Offset): Promise<Offset | undefined>;
  closedBytesFrom(offset: Offset): number;
  isDueForUpload(nowMs: number): boolean;
  readonly lacksProducerState: boolean;
  /** Gives an empty log the producer state of `snapshot`, and saves and syncs it at the log's base. */
  seedProducers(snapshot: Uint8Array | undefined): Promise<void>;

  /**
   * Truncates the active segment's file to its current length, unless that length is known to be durable. The next
   * sync then covers a truncation that an earlier process left unsynced.
   */
  rewriteLength(): Promise<void>;

  /**
   * Syncs the log and closes all its files. It first writes the indexes and a producer snapshot, unless scanning
   * the last batches at the next startup is cheaper.
   */
  close(): Promise<void>;
  /**
   * Closes the log and deletes its directory; can be retried. The caller syncs the parent.
   * @param dispose called instead of deleting the directory.
   */
  drop(dispose?: (directory: string) => Promise<void>): Promise<void>;
}
