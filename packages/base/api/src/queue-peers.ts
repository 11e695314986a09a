// What brokers ask of each other for queues. The coordinator stores a partition's state as numbered
// blocks, which only the partition's leader interprets.

import type { Offset, PartitionId } from "@varve/model";
import type { JobChange, JobPeerApi } from "./job-peers.ts";
import type { Outcome } from "./outcome.ts";
import type {
  ForwardedQueueApi,
  QueueConfig,
  QueueHeartbeatRequest,
  QueuePage,
  QueuePartitionStatus,
} from "./queues.ts";
import type { TickBatch, TickPage, TickQuery } from "./schedules.ts";

export interface QueueStateBlock {
  /** The block's number within its partition's queue state: a non-negative safe integer. */
  readonly index: number;
  /** The block's content, which only the partition's leader interprets. Writing empty bytes deletes the block. */
  readonly bytes: Uint8Array;
}

export interface QueueStateQuery {
  readonly groupId: string;
  readonly id: PartitionId;
  /**
   * The epoch of the leader that loads the state. An epoch below the last one seen is rejected with
   * FENCED_LEADER_EPOCH.
   */
  readonly leaderEpoch: number;
  /**
   * Whether to create the partition's queue state if it is missing. If false, that case fails with
   * GROUP_ID_NOT_FOUND.
   */
  readonly create: boolean;
  /**
   * Makes the load fail with GROUP_ID_NOT_FOUND unless the group exists, and its `share.owner` setting is this
   * value.
   */
  readonly ifOwner?: string | undefined;
  /**
   * Where to continue a paged load of the queue's state. Undefined starts a load, which begins a new state
   * epoch and so fences all earlier writes.
   */
  readonly resume: { readonly stateEpoch: number; readonly afterIndex: number } | undefined;
}

export interface WrittenQueueState {
  readonly config: QueueConfig;
  /**
   * How full the coordinator is for this queue, as a ratio to its limits. See `queueFills` for the thresholds.
   */
  readonly fill: number;
}

export interface QueueStatePage {
  readonly stateEpoch: number;
  readonly config: QueueConfig;
  /** Whether the topic gained this partition after the group began to read it. */
  readonly isAddedPartition: boolean;
  /** This page's blocks of queue state, by ascending index. */
  readonly blocks: readonly QueueStateBlock[];
  readonly more: boolean;
}

export interface QueueStateWrite {
  readonly groupId: string;
  readonly id: PartitionId;
  readonly stateEpoch: number;
  /**
   * The changed blocks of queue state, stored atomically. A write without blocks still proves that the state
   * epoch is current.
   */
  readonly blocks: readonly QueueStateBlock[];
  /**
   * Changes of single jobs, such as results, to store with the blocks. At most one per job.
   */
  readonly changes?: readonly JobChange[];
}

/** A share group that reads a partition. */
export interface QueueReader {
  readonly groupId: string;
  /** The offset below which the group has finished every record. */
  readonly startOffset: Offset;
  /**
   * Whether the group is a gateway's temporary queue. Of all retention limits, only a gateway's default size
   * limit waits for its jobs.
   */
  readonly isTemporary?: boolean | undefined;
}

/** Deliveries that the group's rate limit allows now. */
export interface QueuePermits {
  readonly granted: number;
  /** How long until the rate limit allows more deliveries; 0 if some permits are left. */
  readonly waitMs: number;
  /** When the permits were granted, in Unix milliseconds on the coordinator's clock. */
  readonly atMs: number;
}

/**
 * Rate-limit permits to refund, because workers have returned their jobs. A retry must omit them, or they are
 * refunded twice.
 */
export interface UnusedPermits {
  readonly jobs: number;
  /** When the earliest of these permits was granted, in Unix milliseconds on the coordinator's clock. */
  readonly atMs: number;
}

export interface LetterBatch {
  readonly id: PartitionId;
  /**
   * A record batch with the dead letters of one queue partition. An empty batch stores nothing: it only asks for
   * `StoredLetters.searchedTo`, and whether dead letters can be stored.
   */
  readonly batch: Uint8Array;
  /**
   * The offset from which to search the dead-letter partition for copies that an earlier attempt wrote. None
   * is below it.
   */
  readonly searchFrom: number;
}

export interface StoredLetters {
  /** The offsets of the jobs whose dead letters are committed now. The other letters were not appended. */
  readonly jobOffsets: readonly number[];
  /**
   * The offset from which a retry must search for copies. No dead letter of the batch outside `jobOffsets` is,
   * or will be, below it.
   */
  readonly searchedTo: number;
}

export interface HeldKeysQuery {
  readonly groupId: string;
  readonly id: PartitionId;
  /** A growth point of the partition: only the jobs below it count. With 0, only the jobs that have started count. */
  readonly endOffset: Offset;
  readonly keyHashes: readonly number[];
}

/** For how long from now no job below a growth point holds a key. 0 means that one does, or may. */
export interface HeldKeys {
  /** Whether all those jobs that have a key are finished, so that every key is free for good. */
  readonly isFinished: boolean;
  /** For every key, also those that the query did not name. */
  readonly allFreeMs: number;
  /** For each key of the query. Empty if the queue has not read up to the point. */
  readonly freeMs: readonly number[];
}

/** The calls between brokers that queues need. Calls go to the group's coordinator, unless they say otherwise. */
export interface QueuePeerApi extends ForwardedQueueApi, JobPeerApi {
  loadQueueState(query: QueueStateQuery, signal: AbortSignal): Promise<QueueStatePage>;
  /**
   * Stores partitions' queue state at the coordinator. Returns one outcome per write, once it is committed:
   * the group's settings, or FENCED_STATE_EPOCH.
   */
  writeQueueState(
    writes: readonly QueueStateWrite[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<WrittenQueueState>[]>;
  /**
   * Sends many members' heartbeats at once. The broker skips groups that it does not coordinate.
   */
  queueHeartbeats(heartbeats: readonly QueueHeartbeatRequest[], signal: AbortSignal): Promise<void>;
  /**
   * Asks the group's rate limit for up to `wanted` deliveries. Responds once the permits are stored as used.
   */
  takeQueuePermits(
    groupId: string,
    wanted: number,
    unused: UnusedPermits | undefined,
    signal: AbortSignal,
  ): Promise<QueuePermits>;
  /**
   * Lists the share groups that one partition of the internal queue topic stores. The call goes to that
   * partition's leader.
   */
  listShardQueues(partition: number, after: string, signal: AbortSignal): Promise<QueuePage>;
  /**
   * Lists the groups of one coordinator that write dead letters to the topic of `id`, each with the offset 0. A
   * coordinator of consumer groups also lists each group `ID.redrive` with its offset in that partition.
   * @param ofGroups whether `shard` is a partition of the offsets topic, or else of the internal queue topic.
   */
  letterOwners(shard: number, id: PartitionId, ofGroups: boolean, signal: AbortSignal): Promise<readonly QueueReader[]>;
  /**
   * Lists the share groups that read the topic of `id`, among those stored in partition `shard` of the
   * internal queue topic. The call goes to that partition's leader.
   * @param includesStrict also lists groups that retention ignores.
   */
  queueReaders(
    shard: number,
    id: PartitionId,
    includesStrict: boolean | undefined,
    signal: AbortSignal,
  ): Promise<readonly QueueReader[]>;
  /** Asks the partitions' leader for a queue's job counts and problems. Returns one outcome per partition. */
  queueStatus(
    groupId: string,
    partitions: readonly PartitionId[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<QueuePartitionStatus>[]>;
  /**
   * Appends a batch of dead letters with acks=all, unless the partition already has one of them. So the call
   * may be repeated, also by the queue's next leader.
   */
  storeDeadLetters(letters: LetterBatch, signal: AbortSignal): Promise<StoredLetters>;
  /**
   * A new leader treats the offsets that its predecessor had reserved for delivery as locked. This call frees
   * the reserved jobs from `fromOffset` on, which the leader of `leaderEpoch` and its predecessors never
   * delivered. Goes to the partition's leader, which ignores it unless it leads the next epoch.
   */
  releaseReservation(
    groupId: string,
    id: PartitionId,
    leaderEpoch: number,
    fromOffset: Offset,
    signal: AbortSignal,
  ): Promise<void>;
  /**
   * Asks the leader of a partition from which or to which keys have moved whether its jobs hold them. Responds
   * once the queue's state is stored.
   */
  heldKeys(query: HeldKeysQuery, signal: AbortSignal): Promise<HeldKeys>;
  /**
   * Appends the records of schedule runs (ticks) with acks=all, unless the partition has them, and returns their
   * offset. A failed outcome means that the partition does not have the records and rejects them. Goes to the
   * partition's leader.
   * @throws {ClusterError} if the outcome is unknown.
   */
  appendTicks(ticks: TickBatch, signal: AbortSignal): Promise<Outcome<Offset>>;
  /**
   * Lists the records of schedule runs (ticks) that a partition holds. Goes to its leader.
   * @throws {ClusterError} while the partition is being copied, or a tick of the page is not committed.
   */
  findTicks(query: TickQuery, signal: AbortSignal): Promise<TickPage>;
}
