// Read-only views of groups, in the types of the API.

import {
  type AssignedTopic,
  type CommittedOffset,
  type GroupDescription,
  type GroupPage,
  type GroupState,
  staticLeaveEpoch,
  type TopicPartitions,
} from "@varve/api";
import { type PartitionId, partitionKey } from "@varve/model";
import { byTopic, flatten, isSameSet } from "./assignment.ts";
import { assignorOf, epochOf } from "./decide/rebalance.ts";
import { groupsPerPageMax } from "./limits.ts";
import type { Group, Groups } from "./state.ts";
import type { TopicCatalog } from "./topic-catalog.ts";

export function assignedTopics(group: Group, partitions: readonly PartitionId[]): AssignedTopic[] {
  return byTopic(partitions).map((assigned) => {
    const topic = group.topics.get(assigned.topicId);
    return { ...assigned, topicName: topic?.topicName ?? "", firstAddedPartition: topic?.firstAddedPartition ?? 0 };
  });
}

/** Hides the offsets of deleted topics, which stay in the state until the next expiry pass. */
export function offsetsOf(group: Group | undefined, catalog: TopicCatalog, topics?: readonly TopicPartitions[]): CommittedOffset[] {
  const wanted = topics && new Set(flatten(topics).map(partitionKey));
  const offsets = [...(group?.offsets.values() ?? [])];
  return offsets.filter(({ id }) => (wanted?.has(partitionKey(id)) ?? true) && catalog.get(id.topicId) !== undefined);
}

export function listGroups(groups: Groups, after: string): GroupPage {
  const ids = [...groups.keys()].filter((groupId) => groupId > after).sort();
  const page = ids.slice(0, groupsPerPageMax).map((groupId) => {
    const group = groups.get(groupId)!;
    return { groupId, state: stateOf(group), memberCount: group.members.size };
  });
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

function stateOf({ current, targets }: Group): GroupState {
  for (const [memberId, { epoch, assigned, revoking }] of current) {
    if (epoch !== staticLeaveEpoch && (revoking.length > 0 || !isSameSet(assigned, targets.get(memberId)!))) return "reconciling";
  }
  return current.size === 0 ? "empty" : "stable";
}
