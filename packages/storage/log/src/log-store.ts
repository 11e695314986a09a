// The interface to the store of all logs on a broker, and its options.

import type { Failure, Generation, NodeId, Offset, PartitionId, TopicConfig, TopicId } from "@varve/model";
import type { JournalTuning } from "./journal-tuning.ts";
import type { PartitionLog, WriteClass } from "./log.ts";
import type { KeyIndexes } from "./log-keys.ts";
import type { OffsetRange } from "./log-repair.ts";
import type { ProducerUsage } from "./producer-usage.ts";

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
  /** Whether the offset that this function returns also protects records from deletion by `retention.bytes`. */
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
  /** Whether a crash, of which the controller has not been told yet, may have lost records that were not synced. */
  readonly mayLackUnsynced: boolean;
  /**
   * The partitions whose logs were found missing or unopenable at startup, until the controller is told. Always
   * empty on a broker without peers.
   */
  readonly lostLogs: readonly PartitionId[];
  /**
   * The ids of the recent broker starts on this data directory, oldest first, ending with the current one. The
   * controller recognizes a restored copy by them. Empty on a broker without peers.
   */
  readonly generations: readonly Generation[];
  /** Clears `mayLackUnsynced` and `lostLogs`. Call once the controller knows that this broker may have lost data. */
  markLossReported(): void;
  /** Whether the log is known to have missing or corrupt records. */
  isCorrupt(id: PartitionId): boolean;
  /**
   * Sets the one listener for corrupt logs. It is called at least once per corrupt log, and immediately for known
   * ones.
   */
  onCorruption(listener: (id: PartitionId) => void): void;
  /**
   * Sets the one function that returns, for each log, the callback that limits what retention may delete ({@link
   * ExpiryGate}). Retention is unrestricted in a log for which it returns none.
   */
  gateExpiry(gateOf: (id: PartitionId) => ExpiryGate | undefined): void;
  /** Lets logs store when their records were first written. Call once the cluster's feature level allows it. */
  storeWriteTimes(): void;
  /** Sets the one function that limits how far logs may be compacted. */
  gateCompaction(gate: CompactionGate): void;
  /** All logs, or those of one topic. */
  logs(topicId?: TopicId): Iterable<PartitionLog>;
  /**
   * Returns the logs that may be stalled: those that have started a roll, truncation or disk read since the
   * previous call, or still have one pending. Every log that `isStalled` is among them, unless it is being
   * deleted.
   */
  takeBusy(): readonly PartitionLog[];
  get(id: PartitionId): PartitionLog | undefined;
  /**
   * Creates an empty log, which is durable when the promise resolves. The promise rejects if the disk is too full
   * for `writeClass`.
   * @throws {ClusterError} TOPIC_ALREADY_EXISTS, synchronously, if the partition already has a log.
   */
  create(id: PartitionId, topicName: string, config: TopicConfig, writeClass?: WriteClass): Promise<PartitionLog>;
  /**
   * Deletes a partition's log permanently. Its appends, reads and waiters fail with UNKNOWN_TOPIC_ID. The promise
   * rejects with the same code if the partition has no log here.
   */
  drop(id: PartitionId): Promise<void>;
  /**
   * Reads the first intact batches that overlap `range` from each quarantined (set aside) copy of a partition's
   * log. The batches are not known to be committed. Skips what cannot be read.
   */
  readQuarantined(id: PartitionId, range: OffsetRange): Promise<readonly Uint8Array[]>;
  /** The error for user writes while the disk is nearly full. It clears automatically. */
  readonly writeRejection: Failure | undefined;
  /**
   * Returns the error that a write of this class gets because the disk is nearly full. Undefined if the write is
   * allowed, since some classes may use part of the remaining space.
   */
  rejectionOf(writeClass: WriteClass): Failure | undefined;
  /** The error message, if a write failed for lack of file descriptors in the last few seconds. */
  readonly descriptorShortage?: string | undefined;
  /** The error that describes the stall, while fsyncs are abnormally slow. It clears automatically. */
  readonly syncStall: Failure | undefined;
  readonly commitTotals: CommitTotals;
  readonly producerUsage: ProducerUsage;
  readonly keyIndexes: KeyIndexes;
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
   * Marks the data directory as format 2, which releases without compaction do not open. From then on, `create`
   * leaves a new log's directory to the background sync. Until it closes, the store may also write a marker file
   * that lets recovery skip the fsyncs of idle logs. Idempotent; durable when it resolves.
   * @throws {DiskError}
   */
  raiseFormat(): Promise<void>;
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
  /** The size of the tail cache, which keeps the latest appended batches of all partitions in memory. */
  readonly tailBytesMax: number;
  /**
   * The factor that scales the size of the index cache, and the memory for appends that their segment's
   * file still lacks (deferred appends). Default 1.
   */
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
  /** The bytes per second that the background search for corruption (the scrub) reads; 0 turns it off. */
  readonly scrubBytesPerSecond: number;
  /** Overrides the journal's internal constants, for tests. */
  readonly tuning?: Partial<JournalTuning>;
  /**
   * Called once, on a fatal write or fsync error. The store is then offline and the process must
   * exit.
   */
  readonly onDiskFailure: (error: Error) => void;
}

/** Running totals of the store's group commits since it was opened, which show how fast the disk is. */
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
