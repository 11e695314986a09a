// Sends peer calls to a group's coordinator or a partition's leader, in process if that is this broker.

import type { QueuePeerApi, QueueReader } from "@varve/api";
import { partitionForId } from "@varve/coordinators";
import { stateTopicOf, type TopicImage } from "@varve/metadata";
import {
  ClusterError,
  type Failure,
  failureOf,
  type NodeId,
  type PartitionId,
  queueTopicName,
  type TopicId,
} from "@varve/model";
import { anySignal, exactBackoff, retry } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import { callLeader } from "../../coordinators/call-leader.ts";
import { awaitCurrentMetadata } from "../../metadata/read-barrier.ts";
import { queueLoadWaitMsMax } from "../limits.ts";

type Call<T> = (peer: QueuePeerApi, signal: AbortSignal) => Promise<T>;

/**
 * The timeout of a queue call between brokers. It outlasts a stalled follower's removal from the ISR, by
 * default.
 */
const callTimeoutMs = 15_000;
const firstBackoffMs = 5;
const backoffMsMax = 200;

/**
 * Whether the coordinator responded that it is moving or loading. A retry is then safe: unlike after a
 * timeout, the first request is no longer in flight.
 */
export function isCoordinatorMoving({ code }: Failure): boolean {
  return code === "NOT_COORDINATOR" || code === "COORDINATOR_LOAD_IN_PROGRESS";
}

export function isLeaderMoving({ code }: Failure): boolean {
  return code === "NOT_LEADER_OR_FOLLOWER";
}

export class QueueRouter {
  readonly #context: BrokerContext;
  readonly #local: () => QueuePeerApi;

  constructor(context: BrokerContext, local: () => QueuePeerApi) {
    this.#context = context;
    this.#local = local;
  }

  /** The metadata of the internal topic that stores queue state, or undefined until that topic is created. */
  get topic(): TopicImage | undefined {
    return stateTopicOf(this.#context.metadata.image, queueTopicName);
  }

  /**
   * The partition of the queue state topic that stores this group.
   * @throws {ClusterError} NOT_COORDINATOR if this broker does not know that topic yet.
   */
  shardOf(groupId: string): number {
    const { topic } = this;
    if (topic === undefined)
      throw new ClusterError("NOT_COORDINATOR", `broker ${this.#context.nodeId} does not know ${queueTopicName}`);
    return partitionForId(groupId, topic.partitions.size);
  }

  /**
   * The broker that leads this partition of the queue state topic.
   * @throws {ClusterError} NOT_COORDINATOR if the partition has no leader.
   */
  coordinatorOf(shard: number): NodeId {
    const leader = this.topic?.partitions.get(shard)?.leader;
    if (leader === undefined) throw new ClusterError("NOT_COORDINATOR", `${queueTopicName}-${shard} has no leader`);
    return leader;
  }

  leaderOf({ topicId, partition }: PartitionId): NodeId | undefined {
    return this.#context.metadata.image.topics.get(topicId)?.partitions.get(partition)?.leader;
  }

  /** Makes one queue call to a broker, which may be this broker, with a timeout and without retries. */
  toNode<T>(nodeId: NodeId, signal: AbortSignal | undefined, call: Call<T>): Promise<T> {
    const { peers, nodeId: localId } = this.#context;
    // Many calls can share `signal`, and Node 20 warns of more than 10 listeners.
    const own = anySignal(signal === undefined ? [] : [signal]);
    return callLeader(this.#context, nodeId, callTimeoutMs, own, (within) =>
      call(nodeId === localId ? this.#local() : peers.node(nodeId).queues, within),
    );
  }

  /**
   * Makes one queue call to a partition's leader. If none is known, calls this broker, which returns the
   * right error.
   */
  toLeader<T>(id: PartitionId, signal: AbortSignal, call: Call<T>): Promise<T> {
    return this.toNode(this.leaderOf(id) ?? this.#context.nodeId, signal, call);
  }

  /**
   * Calls the queue coordinator that leads the partition `shard` of the queue state topic. Retries
   * briefly while the coordinator moves or is unreachable, so `call` must be safe to repeat.
   */
  toShard<T>(shard: number, signal: AbortSignal, call: Call<T>): Promise<T> {
    const isTransient = (failure: Failure) => isCoordinatorMoving(failure) || failure.code === "NETWORK_EXCEPTION";
    return this.retrying(isTransient, signal, () => this.toNode(this.coordinatorOf(shard), signal, call));
  }

  /**
   * Asks one queue coordinator which of its groups read the partition `id`, and for each group's first
   * unfinished offset.
   * @param shard the partition of the queue state topic that the coordinator leads.
   */
  readers(
    shard: number,
    id: PartitionId,
    signal: AbortSignal,
    includesStrict?: boolean,
  ): Promise<readonly QueueReader[]> {
    return this.toShard(shard, anySignal([signal]), (peer, within) =>
      peer.queueReaders(shard, id, includesStrict, within),
    );
  }

  /**
   * Runs `work`, and retries transient failures with a backoff for up to `queueLoadWaitMsMax`.
   * @throws {ClusterError} COORDINATOR_NOT_AVAILABLE for any failure to reach a coordinator.
   */
  async retrying<T>(
    isTransient: (failure: Failure) => boolean,
    signal: AbortSignal,
    work: () => Promise<T>,
  ): Promise<T> {
    const { clock } = this.#context;
    const deadlineMs = clock.monotonicMs() + queueLoadWaitMsMax;
    const shouldRetry = (error: unknown) => {
      signal.throwIfAborted();
      const failure = failureOf(error);
      if (isTransient(failure) && clock.monotonicMs() < deadlineMs) return true;
      throw isUnreachable(failure) ? unavailable(failure) : error;
    };
    return retry(work, { clock, signal, backoff: exactBackoff(firstBackoffMs, backoffMsMax), shouldRetry });
  }
}

function isUnreachable(failure: Failure): boolean {
  return (
    isCoordinatorMoving(failure) ||
    ["NETWORK_EXCEPTION", "REQUEST_TIMED_OUT", "BROKER_NOT_AVAILABLE"].includes(failure.code)
  );
}

/**
 * Waits until this broker's metadata is current, so that it has given up any leadership it lost before
 * the call.
 * @throws {ClusterError} COORDINATOR_NOT_AVAILABLE
 */
export async function confirmLeaderships(
  { broker }: { readonly broker: BrokerContext },
  signal: AbortSignal,
): Promise<void> {
  const failure = await awaitCurrentMetadata(broker, anySignal([signal]));
  if (failure !== undefined) throw unavailable(failure);
}

/** The share groups that read the topic. Linearizable. @throws {ClusterError} COORDINATOR_NOT_AVAILABLE */
export async function groupsOn(
  context: { readonly broker: BrokerContext; readonly router: QueueRouter },
  topicId: TopicId,
  signal: AbortSignal,
): Promise<string[]> {
  const { router } = context;
  // The queue topic may just have been created.
  if (router.topic === undefined) await confirmLeaderships(context, signal);
  const shards = [...(router.topic?.partitions.keys() ?? [])];
  const found = await Promise.all(
    shards.map((shard) => router.readers(shard, { topicId, partition: 0 }, signal, true)),
  );
  return found.flat().map(({ groupId }) => groupId);
}

export function unavailable({ message }: Pick<Failure, "message">): ClusterError {
  const prefix = "the queue's state is not available: ";
  return new ClusterError("COORDINATOR_NOT_AVAILABLE", message.startsWith(prefix) ? message : prefix + message);
}
