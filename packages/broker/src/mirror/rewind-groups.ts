// Takes groups back to where a returning cluster has truncated a log. The source's records are about to get the
// discarded offsets, and a client that checks no leader epochs would skip them.

import type { GroupRewind } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { loadedShard } from "../coordinators/loaded-shard.ts";
import type { GroupCoordinator } from "../groups/group-coordinator.ts";

/**
 * Moves consumer groups' committed offsets back after a mirror has truncated a partition, so that none
 * is past the log's end. The mirror fills the freed offsets with the source cluster's records, which
 * the groups would otherwise skip.
 * @returns the ids of the groups that record which of the partition's dead letters were sent back to their queue.
 */
export async function rewindGroups(
  { clock, metadata }: BrokerContext,
  groups: GroupCoordinator,
  { id: { topicId, partition }, leaderEpoch, endOffset, shards, sourceRedrives }: GroupRewind,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const redriveGroups: string[] = [];
  for (const number of shards) {
    const shard = await loadedShard(clock, groups, number, signal);
    const topic = metadata.image.topics.get(topicId);
    // A promotion raises the epoch, so a late request cannot rewind a group that is in service.
    if (!topic?.config["mirror.name"] || topic.partitions.get(partition)?.leaderEpoch !== leaderEpoch)
      throw new ClusterError("FENCED_LEADER_EPOCH", "the groups' coordinator knows another leader epoch of the copy");
    const place = { topicName: topic.name, partition };
    for (const outcome of await shard.rewindOffsets(place, endOffset, sourceRedrives))
      if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
    redriveGroups.push(...shard.redriveGroupsIn(place));
  }
  return redriveGroups;
}
