// The partitions of a worker's topics, with their current leaders. Sends calls to those leaders.

import type { QueueApi, TopicPartitions } from "@varve/api";
import { ClusterError, type Failure, getOrInsert, type NodeId, type PartitionId } from "@varve/model";
import type { Backoff } from "@varve/runtime";
import { withDeadline } from "../../base/retries/deadline.ts";
import { RetryState } from "../../base/retries/retry-state.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicMetadata } from "../../connection/metadata/topic-metadata.ts";
import { type TopicPartition, whileLeaderUnchanged } from "../../connection/routing/leader-calls.ts";
import { LeaderSubscription } from "./leader-subscription.ts";

export interface QueuePartition extends TopicPartition {
  readonly id: PartitionId;
  leader: NodeId | undefined;
  leaderEpoch: number;
  /** Whether an acquire has succeeded in this partition, which fixes the queue's start offset there. */
  isPositioned: boolean;
  /** Whether this partition's topic was deleted, or replaced by a new topic of the same name. */
  isDeleted: boolean;
  readonly acquireRetry: RetryState;
  readonly ackRetry: RetryState;
}

export interface QueuePartitionEvents {
  changed(): void;
  failed(error: ClusterError): void;
}

export interface LeaderCall<Response> {
  readonly leader: NodeId;
  readonly partitions: readonly QueuePartition[];
  /** The longest time that the leader may wait before it responds to this long poll. */
  readonly waitMs: number;
  readonly send: (queues: QueueApi, signal: AbortSignal) => Promise<Response>;
}

/**
 * Tracks the partitions of a worker's topics and their leaders, from `watch` until `dispose`. Each
 * partition is represented by the same object across leader changes, since job locks and pending acks
 * refer to that object. If a topic is recreated, its old partition objects are marked deleted and
 * replaced, so that acks for its old jobs fail at once.
 */
export class QueuePartitions {
  readonly #context: ClientContext;
  readonly #backoff: Backoff;
  readonly #events: QueuePartitionEvents;
  readonly #byTopic: Map<string, readonly QueuePartition[]>;
  readonly #subscriptions = new Map<NodeId, LeaderSubscription>();
  readonly #ended = new AbortController();
  #all: readonly QueuePartition[] = [];
  /** Since when a topic has been missing, or a partition has had no leader (monotonic). */
  #incompleteSinceMs: number | undefined;

  constructor(context: ClientContext, topics: readonly string[], backoff: Backoff, events: QueuePartitionEvents) {
    this.#context = context;
    this.#backoff = backoff;
    this.#events = events;
    this.#byTopic = new Map(topics.map((name) => [name, []]));
  }

  get all(): readonly QueuePartition[] {
    return this.#all;
  }

  /** Starts updating the partitions and their leaders from the client's metadata, until `dispose`. */
  watch(): void {
    const { metadata } = this.#context;
    const removers = [
      metadata.onLookUp((names) => {
        if (names.some((name) => this.#byTopic.has(name))) this.#update();
      }),
      metadata.onInvalidate((name) => {
        if (this.#byTopic.has(name)) void metadata.refresh(name);
      }),
    ];
    for (const remove of removers) this.#ended.signal.addEventListener("abort", remove);
    this.#update();
  }

  /**
   * Refreshes a topic's metadata if its id or partition count differs from the assignment in a heartbeat
   * response.
   */
  compare(assignment: readonly TopicPartitions[]): void {
    for (const [name, known] of this.#byTopic) {
      const assigned = assignment.find(({ topicId }) => topicId === known[0]?.id.topicId);
      if (assigned?.partitions.length !== known.length) void this.#context.metadata.refresh(name);
    }
  }

  subscriptionAt(leader: NodeId): LeaderSubscription {
    return getOrInsert(
      this.#subscriptions,
      leader,
      () => new LeaderSubscription(this.#context, leader, this.#ended.signal),
    );
  }

  /**
   * Sends one long poll to a leader, without retries.
   * @throws {ClusterError} also before the timeout, if the leader is silent and has been replaced.
   */
  callLeader<Response>({ leader, partitions, waitMs, send }: LeaderCall<Response>): Promise<Response> {
    const context = this.#context;
    const { brokers, ports } = context;
    const address = brokers.addressOf(leader);
    if (address === undefined)
      throw new ClusterError("LEADER_NOT_AVAILABLE", `the address of broker ${leader} is unknown`);
    const routed = partitions.map((item) => ({ item, id: item.id, leaderEpoch: item.leaderEpoch }));
    return withDeadline(
      ports.clock,
      brokers.attemptMsMax + waitMs,
      `calling broker ${leader}`,
      this.#ended.signal,
      (within) =>
        whileLeaderUnchanged(context, routed, within, (signal) =>
          brokers.poll(address, ({ queues }) => send(queues, signal)),
        ),
    );
  }

  /**
   * Handles a failed request to a partition's leader: starts a retry backoff, and refreshes the metadata in case
   * the leader has changed.
   * @returns false if retrying cannot help.
   */
  backOff(partition: QueuePartition, retry: RetryState, { code, message }: Failure): boolean {
    if (!isTransient(new ClusterError(code, message))) return false;
    retry.backOff(this.#context.ports.clock.monotonicMs());
    if (!this.#ended.signal.aborted) void this.#context.metadata.refresh(partition.topic);
    return true;
  }

  /** Stops following metadata, closes the streams to the leaders, and cancels the calls in flight. */
  dispose(): void {
    const closed = new ClusterError("REQUEST_TIMED_OUT", "the worker closed before the leader responded");
    this.#ended.abort(closed);
    for (const subscription of this.#subscriptions.values()) subscription.close(closed);
  }

  #update(): void {
    const { metadata, ports } = this.#context;
    const nowMs = ports.clock.monotonicMs();
    let isComplete = true;
    for (const name of this.#byTopic.keys()) {
      const topic = metadata.get(name);
      if (topic?.kind === "missing" && metadata.isGone(topic)) {
        this.#events.failed(new ClusterError(topic.failure.code, topic.failure.message));
        for (const partition of this.#byTopic.get(name)!) partition.isDeleted = true;
        continue;
      }
      if (topic?.kind === "known") this.#merge(topic);
      if (topic?.kind === "known" && topic.partitions.every(({ leader }) => leader !== undefined)) continue;
      isComplete = false;
      this.#incompleteSinceMs ??= nowMs;
      void metadata.refresh(name, nowMs - this.#incompleteSinceMs);
    }
    if (isComplete) this.#incompleteSinceMs = undefined;
    this.#all = [...this.#byTopic.values()].flat();
    this.#events.changed();
  }

  #merge({ name, topicId, partitions }: TopicMetadata): void {
    const before = this.#byTopic.get(name)!;
    for (const partition of before) partition.isDeleted ||= partition.id.topicId !== topicId;
    const known = before.filter(({ isDeleted }) => !isDeleted);
    partitions.forEach(({ leader, leaderEpoch }, index) => {
      known[index] ??= this.#newPartition(name, { topicId, partition: index });
      const partition = known[index];
      if (partition.leader === leader && partition.leaderEpoch === leaderEpoch) return;
      partition.leader = leader;
      partition.leaderEpoch = leaderEpoch;
      partition.acquireRetry.reset();
      partition.ackRetry.reset();
    });
    this.#byTopic.set(name, known);
  }

  #newPartition(topic: string, id: PartitionId): QueuePartition {
    const retries = { acquireRetry: new RetryState(this.#backoff), ackRetry: new RetryState(this.#backoff) };
    return {
      topic,
      partition: id.partition,
      id,
      leader: undefined,
      leaderEpoch: -1,
      isPositioned: false,
      isDeleted: false,
      ...retries,
    };
  }
}
