// Deletes offsets and groups, on request or by expiry (KIP-211). Every prefix of the records is a
// valid state, so a large deletion can span batches.

import { type CommittedOffset, type NamedPartition, type Outcome, outcomeOf, type TopicPartitions } from "@varve/api";
import { pipelineTopicOf } from "@varve/metadata";
import {
  ClusterError,
  commitOffsetsMax,
  type PartitionId,
  partitionKey,
  redriveProgressSuffix,
  type TopicId,
} from "@varve/model";
import type { Decision } from "../../shard/index.ts";
import { byTopic, flatten } from "../assignment.ts";
import { consumerProtocolType, decodeSubscription } from "../consumer-protocol.ts";
import type { GroupRecord } from "../records/record.ts";
import { type Group, hasClassicMembers, requireNoMembers } from "../state.ts";
import type { TopicCatalog } from "../topic-catalog.ts";
import type { DecisionContext } from "./context.ts";
import { isSdkGroup } from "./group-client.ts";
import { pendingTombstones } from "./pending-offsets.ts";
import { isSubscribed } from "./subscribed-topics.ts";

/**
 * Deletes a group's offsets in the given partitions, all or none.
 * @throws {ClusterError} GROUP_SUBSCRIBED_TO_TOPIC, NON_EMPTY_GROUP
 */
export function deleteOffsets(
  group: Group,
  topics: readonly TopicPartitions[],
  context: DecisionContext,
): GroupRecord[] {
  const requireUnsubscribed = deletionGuard(group, context);
  for (const { topicId } of topics) requireUnsubscribed(topicId);
  return offsetDeletions(group, topics);
}

/**
 * Deletes a group's offsets by topic name, with one outcome per partition. Implements
 * `CoordinatorApi.deleteNamedOffsets`.
 */
export function deleteNamedOffsets(
  group: Group,
  partitions: readonly NamedPartition[],
  context: DecisionContext,
): Decision<GroupRecord, Outcome<void>[]> {
  if (partitions.length > commitOffsetsMax) {
    throw new ClusterError("INVALID_REQUEST", `at most ${commitOffsetsMax} offsets can be deleted at once`);
  }
  const requireUnsubscribed = deletionGuard(group, context);
  const ids: PartitionId[] = [];
  const response = partitions.map(({ topicName, partition }) =>
    outcomeOf(() => {
      const id = context.topics.partitionId(topicName, partition);
      requireUnsubscribed(id.topicId);
      ids.push(id);
    }),
  );
  return { records: offsetDeletions(group, byTopic(ids)), response, canSplit: true };
}

function deletionGuard(group: Group, { topics }: DecisionContext): (topicId: TopicId) => void {
  if (group.classic !== undefined && group.classic.protocolType !== consumerProtocolType) requireNoMembers(group);
  const isInUse = subscriptionTest(group, topics);
  return (topicId) => {
    if (!isInUse(topicId)) return;
    const message = `group ${JSON.stringify(group.groupId)} subscribes to ${topics.get(topicId)?.name ?? topicId}`;
    throw new ClusterError("GROUP_SUBSCRIBED_TO_TOPIC", message);
  };
}

/**
 * Builds the test for whether a group subscribes to a topic. A classic group counts as subscribed to every topic
 * while its subscriptions are changing or unreadable.
 */
export function subscriptionTest({ classic, topics }: Group, catalog: TopicCatalog): (topicId: TopicId) => boolean {
  if (classic === undefined) return (topicId) => isSubscribed(topics.get(topicId));
  const names = new Set(
    classic.members.flatMap(({ subscription }) => decodeSubscription(classic.protocolType, subscription)),
  );
  return (topicId) => classic.isRebalancing || names.has(undefined) || names.has(catalog.get(topicId)?.name);
}

function offsetDeletions(group: Group, topics: readonly TopicPartitions[]): GroupRecord[] {
  const keys = new Set(flatten(topics).map(partitionKey));
  const ids = new Set(topics.map((topic) => topic.topicId));
  const pending = pendingTombstones(group, ({ value, partition }) =>
    keys.has(partitionKey({ topicId: value.topicId, partition })),
  );
  return [
    ...pending,
    ...offsetTombstones(group, ({ id }) => keys.has(partitionKey(id))),
    ...forgetTopics(group, (topicId) => ids.has(topicId)),
  ];
}

/**
 * Returns the tombstones that delete a group and its offsets.
 * @throws {ClusterError} NON_EMPTY_GROUP
 */
export function deleteGroup(group: Group): GroupRecord[] {
  requireNoMembers(group);
  const { groupId } = group;
  return [
    ...pendingTombstones(group, () => true),
    ...offsetTombstones(group, () => true),
    { kind: "topics", groupId, value: undefined },
    { kind: "group", groupId, value: undefined },
    ...classicTombstone(group),
  ];
}

export function classicTombstone({ groupId, classic }: Group): GroupRecord[] {
  return classic === undefined ? [] : [{ kind: "classic", groupId, value: undefined }];
}

/**
 * Drops expired offsets and those of deleted topics, then the group itself once it is unused.
 * Before `dueMs`, more can expire only if the group or a topic changes.
 */
export function expireOffsets(
  group: Group,
  context: DecisionContext,
): { readonly records: GroupRecord[]; readonly dueMs: number } {
  const { nowMs, offsetsRetentionMs, topics } = context;
  let dueMs = Number.POSITIVE_INFINITY;
  // If the transaction aborts, the group resumes from its committed offsets.
  if (group.pending.size > 0) return { records: [], dueMs };
  const isOld = (timeMs: number | undefined) => {
    if (timeMs === undefined || nowMs - timeMs >= offsetsRetentionMs) return true;
    dueMs = Math.min(dueMs, timeMs + offsetsRetentionMs);
    return false;
  };
  const mayExpire = !isKept(group, context) && !isIndispensable(group, topics);
  const isInUse = subscriptionTest(group, topics);
  const isAbandoned = (topicId: TopicId) => mayExpire && !isInUse(topicId) && isOld(unsubscribedAtMs(group, topicId));
  const expired = offsetTombstones(
    group,
    ({ id, commitTimeMs }) => topics.get(id.topicId) === undefined || (isAbandoned(id.topicId) && isOld(commitTimeMs)),
  );
  // A redrive's group is nothing but its offsets, which go with the dead-letter topic.
  const mayGo = !isKept(group, context) || group.groupId.endsWith(redriveProgressSuffix);
  // A copy of a group has topics, but no rebalances.
  const isUnused =
    isEmpty(group) &&
    mayGo &&
    expired.length === group.offsets.size &&
    isOld(group.metadata?.rebalances.at(-1)?.timeMs) &&
    [...group.topics.values()].every((topic) => isOld(topic.unsubscribedAtMs));
  const records = isUnused ? deleteGroup(group) : [...expired, ...forgetTopics(group, isAbandoned)];
  return { records, dueMs };
}

/** Whether a group outlasts any pause, with its offsets and its subscription history. */
export function isKept(group: Group, { keepsSdkGroups }: Pick<DecisionContext, "keepsSdkGroups">): boolean {
  return keepsSdkGroups && isSdkGroup(group);
}

/**
 * Whether a group's offsets stay under any setting and at any limit. Two kinds of group keep them. One records
 * which dead letters were sent back (redriven), and losing that would run finished jobs again. The other is a
 * stream pipeline with a changelog, whose state is right only at those offsets.
 */
export function isIndispensable({ groupId }: Group, topics: DecisionContext["topics"]): boolean {
  const changelog = topics.changelogOf(groupId);
  return (
    groupId.endsWith(redriveProgressSuffix) || (changelog !== undefined && pipelineTopicOf(changelog) !== undefined)
  );
}

/** When the group last subscribed to a topic that it no longer uses, if that is known. */
export function unsubscribedAtMs(group: Group, topicId: TopicId): number | undefined {
  return (isEmpty(group) ? group.classic?.changedAtMs : undefined) ?? group.topics.get(topicId)?.unsubscribedAtMs;
}

function isEmpty(group: Group): boolean {
  return group.members.size === 0 && !hasClassicMembers(group);
}

function offsetTombstones({ groupId, offsets }: Group, matches: (offset: CommittedOffset) => boolean): GroupRecord[] {
  return offsets
    .values()
    .filter(matches)
    .map(({ topicName, id }) => ({ kind: "offset", groupId, topicName, partition: id.partition, value: undefined }));
}

/**
 * Returns the records that remove topics from a group's subscription history. A later subscription to one then
 * counts as the first.
 */
function forgetTopics({ groupId, topics, metadata }: Group, matches: (topicId: TopicId) => boolean): GroupRecord[] {
  const kept = [...topics.values()].filter((topic) => !matches(topic.topicId));
  if (kept.length === topics.size) return [];
  const record: GroupRecord = { kind: "topics", groupId, value: kept };
  if (metadata?.lastPattern === undefined) return [record];
  // The pattern would make a forgotten topic look newly created.
  return [{ kind: "group", groupId, value: { ...metadata, lastPattern: undefined } }, record];
}
