// Read-only views of groups, in the types of the API.

import {
  type AssignedTopic,
  type CommittedOffset,
  type FetchedOffset,
  type GroupDescription,
  type GroupPage,
  type GroupState,
  type GroupSummary,
  staticLeaveEpoch,
  type TopicPartitions,
} from "@varve/api";
import { type PartitionId, partitionKey } from "@varve/model";
import { TopList } from "@varve/runtime";
import { byTopic, flatten, isSameSet } from "./assignment.ts";
import { assignorOf, epochOf } from "./decide/rebalance.ts";
import { groupsPerPageMax } from "./limits.ts";
import { type Group, type Groups, offsetKey } from "./state.ts";
import type { TopicCatalog } from "./topic-catalog.ts";

export function assignedTopics(group: Group, partitions: readonly PartitionId[]): AssignedTopic[] {
  return byTopic(partitions).map((assigned) => {
    const topic = group.topics.get(assigned.topicId);
    return { ...assigned, topicName: topic?.topicName ?? "", firstAddedPartition: topic?.firstAddedPartition ?? 0 };
  });
}

/**
 * Returns a group's committed offsets. A negative offset, with which a Kafka client resets a position, counts as
 * none.
 */
export function offsetsOf(
  group: Group | undefined,
  catalog: TopicCatalog,
  topics?: readonly TopicPartitions[],
): CommittedOffset[] {
  const wanted = topics && new Set(flatten(topics).map(partitionKey));
  return storedOffsets(group, catalog).filter(
    ({ id, offset }) => offset >= 0 && (wanted?.has(partitionKey(id)) ?? true),
  );
}

export function namedOffsetsOf(group: Group | undefined, catalog: TopicCatalog): FetchedOffset[] {
  const fetched = new Map<string, FetchedOffset>();
  for (const { topicName, id, offset, leaderEpoch, metadata } of storedOffsets(group, catalog)) {
    fetched.set(offsetKey(topicName, id.partition), {
      topicName,
      partition: id.partition,
      offset,
      leaderEpoch,
      metadata,
    });
  }
  for (const { topicName, partition, value } of group?.pending.values() ?? []) {
    if (catalog.get(value.topicId) === undefined) continue;
    const key = offsetKey(topicName, partition);
    fetched.set(key, {
      topicName,
      partition,
      offset: -1,
      leaderEpoch: undefined,
      metadata: "",
      ...fetched.get(key),
      isPending: true,
    });
  }
  return [...fetched.values()];
}

/** Whether a transaction may still change an offset in `topics`. */
export function hasPendingOffsets(group: Group | undefined, topics: readonly TopicPartitions[] | undefined): boolean {
  if (group === undefined || group.pending.size === 0 || topics === undefined) return false;
  const wanted = new Set(flatten(topics).map(partitionKey));
  return [...group.pending.values()].some(({ value, partition }) =>
    wanted.has(partitionKey({ topicId: value.topicId, partition })),
  );
}

/** A group's stored offsets, without those of deleted topics, which stay in the state until the next expiry pass. */
function storedOffsets(group: Group | undefined, catalog: TopicCatalog): CommittedOffset[] {
  const offsets = (group?.offsets.values() ?? []).filter(({ id }) => catalog.get(id.topicId) !== undefined);
  if (!group?.repairs.size) return offsets;
  return offsets.map((one) => ({ ...one, repair: group.repairs.get(offsetKey(one.topicName, one.id.partition)) }));
}

export function listGroups(groups: Groups, after: string, summarize: (group: Group) => GroupSummary): GroupPage {
  const first = new TopList<string>(groupsPerPageMax + 1, (one, other) => (one < other ? -1 : 1));
  for (const groupId of groups.keys()) if (groupId > after) first.add(groupId);
  const ids = first.sorted();
  const page = ids.slice(0, groupsPerPageMax).map((groupId) => summarize(groups.get(groupId)!));
  return { groups: page, more: ids.length > page.length };
}

export function describeGroup(group: Group): GroupDescription {
  const members = [...group.members.keys()].sort().map((memberId) => {
    const { epoch, assigned, revoking } = group.current.get(memberId)!;
    return {
      memberId,
      memberEpoch: epoch,
      settings: group.members.get(memberId)!,
      assigned: assignedTopics(group, assigned),
      revoking: assignedTopics(group, revoking),
      target: assignedTopics(group, group.targets.get(memberId)!),
    };
  });
  return {
    groupId: group.groupId,
    state: stateOf(group),
    groupEpoch: epochOf(group),
    assignor: assignorOf(group.members.values()),
    members,
    rebalances: group.metadata?.rebalances ?? [],
  };
}

/** Returns the group's dead-letter topic as a field to spread into its summary or description; empty if it has none. */
export function deadLetterFieldOf({ metadata }: Group): Pick<GroupSummary, "deadLetterTopic"> {
  return metadata?.deadLetterTopic === undefined ? {} : { deadLetterTopic: metadata.deadLetterTopic };
}

export function stateOf({ current, targets }: Group): GroupState {
  for (const [memberId, { epoch, assigned, revoking }] of current) {
    if (epoch !== staticLeaveEpoch && (revoking.length > 0 || !isSameSet(assigned, targets.get(memberId)!)))
      return "reconciling";
  }
  return current.size === 0 ? "empty" : "stable";
}
