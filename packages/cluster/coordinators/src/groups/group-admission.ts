// Makes a place for a new group. A full shard evicts only a group that has nothing to lose.

import type { ReplicatedState } from "../shard/index.ts";
import type { DecisionContext } from "./decide/context.ts";
import { deleteGroup } from "./decide/delete.ts";
import { requireMemoryForGroup } from "./decide/growth.ts";
import { groupsPerShardMax } from "./limits.ts";
import type { GroupRecord } from "./records/record.ts";
import { type Group, type Groups, hasClassicMembers } from "./state.ts";
import type { TopicCatalog } from "./topic-catalog.ts";

/**
 * Prepares for a join that may create a group: checks the node's memory budget, and evicts an unused group if the
 * limit on groups is reached.
 * @throws {ClusterError} if the group is new and the node has no memory for it.
 */
export function admitGroup(
  store: ReplicatedState<Groups, GroupRecord>,
  groupId: string,
  { memory, topics }: Pick<DecisionContext, "memory" | "topics">,
  user?: string,
): void {
  if (!store.state.has(groupId)) requireMemoryForGroup(memory, groupId, user);
  evictIfFull(store, groupId, topics);
}

/**
 * Deletes one group without members or offsets, if this partition of the offsets topic has reached its limit on
 * groups. Call it before a request that may create `groupId`.
 * @throws {ClusterError} if the eviction cannot be written.
 */
export function evictIfFull(store: ReplicatedState<Groups, GroupRecord>, groupId: string, topics: TopicCatalog): void {
  if (store.state.size < groupsPerShardMax || store.state.has(groupId)) return;
  for (const group of store.state.values()) if (isEvictable(group, topics)) return store.accept(deleteGroup(group));
}

function isEvictable(group: Group, catalog: TopicCatalog): boolean {
  if (group.offsets.size + group.pending.size + group.members.size > 0 || hasClassicMembers(group)) return false;
  // Even without offsets, a group reads partitions that were added after it subscribed from their start.
  if (group.metadata?.lastPattern !== undefined) return false;
  return [...group.topics.values()].every(({ topicId, topicName, firstAddedPartition }) => {
    const topic = catalog.named(topicName);
    return topic === undefined || (topic.topicId === topicId && topic.partitions.size <= firstAddedPartition);
  });
}
