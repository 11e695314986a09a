// The interface to one partition's log. A log has two ends: `logEnd`, up to which it can be read, and
// `durableEnd`, up to which it survives a power loss.

import type { CorruptionError, Failure, Offset, PartitionId, ReadMemory, TopicConfig } from "@varve/model";
import type { LogKeys } from "./log-keys.ts";
import type { OffsetRange, RepairSource } from "./log-repair.ts";
import type { LogTiering } from "./log-tiering.ts";
import type { AbortedRange } from "./transactions/abort-list.ts";

/**
 * The priority of a write on a nearly full disk, which decides how much of the last `diskFreeBytesMin` it may use.
 * A "user" write may use none. "overflow" is for dead letters and for records that a leader has already accepted,
 * which share a byte budget. "state" is for commits, acks and transaction markers, without which no backlog can
 * drain.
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
   * Whether the log runs with `durability=fsync`, in which recovery truncates it to `durableEnd` even without a
   * power loss. After a config change, it lags until `configure` resolves.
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

  /** Whether `appendAsLeader` would find the batch neither a duplicate nor out of its producer's sequence. */
  isNewBatch(batch: Uint8Array): boolean;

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
   * @param memory unless it is "owned", the default, the chunks may be pooled or mapped, and the caller releases
   * each.
   */
  read(from: Offset, bytesMax: number, below: Offset, memory?: ReadMemory): ReadResult | Promise<ReadResult>;

  /**
   * Reads whole batches as `read` does, and also reports which of them belong to aborted transactions. See
   * `CommittedFilter`.
   * @param below at most the last stable offset.
   */
  readCommitted(
    from: Offset,
    bytesMax: number,
    below: Offset,
    memory?: ReadMemory,
  ): CommittedReadResult | Promise<CommittedReadResult>;

  /**
   * Reads whole batches from disk, bypassing the cache of recent batches, to check what is stored. The parameters
   * are those of `read`.
   */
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
  /** The leader epoch in which an offset below the log end was written. Undefined below the log start. */
  epochAt(offset: Offset): number | undefined;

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

  /** A Unix time after which no record was first written. Undefined if the log is empty or cannot be read. */
  lastWriteMs(): Promise<number | undefined>;
  /**
   * Encodes when the records were first written, so that a follower's copy does not restart their retention.
   * @param from the follower's log end.
   * @returns undefined if the records from there on are recent, or their times cannot be read.
   */
  exportWriteTimes(from: Offset): Promise<Uint8Array | undefined>;
  /**
   * Adopts the result of the leader's `exportWriteTimes`, and stores it in the background.
   * @returns the ends of the leader's segments. This log rolls after an append that ends at one.
   */
  importWriteTimes(bytes: Uint8Array): readonly Offset[];

  readonly tiering: LogTiering;
  /** Undefined unless the topic has `key.index`. */
  readonly keys: LogKeys | undefined;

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
