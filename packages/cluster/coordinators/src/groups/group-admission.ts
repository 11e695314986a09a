// Makes a place for a new group. A full shard evicts only groups that have nothing to lose, or are abandoned.

import { deleteGroup } from "./decide/delete.ts";
import { requireMemoryForGroup } from "./decide/growth.ts";
import { groupsPerShardMax } from "./limits.ts";
import type { ShardContext } from "./shard-context.ts";
import { type Group, hasClassicMembers } from "./state.ts";
import type { TopicCatalog } from "./topic-catalog.ts";

/** The most abandoned groups that one request deletes to free memory. */
const evictionsMax = 1_000;

/**
 * Prepares for a join that may create a group: makes a place for it, and checks the node's memory budget.
 * @throws {ClusterError} if the group is new and the node has no memory for it.
 */
export function admitGroup(shard: ShardContext, groupId: string): void {
  evictIfFull(shard, groupId);
  if (!shard.store.state.has(groupId)) requireMemoryForGroup(shard.memory, groupId);
}

/**
 * Deletes abandoned groups while the node has no memory for a new one. If this partition of the offsets topic has
 * reached its limit on groups, deletes one without members or offsets, or else an abandoned one. Call it before a
 * request that may create `groupId`.
 * @throws {ClusterError} if the eviction cannot be written.
 */
export function evictIfFull({ store, abandoned, memory, topics }: ShardContext, groupId: string): void {
  if (store.state.has(groupId)) return;
  for (let count = 0; count < evictionsMax && memory.wouldReject("new"); count++) if (!abandoned.evictOne()) break;
  if (store.state.size < groupsPerShardMax) return;
  for (const group of store.state.values()) if (isEvictable(group, topics)) return store.accept(deleteGroup(group));
  abandoned.evictOne();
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
