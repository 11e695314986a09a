// Converts and validates the values that several messages of groups.proto share.

import type { AssignedTopic, MemberSettings, TopicPartitions } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { contract } from "@varve/proto";
import { atLeast, bounded, fromTopicId, invalidRequest, toTopicId } from "../../admin/values.ts";
import { groupPartitionsMax, groupTopicsMax } from "../../limits.ts";

/**
 * Validates a group request's partitions.
 * @throws {ClusterError} INVALID_REQUEST for too many or a negative one.
 */
export function checkPartitions(topics: readonly TopicPartitions[]): readonly TopicPartitions[] {
  let count = 0;
  for (const { partitions } of topics) {
    count += partitions.length;
    if (count > groupPartitionsMax)
      throw invalidRequest(`the request names more than ${groupPartitionsMax} partitions`);
    for (const partition of partitions) atLeast(0, partition, "partition");
  }
  return topics;
}

export function toTopicPartitions(topics: readonly contract.TopicPartitions[]): readonly TopicPartitions[] {
  return checkPartitions(
    bounded(topics, "topics", groupTopicsMax).map(({ topicId, partitions }) => ({
      topicId: toTopicId(topicId, "topic_id"),
      partitions,
    })),
  );
}

export function toAssignedTopics(topics: readonly contract.AssignedTopic[]): readonly AssignedTopic[] {
  return topics.map((topic) => ({ ...topic, topicId: toTopicId(topic.topicId, "topic_id") }));
}

export function fromTopics(
  topics: readonly (TopicPartitions | AssignedTopic)[],
): readonly contract.AssignedTopicInput[] {
  return topics.map((topic) => ({ ...topic, topicId: fromTopicId(topic.topicId) }));
}

export function toSettings(message: contract.MemberSettings, clientHost: string | undefined): MemberSettings {
  const { assignor } = message;
  if (assignor !== undefined && assignor !== "uniform" && assignor !== "range") {
    throw new ClusterError(
      "UNSUPPORTED_ASSIGNOR",
      `the assignor must be uniform or range, not ${JSON.stringify(assignor.slice(0, 100))}`,
    );
  }
  return {
    topicNames: bounded(message.topicNames, "topic_names", groupTopicsMax),
    topicPattern: message.topicPattern,
    assignor,
    instanceId: message.instanceId,
    clientId: message.clientId,
    ...(clientHost && { clientHost }),
    sessionTimeoutMs: atLeast(0, message.sessionTimeoutMs, "session_timeout_ms"),
    rebalanceTimeoutMs: atLeast(0, message.rebalanceTimeoutMs, "rebalance_timeout_ms"),
    disconnectTimeoutMs: atLeast(0, message.disconnectTimeoutMs, "disconnect_timeout_ms"),
  };
}
