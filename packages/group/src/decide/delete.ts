// Deletes offsets and groups, on request or by expiry (KIP-211). Every prefix of the records is a
// valid state, so a large deletion can span batches.

import type { CommittedOffset, TopicPartitions } from "@varve/api";
import { ClusterError, partitionKey, type TopicId } from "@varve/model";
import { flatten } from "../assignment.ts";
import type { GroupRecord } from "../records/record.ts";
import { type Group, requireNoMembers } from "../state.ts";
import type { DecisionContext } from "./context.ts";
import { isSubscribed } from "./subscribed-topics.ts";

/** @throws {ClusterError} GROUP_SUBSCRIBED_TO_TOPIC */
export function deleteOffsets(group: Group, topics: readonly TopicPartitions[]): GroupRecord[] {
  const subscribed = topics.map(({ topicId }) => group.topics.get(topicId)).find(isSubscribed);
  if (subscribed !== undefined) {
    throw new ClusterError("GROUP_SUBSCRIBED_TO_TOPIC", `group ${JSON.stringify(group.groupId)} subscribes to ${subscribed.topicName}`);
  }
  const keys = new Set(flatten(topics).map(partitionKey));
  const ids = new Set(topics.map((topic) => topic.topicId));
  return [...offsetTombstones(group, ({ id }) => keys.has(partitionKey(id))), ...forgetTopics(group, (topicId) => ids.has(topicId))];
}

/** @throws {ClusterError} NON_EMPTY_GROUP */
export function deleteGroup(group: Group): GroupRecord[] {
  requireNoMembers(group);
  const { groupId } = group;
  return [
    ...offsetTombstones(group, () => true),
    { kind: "topics", groupId, value: undefined },
    { kind: "group", groupId, value: undefined },
  ];
}

/** Drops expired offsets and those of deleted topics, then the group itself once it is unused. */
export function expireOffsets(group: Group, { nowMs, offsetsRetentionMs, topics }: DecisionContext): GroupRecord[] {
  const isOld = (timeMs: number | undefined) => timeMs === undefined || nowMs - timeMs >= offsetsRetentionMs;
  const isAbandoned = (topicId: TopicId) => {
    const topic = group.topics.get(topicId);
    return !isSubscribed(topic) && isOld(topic?.unsubscribedAtMs);
  };
  const expired = offsetTombstones(
    group,
    ({ id, commitTimeMs }) => topics.get(id.topicId) === undefined || (isAbandoned(id.topicId) && isOld(commitTimeMs)),
  );
  const isUnused = group.members.size === 0 && expired.length === group.offsets.size && isOld(group.metadata?.rebalances.at(-1)?.timeMs);
  return isUnused ? deleteGroup(group) : [...expired, ...forgetTopics(group, isAbandoned)];
}

function offsetTombstones({ groupId, offsets }: Group, matches: (offset: CommittedOffset) => boolean): GroupRecord[] {
  return [...offsets.values()]
    .filter(matches)
    .map(({ topicName, id }) => ({ kind: "offset", groupId, topicName, partition: id.partition, value: undefined }));
}

/** A later subscription to a forgotten topic counts as the first one. */
function forgetTopics({ groupId, topics, metadata }: Group, matches: (topicId: TopicId) => boolean): GroupRecord[] {
  const kept = [...topics.values()].filter((topic) => !matches(topic.topicId));
  if (kept.length === topics.size) return [];
  const record: GroupRecord = { kind: "topics", groupId, value: kept };
  if (metadata?.lastPattern === undefined) return [record];
  // The pattern would make a forgotten topic look newly created.
  return [{ kind: "group", groupId, value: { ...metadata, lastPattern: undefined } }, record];
}
