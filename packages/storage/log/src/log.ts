// The storage interfaces: one partition's log, and the store of all logs on a broker. A log has two
// ends: `logEnd` (in the page cache) and `durableEnd` (survives power loss).

import type {
  CorruptionError,
  Failure,
  Generation,
  NodeId,
  Offset,
  PartitionId,
  ReadMemory,
  TopicConfig,
  TopicId,
} from "@varve/model";
import type { JournalTuning } from "./journal-tuning.ts";
import type { OffsetRange, RepairSource } from "./log-repair.ts";
import type { LogTiering } from "./log-tiering.ts";
import type { ProducerUsage } from "./producer-usage.ts";
import type { AbortedRange } from "./transactions/abort-list.ts";

/**
 * How far a write may use the reserve of a nearly full disk, below `diskFreeBytesMin`. A "user" write may not at
 * all. "overflow" is for dead letters and for records that a leader has accepted, which share a byte budget.
 * "state" is for commits, acks and transaction markers, without which no backlog can drain.
 */
export type WriteClass = "user" | "overflow" | "state";

export type AppendResult =
  | {
      readonly kind: "appended";
      readonly baseOffset: Offset;
      readonly lastOffset: Offset;
      readonly appendTimeMs: number;
    }
  /** The batch is a retry of the one at these offsets, which may not be durable yet. */
  | {
      readonly kind: "duplicate";
      readonly baseOffset: Offset;
      readonly lastOffset: Offset;
      readonly appendTimeMs: number;
    }
  /** The log rejected the batch, and nothing was written. */
  | { readonly kind: "refused"; readonly failure: Failure };

export type ReadResult =
  /**
   * Whole batches, starting with the one that holds `from`; empty at the log end. Do not modify
   * them.
   */
  | {
      readonly kind: "batches";
      readonly chunks: readonly Uint8Array[];
      readonly byteLength: number;
      readonly nextOffset: Offset;
    }
  /** The offsets in [from, resumeAt) are corrupt and offline. Reading can continue at `resumeAt`. */
  | { readonly kind: "damaged"; readonly error: CorruptionError; readonly from: Offset; readonly resumeAt: Offset }
  | { readonly kind: "out-of-range"; readonly logStart: Offset; readonly logEnd: Offset };

export type CommittedReadResult =
  | Exclude<ReadResult, { kind: "batches" }>
  | (Extract<ReadResult, { kind: "batches" }> & {
      /** The aborted transactions with records in `chunks`, by first offset. Absent if there are none. */
      readonly aborted?: readonly AbortedRange[];
    });

export interface ProducerState {
  readonly id: number;
  readonly epoch: number;
  /** The last sequence number of each of the producer's latest batches, oldest first. */
  readonly lastSequences: readonly number[];
  readonly lastOffsets: readonly number[];
  /**
   * The max timestamp of the producer's last batch or marker, or -1. `coordinatorEpoch` is also -1 if there is
   * none.
   */
  readonly lastTimestampMs: number;
  readonly coordinatorEpoch: number;
  /** The first offset of the producer's open transaction, or -1. */
  readonly transactionStart: number;
}

export interface EpochEnd {
  readonly epoch: number;
  /** The offset after the last batch of that epoch. */
  readonly endOffset: Offset;
}

/** How far one replica is compacted. Both offsets are 0 for a log that never was. */
export interface CleaningProgress {
  /** The offset below which no key has more than one record. It is durable. */
  readonly cleanedOffset: Offset;
  /** The offset up to which compaction is heading. Below it, the bytes of two replicas may differ. */
  readonly targetOffset: Offset;
}

/** How far all assigned replicas of a partition are compacted, as its leader knows. */
export interface ReplicaCleaning {
  /** The furthest that any replica has compacted or begun to; the others follow. */
  readonly targetOffset: Offset;
  /** The offset up to which all replicas are compacted. Tombstones may expire below it. */
  readonly cleanedByAll: Offset;
}

/** One partition's log. Asynchronous changes run in order, and an append never overtakes them. */
export interface PartitionLog {
  readonly id: PartitionId;
  readonly logStart: Offset;
  readonly logEnd: Offset;
  /**
   * The offset below which records survive a power loss. With `durability=replicated` this is the synced end,
   * which may trail `logEnd` arbitrarily.
   */
  readonly durableEnd: Offset;
  /**
   * Whether recovery would truncate the log to `durableEnd` even without a power loss. It follows
   * `durability=fsync`, but lags until `configure` resolves.
   */
  readonly isJournaled: boolean;
  /** The total size of the log's local segments. */
  readonly byteLength: number;
  /** The first segment with records. Deleting records frees space only once the log start reaches its end. */
  readonly oldestSegment: { readonly end: Offset; readonly bytes: number };
  /** The number of local segments, including the active one. */
  readonly segmentCount: number;
  /** Whether a batch of this size would start a new segment. */
  wouldRoll(batchBytes: number): boolean;
  /** The newest leader epoch with records here, and its first offset; undefined in an empty log. */
  readonly latestEpoch: { readonly epoch: number; readonly startOffset: Offset } | undefined;

  /**
   * Returns true if a batch of this size can be appended synchronously now. Otherwise await the
   * promise and check again: a segment must be rolled or reopened, a truncation is running, or the
   * journal is full.
   */
  checkCapacity(batchBytes: number): true | Promise<void>;

  /**
   * Checks the producer's sequence, stamps base offset, leader epoch and any LogAppendTime into
   * `batch`, and appends it. The capacity check must have just returned true.
   * A marker is rejected with INVALID_PRODUCER_EPOCH or TRANSACTION_COORDINATOR_FENCED if one of its
   * epochs is stale, and is appended whether or not its producer has an open transaction.
   * @param batch has passed `checkProducedBatch`, or is a transaction marker. It is borrowed,
   * and must not be modified afterwards.
   * @param leaderEpoch at least the log's latest epoch.
   * @param writeClass default "user".
   */
  appendAsLeader(batch: Uint8Array, leaderEpoch: number, nowMs: number, writeClass?: WriteClass): AppendResult;

  /**
   * Appends batches stamped by the leader, which are borrowed as in `appendAsLeader`.
   * @throws {ClusterError} CORRUPT_MESSAGE unless they are valid, start at `logEnd` and do not
   * lower the epoch.
   */
  appendAsFollower(batches: Uint8Array, writeClass?: WriteClass): void;

  /**
   * Reads whole batches from the offset `from`. It returns a promise only for disk reads, which verify each
   * batch's header and CRC.
   * @param from in [logStart, logEnd].
   * @param bytesMax only the first batch may exceed it.
   * @param below no batch extends past this offset: the high watermark, or `logEnd` for a follower.
   * @param memory unless it is "owned", the default, the caller releases each chunk.
   */
  read(from: Offset, bytesMax: number, below: Offset, memory?: ReadMemory): ReadResult | Promise<ReadResult>;

  /**
   * Like `read`, but also reports which batches were aborted. See `CommittedFilter`.
   * @param below at most the last stable offset.
   */
  readCommitted(
    from: Offset,
    bytesMax: number,
    below: Offset,
    memory?: ReadMemory,
  ): CommittedReadResult | Promise<CommittedReadResult>;

  /** Like `read`, but bypasses the tail cache to check what is stored. */
  readStored(from: Offset, bytesMax: number, below: Offset): Promise<ReadResult>;

  /** Whether the records at `from` are not cached, so that `read` would return a promise. */
  isOnDiskOnly(from: Offset): boolean;

  /**
   * Finds the first batch with a max timestamp ≥ `timestampMs` that ends at or below `below`, or a
   * corrupt range that might hold it. Resolves to undefined if there is neither.
   * @param from where to search from, by default the log start. The batch may start below it.
   */
  findByTime(timestampMs: number, below: Offset, from?: Offset): Promise<ReadResult | undefined>;

  /** The end of the largest known epoch ≤ `epoch`, if there is one (KIP-279). */
  endOfEpoch(epoch: number): EpochEnd | undefined;

  /** Copies of the state of the idempotent producers that have written here. Iterate synchronously. */
  producers(): Iterable<ProducerState>;
  producer(id: number): ProducerState | undefined;
  /** The producers with a transaction that has no marker here yet, oldest transaction first. */
  openTransactions(): Iterable<ProducerState>;

  /**
   * The first offset of the oldest transaction that has no marker below `highWatermark`, within
   * [logStart, highWatermark].
   */
  lastStableOffset(highWatermark: Offset): Offset;
  /** The high watermark, less the transaction markers just below it. A consumer at this offset has no lag. */
  recordsEnd(highWatermark: Offset): Offset;

  /**
   * Removes everything at and above `end`; a no-op at or above `logEnd`. Durable when it resolves.
   * If `end` lies in the compacted range, which takes an unclean election, it empties the log:
   * the remainder would lack the records that the truncated ones had superseded.
   */
  truncateTo(end: Offset, leaderEpoch: number): Promise<void>;
  /** Empties the log and restarts it at `start`. Durable when it resolves. */
  resetTo(start: Offset): Promise<void>;
  /** Deletes all records below `start` (at most `logEnd`). Durable when it resolves; a no-op at or below `logStart`. */
  raiseLogStart(start: Offset): Promise<void>;
  /**
   * Makes all records appended so far durable, without waiting for the background fsync.
   * @throws {ClusterError} if the log is offline or the disk fails.
   */
  sync(): Promise<void>;

  /**
   * Tells the log its high watermark, since retention deletes only segments wholly below it. Lower values are
   * ignored.
   */
  noteHighWatermark(highWatermark: Offset): void;

  /** The ranges that reads have found corrupt, in offset order. */
  readonly corruptOffsets: readonly OffsetRange[];
  /**
   * Replaces corrupt ranges with the batches of `sources`, as far as they have them. Whatever stops
   * it, the log keeps all that it had. Calls must not overlap.
   * @throws {ClusterError} if the log is offline, or the disk fails or is full.
   */
  repair(sources: readonly RepairSource[]): Promise<void>;

  readonly tiering: LogTiering;

  readonly cleaning: CleaningProgress;
  /**
   * Tells the log cleaner how far the partition's replicas are compacted. While that is undefined, no tombstone
   * expires.
   */
  noteReplicaCleaning(replicas: ReplicaCleaning | undefined): void;
  /**
   * Sets or clears a function that the cleaner calls at each check. If it returns true, all committed records are
   * compacted, whatever the dirty ratio, and also those of the active segment.
   */
  adviseCompaction(shouldCompact: (() => boolean) | undefined): void;

  /**
   * Sets or clears the one listener, called synchronously when `durableEnd` or `cleaning` advances.
   * All partitions of a group commit advance before any is notified.
   */
  onDurable(listener: (() => void) | undefined): void;

  /** Applies a new config. Resolves once any change of `durability` has taken effect. */
  configure(config: TopicConfig): Promise<void>;

  /**
   * Whether appends are blocked by a running change or a disk error, or reads are hanging. It is
   * normal for this to be true briefly.
   */
  readonly isStalled: boolean;

  /** Why the log rejects appends and reads, if it is offline. */
  readonly offline: Failure | undefined;
}

export interface LogStoreIdentity {
  readonly clusterId: string;
  readonly nodeId: NodeId;
  /** The data directory's unique id, which is generated when it is first opened. */
  readonly directoryId: string;
}

/**
 * Limits what retention may delete from a log. It is called at each retention check with the log start that
 * retention wants.
 * @returns the first offset that must not be deleted for its age. It must settle, also at shutdown.
 */
export interface ExpiryGate {
  (wanted: Offset): Promise<Offset>;
  /** Whether the offset that the gate returns also limits deletion by size. */
  readonly limitsSize?: boolean;
  /** Called if retention wants to delete. @returns the offset, at most `wanted`, from which neither age nor size may delete. */
  readonly floor?: (wanted: Offset) => Promise<Offset>;
}

/**
 * Limits how far a log may be compacted. It is called before the log is compacted further than any of its replicas
 * has been, up to `wanted`.
 * @returns the first offset that must not be compacted. It must settle, also at shutdown.
 */
export type CompactionGate = (id: PartitionId, wanted: Offset) => Offset | Promise<Offset>;

/** All logs of one broker, over one data directory and one journal. */
export interface LogStore {
  readonly identity: LogStoreIdentity;
  /** Whether the previous process shut down cleanly. */
  readonly startedClean: boolean;
  /** Whether an unreported crash may have lost unsynced records. */
  readonly mayLackUnsynced: boolean;
  /** Logs that have gone missing and are not reported yet. Always empty without `hasPeers`. */
  readonly lostLogs: readonly PartitionId[];
  /** The data directory's recent starts (generations), oldest first, ending with this one. Empty without `hasPeers`. */
  readonly generations: readonly Generation[];
  /** Clears `mayLackUnsynced` and `lostLogs` once the controller knows of them. */
  markLossReported(): void;
  /** Whether the log is known to have missing or corrupt records. */
  isCorrupt(id: PartitionId): boolean;
  /**
   * Sets the one listener for corrupt logs. It is called at least once per corrupt log, and immediately for known
   * ones.
   */
  onCorruption(listener: (id: PartitionId) => void): void;
  /**
   * Sets the one function that gives each log its `ExpiryGate`. Retention by age is unrestricted in a log for
   * which it returns none.
   */
  gateExpiry(gateOf: (id: PartitionId) => ExpiryGate | undefined): void;
  /** Sets the one function that limits how far logs may be compacted. */
  gateCompaction(gate: CompactionGate): void;
  /** All logs, or those of one topic. */
  logs(topicId?: TopicId): Iterable<PartitionLog>;
  /**
   * The logs that have started a roll, truncation or disk read since the previous call, or still
   * have one pending. Every log that `isStalled` is among them, unless it is being deleted.
   */
  takeBusy(): readonly PartitionLog[];
  get(id: PartitionId): PartitionLog | undefined;
  /**
   * Creates an empty log. Durable when it resolves.
   * @throws {ClusterError} if it exists.
   */
  create(id: PartitionId, topicName: string, config: TopicConfig, writeClass?: WriteClass): Promise<PartitionLog>;
  /** Deletes the log permanently. Its appends, reads and waiters fail with UNKNOWN_TOPIC_ID. */
  drop(id: PartitionId): Promise<void>;
  /**
   * The first intact batches that overlap `range` in each quarantined copy of the log. They are not
   * known to be committed. Skips what cannot be read.
   */
  readQuarantined(id: PartitionId, range: OffsetRange): Promise<readonly Uint8Array[]>;
  /** The error for user writes while the disk is nearly full. It clears automatically. */
  readonly writeRejection: Failure | undefined;
  /**
   * The error for a write of this class while the disk is nearly full, unless the reserve has space left for the
   * class.
   */
  rejectionOf(writeClass: WriteClass): Failure | undefined;
  /** The error message, if a write failed for lack of file descriptors in the last few seconds. */
  readonly descriptorShortage?: string | undefined;
  /** The error that describes the stall, while fsyncs are abnormally slow. It clears automatically. */
  readonly syncStall: Failure | undefined;
  readonly commitTotals: CommitTotals;
  readonly producerUsage: ProducerUsage;
  /** The serial number, from 1, of the oldest segment read in progress. It stays the same while that read hangs. */
  readonly oldestPendingRead?: number | undefined;
  /**
   * If no commit has run for some seconds, makes a small synced write, which counts as a commit in `commitTotals`.
   * @returns the end of that write, which never rejects; undefined if none is running.
   */
  probeDisk(): Promise<void> | undefined;
  /** Sets the one listener for changes of `syncStall`. */
  onSyncStall(listener: () => void): void;
  /**
   * Marks the data directory as format 2, which releases without compaction do not open. From
   * then on, `create` leaves a new directory to the background sync.
   * Idempotent; durable when it resolves. @throws {DiskError}
   * @param featureLevel the cluster's level, which may allow further files until the store closes.
   */
  raiseFormat(featureLevel?: number): Promise<void>;
  /** Syncs everything, writes the clean-shutdown marker and unlocks the directory. */
  close(): Promise<void>;
}

export interface LogStoreOptions {
  /**
   * The cluster that the data directory must belong to. If undefined, the directory's cluster id is used, or one
   * is generated for a new directory.
   */
  readonly clusterId: string | undefined;
  readonly nodeId: NodeId;
  /**
   * Whether other brokers may hold replicas. If so, missing or corrupt logs are reported as lost;
   * otherwise they fail startup.
   */
  readonly hasPeers?: boolean;
  /** The initial config of a log found on disk, until the metadata provides one. */
  readonly configOf: (id: PartitionId) => TopicConfig;
  /** The number of journal files, and the maximum size of each. */
  readonly journalFiles: number;
  readonly journalFileBytes: number;
  /** Appends wait while this many bytes are queued for the next group commit. */
  readonly journalWaitingBytesMax: number;
  /** The size of the tail cache, shared by all partitions. */
  readonly tailBytesMax: number;
  /** The factor by which the index cache and the memory for deferred appends are scaled. Default 1. */
  readonly cacheScale?: number;
  /** The most segment files that are kept open for reading. */
  readonly openFilesMax: number;
  /** The most segment files that are open for writing. Defaults to a share of `Disk.descriptorLimit`. */
  readonly writeFilesMax?: number;
  /** The file descriptors that other parts of the process need. The store takes its shares from the rest. */
  readonly promisedDescriptors?: number;
  /** Appends are rejected below this much free space, and resume at 1.5 times as much. */
  readonly diskFreeBytesMin: number;
  readonly retentionCheckMs: number;
  /** The settings of the log cleaner. Without them, no log is compacted. */
  readonly cleaner?: { readonly backoffMs: number; readonly keyMapBytesMax: number };
  /** Producer state expires after this long without a write. */
  readonly producerExpiryMs: number;
  /** The most producer entries over all logs. Tests lower it. */
  readonly brokerProducersMax?: number;
  /** Bytes per second that the background scrub reads; 0 is off. */
  readonly scrubBytesPerSecond: number;
  /** Overrides the journal's internal constants, for tests. */
  readonly tuning?: Partial<JournalTuning>;
  /**
   * Called once, on a fatal write or fsync error. The store is then offline and the process must
   * exit.
   */
  readonly onDiskFailure: (error: Error) => void;
}

/** The group commits since the store was opened. */
export interface CommitTotals {
  /** The number of commits that have ended. `durationMs` is the time that they took together. */
  readonly count: number;
  readonly durationMs: number;
  readonly bytes: number;
  /** The age of the oldest commit in progress; 0 if there is none. */
  readonly pendingMs: number;
  /** Whether the oldest commit in progress is stalled. Unlike `LogStore.syncStall`, this ends with the commit. */
  readonly isStalled: boolean;
}
