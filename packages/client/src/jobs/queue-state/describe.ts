// Reads a queue's settings, members and partitions, and selects among the partitions.

import type { ClientWait, QueueDescription, QueueMember, QueuePartitionStatus } from "@varve/api";
import { ClusterError, type Failure, type QueueConfigKey } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { IdentifiedPartition } from "../../connection/routing/partition-ranges.ts";

export const deadLetterTopicKey: QueueConfigKey = "errors.deadletterqueue.topic.name";
export const ownTopicKey: QueueConfigKey = "share.own.topic.id";

export interface QueuePartition extends IdentifiedPartition {
  /**
   * The queue's offsets and job counts in this partition. Undefined if the queue has not read the
   * partition yet, or `error` is set.
   */
  readonly status: QueuePartitionStatus | undefined;
  /** Why the queue's offsets and job counts could not be fetched from this partition's leader. */
  readonly error: Failure | undefined;
}

export interface QueueState {
  readonly groupId: string;
  /** The settings that are stored for the queue, without defaults. */
  readonly config: Readonly<Record<string, string>>;
  /** The workers with a recent heartbeat. */
  readonly members: readonly QueueMember[];
  /** The partitions of the topics that the queue has read, sorted by topic and partition. */
  readonly partitions: readonly QueuePartition[];
  /**
   * The names of the deleted topics that the queue has read, if there are any. Its workers run the jobs of a topic
   * that is restored or recreated under such a name. An empty name stands for topics whose names are unknown.
   */
  readonly deletedTopics?: readonly string[] | undefined;
  /** What the workers report to be stuck on, the oldest first. Absent if there is nothing. */
  readonly waits?: readonly ClientWait[] | undefined;
}

/** Narrows a call to some of the queue's partitions. */
export interface QueueScope extends CallOptions {
  /** Applies the call only to these topics of the queue. Default: all. */
  readonly topics?: readonly string[] | undefined;
  /** Applies the call only to these partition numbers, in each selected topic. Default: all. */
  readonly partitions?: readonly number[] | undefined;
}

export async function describeQueue(
  context: ClientContext,
  groupId: string,
  signal: AbortSignal | undefined,
): Promise<QueueState> {
  return toQueueState(groupId, await lookUpQueue(context, groupId, signal));
}

/**
 * Requests a queue's description from the cluster, and returns it in the wire protocol's form rather than the
 * SDK's.
 */
export function lookUpQueue(
  { brokers }: ClientContext,
  groupId: string,
  signal: AbortSignal | undefined,
): Promise<QueueDescription> {
  const what = `describing queue ${groupId}`;
  return brokers.lookUp(what, ({ queues }, within) => queues.describeQueue(groupId, within), signal);
}

export function toQueueState(groupId: string, queue: QueueDescription): QueueState {
  const partitions = queue.partitions.map(({ id, topicName, status }) => ({
    topic: topicName,
    ...id,
    status: status.kind === "ok" ? status.value : undefined,
    error: status.kind === "failed" && status.failure.code !== "GROUP_ID_NOT_FOUND" ? status.failure : undefined,
  }));
  partitions.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
  const { members, deletedTopics, waits } = queue;
  const config = Object.fromEntries(queue.config);
  const state = { groupId, config, members, partitions, ...(waits && { waits }) };
  return deletedTopics.length > 0 ? { ...state, deletedTopics } : state;
}

/**
 * Returns advice for an error or warning: how to make a queue skip the existing jobs of a topic that it has not
 * read yet.
 */
export function startAdvice(groupId: string, topic = "TOPIC"): string {
  return `to skip the jobs of a restored or recreated topic, run \`varve queue create ${groupId} ${topic} --from end\``;
}

/**
 * Selects the queue's partitions that match a call's `topics` and `partitions` options.
 * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION if they name something that the queue does not read.
 */
export function partitionsIn(
  { groupId, partitions: all }: QueueState,
  { topics, partitions }: QueueScope,
): readonly QueuePartition[] {
  const selected = all.filter(
    ({ topic, partition }) => (topics?.includes(topic) ?? true) && (partitions?.includes(partition) ?? true),
  );
  const read = [...new Set(all.map(({ topic }) => topic))];
  const unknown = (what: string) =>
    new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `queue ${groupId} does not read ${what}`);
  for (const topic of topics ?? [])
    if (!read.includes(topic))
      throw unknown(`topic ${topic}; it reads ${read.join(", ") || `no topic; ${startAdvice(groupId, topic)}`}`);
  for (const wanted of partitions ?? [])
    if (!selected.some(({ partition }) => partition === wanted)) throw unknown(`a partition ${wanted}`);
  return selected;
}
