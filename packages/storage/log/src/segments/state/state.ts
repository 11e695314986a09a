// The mutable state of one segmented log, shared by the operations in this directory.

import { countWhile, holdsKafkaTransactions, type Offset, type TopicConfig, type TopicId } from "@varve/model";
import type { WriteFile } from "../../descriptors/write-file.ts";
import { parseDirectoryName } from "../../directory/partition-directory.ts";
import { EpochCache, type EpochStart } from "../../layout/epochs.ts";
import type { LogPosition } from "../../layout/position.ts";
import type { WriteTime } from "../../layout/write-times.ts";
import type { ProducerSnapshot } from "../../producers/producer-snapshot.ts";
import { ProducerTable } from "../../producers/producers.ts";
import { LogTail } from "../../tail-cache/tail.ts";
import { CleanerState } from "./cleaner-state.ts";
import type { SegmentContext } from "./context.ts";
import { CorruptRanges } from "./corrupt-ranges.ts";
import { ReadHints } from "./read-hints.ts";
import type { ActiveSegment, ClosedSegment } from "./segment.ts";
import { SwapLock } from "./swap-lock.ts";

/** The changes to a log's files that its next sync must cover. */
export interface Unsynced {
  /** Batch bytes appended since the last sync started. */
  contentBytes: number;
  /** Whether the active segment's file has changed since the last sync started. */
  active: boolean;
  /** Files of closed segments, still open for their last sync. */
  sealed: WriteFile[];
  /** The paths of rolled segments' indexes, and of the producer snapshots at their ends, that still need an fsync. */
  sideFiles: string[];
  epochs: boolean;
  /** Whether files were created, renamed or deleted in the log's directory. */
  directory: boolean;
  /** Writes a new log's partition.metadata during its first sync, and is then cleared. See `createSegmentedLog`. */
  completeDirectory: (() => Promise<void>) | undefined;
}

/** Data past the log end, left by a crash, a failed append or an unfinished truncation. */
export interface Residue {
  /** Length of the active segment's file. */
  readonly activeFileBytes: number;
  /** Segments after the active one, in offset order. */
  readonly segments: readonly { readonly base: Offset; readonly bytes: number }[];
  /**
   * Whether this process itself left the data past the log end, by a failed append or a truncation. Such data
   * holds nothing to recover.
   */
  readonly isDiscardable: boolean;
}

/** The fields common to active and closed segments. */
export type SegmentView = Pick<ClosedSegment, "base" | "path" | "bytes" | "end">;

/** The end of a log that a change affects. Retention changes the start while appends change the end. */
export type LogSide = "start" | "end";

const noWriteTimes: readonly WriteTime[] = [];

export class LogState {
  readonly context: SegmentContext;
  readonly directory: string;
  readonly topicId: TopicId | undefined;
  readonly holdsKafkaTransactions: boolean;
  config: TopicConfig;
  logStart: Offset;
  /** The log's closed segments, in offset order. */
  closed: ClosedSegment[] = [];
  active: ActiveSegment;
  /** The active segment's file. */
  file: WriteFile;
  closedBytes = 0;
  readonly epochs: EpochCache = new EpochCache();
  readonly producers: ProducerTable;
  /**
   * Whether a truncation is rebuilding the producer state, or failed while doing so, so that `producers` does not
   * match the segments.
   */
  isRestoringProducers = false;
  readonly tail: LogTail;
  readonly corruption: CorruptRanges = new CorruptRanges();
  /**
   * The first offset found missing when the log was opened, if any. Reads discover where the gap
   * ends.
   */
  lostFrom: Offset | undefined;
  /**
   * The start of a corrupt range that was skipped when the producer state was restored, so that `producers` lacks
   * its batches.
   */
  staleProducersFrom: Offset | undefined;
  readonly hints: ReadHints = new ReadHints();
  /**
   * The offset below which batches may have been handed out as memory mappings, so that their bytes must not
   * change. See truncate-file.ts.
   */
  mappedEnd = 0;
  /** Whether a truncation has replaced the active segment's file, while `file` is still the old one. */
  isFileReplaced = false;
  /** Offsets of the producer snapshots on disk, ascending. */
  snapshots: number[] = [];
  /** A counter that truncation and segment deletion bump, so that concurrent reads retry. */
  generation = 0;
  unsynced: Unsynced = nothingUnsynced();
  residue: Residue | undefined;
  /** Whether deleting the log has closed its files. */
  isClosed = false;
  /** The ends of the log with a change in progress. */
  readonly changing: Set<LogSide> = new Set();
  /** The active segment's length when its indexes and a producer snapshot were last written. */
  checkpointBytes = 0;
  /** The running write of the indexes and a producer snapshot, if any. */
  checkpointing: Promise<void> | undefined;
  /** Settles when the log's latest sync and all earlier ones have ended. */
  syncing: Promise<void> = Promise.resolve();
  /** The positions that running syncs will return. A truncation lowers them. */
  readonly syncResults: Set<{ position: LogPosition }> = new Set<{ position: LogPosition }>();
  /** Indexes that are being rebuilt, by their segment's base. Allocated on first use. */
  rebuilding: Map<Offset, Promise<{ readonly offsets: Uint8Array; readonly times: Uint8Array }>> | undefined;
  /** Snapshots that are being rebuilt, by their offset. Allocated on first use. */
  rebuildingSnapshots: Map<Offset, Promise<ProducerSnapshot>> | undefined;
  /**
   * The fingerprint (`version`) that the log had when it was opened, if the indexes and snapshot from the last
   * clean shutdown were intact. Closing the log does not rewrite them while it is unchanged.
   */
  closedVersion: string | undefined;
  /**
   * The offset range whose leader epochs come only from the checkpoint file, which has no checksum. epoch-audit.ts
   * checks them against the batches.
   */
  unverifiedEpochs: { readonly from: Offset; readonly to: Offset } | undefined;
  /** The entries of the epoch checkpoint on disk; undefined if it is missing or its content is uncertain. */
  storedEpochs: readonly EpochStart[] | undefined;
  /** When the log's records were first written, by ascending offset. See write-times.ts. */
  writeTimes: readonly WriteTime[] = noWriteTimes;
  /** The value of `writeTimes` that is on disk. */
  storedWriteTimes: readonly WriteTime[] = noWriteTimes;
  scrubFrom: Offset;
  cleaner: CleanerState;
  readonly swapLock: SwapLock = new SwapLock();

  constructor(
    context: SegmentContext,
    directory: string,
    config: TopicConfig,
    logStart: Offset,
    active: ActiveSegment,
    file: WriteFile,
  ) {
    this.context = context;
    this.directory = directory;
    const id = parseDirectoryName(directory);
    this.topicId = id?.topicId;
    this.holdsKafkaTransactions = id !== undefined && holdsKafkaTransactions(id.topicId);
    this.config = config;
    this.logStart = logStart;
    this.active = active;
    this.file = file;
    this.cleaner = new CleanerState(context, directory);
    this.scrubFrom = logStart;
    this.producers = new ProducerTable(
      context.ports.compression,
      this.holdsKafkaTransactions,
      context.producerBudget,
      id,
    );
    this.tail = new LogTail(context.tail);
  }

  get position(): LogPosition {
    return { offset: this.active.end, segmentBase: this.active.base, bytes: this.active.bytes };
  }

  /** A fingerprint of the log, which changes whenever closing it would write different indexes or another snapshot. */
  get version(): string {
    const { generation, logStart, active, producers } = this;
    const { base, bytes, offsets, times } = active;
    const hasEvicted = producers.evicted.bounds(this.context.ports.clock.monotonicMs()) !== undefined;
    return [generation, logStart, base, bytes, offsets.count, times.count, producers.size, hasEvicted].join();
  }

  /** Whether the log was a mirror, and so may hold the state of another cluster's producers. */
  get isPromoted(): boolean {
    return this.config["mirror.promoted.epoch"] > 0;
  }

  get isDirty(): boolean {
    const { unsynced } = this;
    return (
      unsynced.active ||
      unsynced.directory ||
      unsynced.epochs ||
      unsynced.sealed.length > 0 ||
      unsynced.sideFiles.length > 0
    );
  }

  get isCorrupt(): boolean {
    return this.corruption.reaches(this.logStart) || (this.lostFrom !== undefined && this.lostFrom >= this.logStart);
  }

  /** All segments, in offset order. */
  get segments(): readonly SegmentView[] {
    return [...this.closed, this.active];
  }

  /**
   * The first offset of the oldest transaction that has no marker below `highWatermark`. See
   * `PartitionLog.lastStableOffset`.
   */
  lastStableOffset(highWatermark: Offset): Offset {
    return Math.min(
      highWatermark,
      Math.max(this.logStart, this.producers.transactions.stableBelow(highWatermark)),
    ) as Offset;
  }

  /** The segment that holds `offset`, or would; undefined below the first. */
  segmentOf(offset: number): SegmentView | undefined {
    if (offset >= this.active.base) return this.active;
    return this.closed[countWhile(this.closed, ({ base }) => base <= offset) - 1];
  }
}

export function nothingUnsynced(): Unsynced {
  return {
    contentBytes: 0,
    active: false,
    sealed: [],
    sideFiles: [],
    epochs: false,
    directory: false,
    completeDirectory: undefined,
  };
}
