// Finds where the dead letters of a queue, a `run` group or a pipeline are, and where they may go back to.

import type { GroupDescription } from "@varve/api";
import { ClusterError, groupIdLengthMax, ignoring, redriveProgressSuffix, validateTopicName } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { describeTopics, type IdentifiedPartition, partitionsOf } from "../../connection/routing/partition-ranges.ts";
import { describeGroup, fetchOffsets, ignoreMissingGroup } from "../../log/group-admin/queries.ts";
import { deadLetterTopicKey, describeQueue, type QueueState } from "../queue-state/describe.ts";
import { gatewayOf } from "../queue-state/gateway-queues.ts";

export interface DeadLetterOptions extends CallOptions {
  /**
   * The topic that holds the dead letters. For a queue, the default is its configured topic. For the
   * consumer group of `run` or a pipeline, the default is the topic of its earlier `redrive` or
   * `discard` calls, or else `dlq.<group>` if that exists, or else its members' `deadLetter` topic.
   */
  readonly deadLetterTopic?: string | undefined;
}

/**
 * A queue or consumer group that has dead letters, with the topic that holds them and the topics that
 * they came from.
 */
export interface DeadLetterOwner {
  readonly kind: "queue" | "group";
  readonly groupId: string;
  readonly deadLetterTopic: string;
  /**
   * The partitions of the topics that the queue or consumer group reads. Its dead letters may be
   * requeued only to these topics.
   */
  readonly sources: readonly IdentifiedPartition[];
  /**
   * Whether this is an SQS queue. Its dead letters are messages of another SQS queue, so the SDK
   * neither lists nor requeues them.
   */
  readonly isSqs?: boolean;
  /** Whether this is a queue that is ordered by key. */
  readonly isOrdered?: boolean;
  /** Whether this is a consumer group that Kafka clients may read for. */
  readonly mayHaveKafkaMembers?: boolean;
}

/**
 * Returns the id of the extra consumer group whose offsets record which of a queue's dead letters have
 * been requeued or discarded.
 * @throws {ClusterError} INVALID_GROUP_ID if that id would be too long.
 */
export function progressGroupOf(groupId: string): string {
  const lengthMax = groupIdLengthMax - redriveProgressSuffix.length;
  if (groupId.length <= lengthMax) return groupId + redriveProgressSuffix;
  throw new ClusterError("INVALID_GROUP_ID", `a redrive needs a group id of at most ${lengthMax} characters`);
}

/**
 * Finds the queue or consumer group with this id, with its dead-letter topic and the topics that it
 * reads.
 * @throws {ClusterError} GROUP_ID_NOT_FOUND; INVALID_CONFIG if a queue has no dead-letter topic.
 */
export async function findOwner(
  context: ClientContext,
  groupId: string,
  { deadLetterTopic: given, signal }: DeadLetterOptions,
): Promise<DeadLetterOwner> {
  if (given !== undefined) validateTopicName(given);
  const queue = await describeQueue(context, groupId, signal).catch(ignoreMissingGroup);
  // A queue and a consumer group may have the same id.
  if (queue !== undefined && (given === undefined || given === queue.config[deadLetterTopicKey]))
    return queueOwner(queue);
  const group = await groupOwner(context, groupId, given, signal);
  if (group !== undefined) return group;
  if (queue !== undefined) return queueOwner(queue, given);
  throw new ClusterError("GROUP_ID_NOT_FOUND", `queue group ${groupId} does not exist`);
}

/**
 * Takes a queue's dead-letter topic and source partitions from its description.
 * @throws {ClusterError} INVALID_CONFIG if the queue has no dead-letter topic.
 */
export function queueOwner(
  { groupId, config, partitions }: QueueState,
  deadLetterTopic: string | undefined = config[deadLetterTopicKey],
): DeadLetterOwner {
  const isSqs = gatewayOf({ groupId, config }) === "sqs";
  const isOrdered = config["share.order"] === "key";
  if (deadLetterTopic) return { kind: "queue", groupId, deadLetterTopic, sources: partitions, isSqs, isOrdered };
  throw new ClusterError("INVALID_CONFIG", `queue ${groupId} has no dead-letter topic; ${deadLetterTopicKey} sets one`);
}

async function groupOwner(
  context: ClientContext,
  groupId: string,
  given: string | undefined,
  signal: AbortSignal | undefined,
): Promise<DeadLetterOwner | undefined> {
  const group = await describeGroup(context, groupId, signal).catch(ignoreMissingGroup);
  if (group === undefined) return undefined;
  const names = [
    ...group.members.flatMap(({ assigned }) => assigned.map(({ topicName }) => topicName).filter(Boolean)),
    ...(await fetchOffsets(context, groupId, signal)).map(({ topic }) => topic),
  ];
  const sources = partitionsOf(await describeTopics(context, names, "skip", signal));
  const deadLetterTopic = given ?? (await usualTopic(context, group, signal));
  return { kind: "group", groupId, deadLetterTopic, sources, mayHaveKafkaMembers: group.isSdk !== true };
}

async function usualTopic(
  context: ClientContext,
  { groupId, deadLetterTopic }: GroupDescription,
  signal: AbortSignal | undefined,
): Promise<string> {
  const progress = await fetchOffsets(context, progressGroupOf(groupId), signal);
  const used = new Set(progress.map(({ topic }) => topic));
  if (used.size === 1) return progress[0]!.topic;
  const name = `dlq.${groupId}`;
  const found =
    used.size === 0 &&
    (await describeTopics(context, [name], "skip", signal).catch(ignoring("INVALID_TOPIC_EXCEPTION")));
  if (found && found.length > 0) return name;
  if (deadLetterTopic !== undefined) return deadLetterTopic;
  throw new ClusterError(
    "GROUP_ID_NOT_FOUND",
    `${groupId} is a consumer group, not a queue; name its dead-letter topic with deadLetterTopic (--dead-letter-topic)`,
  );
}
