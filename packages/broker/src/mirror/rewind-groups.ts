// Moves consumer groups back from the records that a former primary cluster discards when it becomes a mirror.

import type { GroupRewind, OpenTransaction } from "@varve/api";
import { stateTopicOf } from "@varve/metadata";
import { ClusterError, coordinatorPartitionOf, partitionKey, transactionTopicName } from "@varve/model";
import type { Logger } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { loadedShard } from "../coordinators/loaded-shard.ts";
import type { GroupCoordinator } from "../groups/group-coordinator.ts";
import { boundsAtLeaders } from "../queues/jobs/ask-leaders.ts";
import type { TransactionPeers } from "../transactions/transaction-peers.ts";

/**
 * Moves consumer groups' committed offsets back when a mirror truncates a partition. A group that has read
 * the discarded offsets would skip the source's records there, and one that has written them would never
 * write its output again.
 * @returns the ids of the groups that record which of the partition's dead letters were sent back to their queue.
 */
export async function rewindGroups(
  context: BrokerContext,
  groups: GroupCoordinator,
  logger: Logger,
  rewind: GroupRewind,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { clock, metadata } = context;
  const { id, leaderEpoch, shards } = rewind;
  const { topicId, partition } = id;
  const redriveGroups: string[] = [];
  const rewindShard = async (number: number) => {
    const shard = (await loadedShard(clock, groups, number, signal)).mirror;
    const inputs = await shard.inputsToRewind(rewind);
    const ids = new Map(inputs.map((input) => [partitionKey(input.id), input.id]));
    const bounds = await boundsAtLeaders(context, [...ids.values()], signal);
    const inputBounds = new Map(bounds.map((one) => [partitionKey(one.id), one]));
    const offlineInputs = inputs.filter((input) => !inputBounds.has(partitionKey(input.id)));
    const skippedGroups = new Set(offlineInputs.map(({ groupId }) => groupId));
    const bounded = { ...rewind, inputBounds, skippedGroups };
    const groupIds = await shard.groupsToRewind(bounded);
    const topic = metadata.image.topics.get(topicId);
    // A promotion raises the epoch, so a late request cannot rewind a group that is in service.
    if (!topic?.config["mirror.name"] || topic.partitions.get(partition)?.leaderEpoch !== leaderEpoch)
      throw new ClusterError("FENCED_LEADER_EPOCH", "the groups' coordinator knows another leader epoch of the copy");
    const place = { topicName: topic.name, partition };
    const report = (group: string) =>
      logger.warn("moving a group back, since a mirror discards records that it read or wrote", {
        group,
        topic: topic.name,
      });
    for (const outcome of await shard.rewindOffsets(groupIds, bounded, report))
      if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
    redriveGroups.push(...shard.redriveGroupsIn(place));
    const [offline] = offlineInputs;
    if (offline === undefined) return;
    const input = `${offline.topicName}-${offline.id.partition}`;
    const problem = `group ${offline.groupId} must go back, but its input ${input} has no reachable leader`;
    throw new ClusterError("LEADER_NOT_AVAILABLE", `${problem}; start a broker that holds it, or delete the group`);
  };
  // The caller may give up, so one shard's failure must not keep the others from going back.
  for (const result of await Promise.allSettled(shards.map(rewindShard)))
    if (result.status === "rejected") throw result.reason;
  return redriveGroups;
}

/**
 * Aborts those of the given transactions that have no commit or abort decision yet, so that none can commit
 * offsets later. Implements `MirrorHost.endTransactions`.
 */
export async function endTransactions(
  { metadata }: BrokerContext,
  peers: TransactionPeers,
  transactions: readonly OpenTransaction[],
): Promise<void> {
  const shards = stateTopicOf(metadata.image, transactionTopicName)?.partitions;
  const byShard = Map.groupBy(transactions, ({ producerId }) => coordinatorPartitionOf(producerId));
  const calls = Array.from(byShard, async ([shard, some]) => {
    // Such a producer got its id from another cluster.
    if (!shards?.has(shard)) return [];
    const aborts = some.map((open) => ({ ...open, aborts: true }));
    return peers.call(shards.get(shard)!.leader, aborts, (api, items, within) => api.checkTransactions(items, within));
  });
  for (const outcome of (await Promise.all(calls)).flat()) {
    if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
    if (outcome.value)
      throw new ClusterError("CONCURRENT_TRANSACTIONS", "the mirror waits for a transaction's markers");
  }
}
