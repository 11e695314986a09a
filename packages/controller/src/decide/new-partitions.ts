// Validates and creates partitions. They start with all unfenced replicas in the ISR.

import type { MetadataImage, PartitionRecord, TopicImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";
import { ClusterError, countNodes, epochMargin } from "@varve/model";
import { partitionsMax, replicasMax, requestPartitionsMax, requestReplicasMax, topicPartitionsMax } from "../limits.ts";
import { changedPartition, rulesFor } from "./partition-change.ts";
import { withMoreReplicas } from "./placement.ts";

/**
 * Returns the records that create partitions. If all replicas of one are fenced, the first to return leads.
 * @param from the first new partition number.
 * @param placed the replicas of each partition.
 * @param replicationFactor if it exceeds those, each partition starts with a reassignment that adds the rest, on
 * fenced brokers. Added replicas do not count toward min ISR, so writes need not wait for them.
 */
export function newPartitions(
  image: MetadataImage,
  topic: TopicImage,
  from: number,
  placed: readonly (readonly NodeId[])[],
  replicationFactor: number,
): readonly PartitionRecord[] {
  const rules = rulesFor(image, topic);
  const leaderEpoch = firstEpochOf(topic) - 1;
  const initial = { eligibleReplicas: [], targetReplicas: [], leader: undefined, leaderEpoch, partitionEpoch: -1 };
  const full = placed[0]!.length < replicationFactor ? withMoreReplicas(image, placed, replicationFactor) : placed;
  return full.map((replicas, at) => {
    const addingReplicas = replicas.slice(placed[at]!.length);
    const move = addingReplicas.length > 0 && { addingReplicas, targetReplicas: replicas };
    // The log is empty, so every replica starts in sync.
    const before = { ...initial, ...move, replicas, inSyncReplicas: placed[at]! };
    const state = changedPartition(before, { isNewEpoch: true }, rules)!;
    return { kind: "partition", topicId: topic.topicId, partition: from + at, ...state };
  });
}

/**
 * The leader epoch at which a topic's new partition starts. In a topic that was promoted from a mirror or restored
 * from a backup, lower epochs mark the source cluster's batches. The source may have had this partition too, so it
 * starts as high as the others. A restored topic is recognized only by its high epochs.
 */
function firstEpochOf({ config, partitions }: TopicImage): number {
  const siblingEpoch = config["mirror.name"] === "" ? (partitions.get(0)?.leaderEpoch ?? 0) : 0;
  return Math.max(config["mirror.promoted.epoch"], siblingEpoch >= epochMargin ? siblingEpoch : 0);
}

/**
 * Checks that the cluster can place this many replicas.
 * @throws {ClusterError} INVALID_REPLICATION_FACTOR if too few nodes have a broker, or all are fenced.
 */
export function checkReplicationFactor(
  { brokers }: MetadataImage,
  topicName: string,
  replicationFactor: number,
  upCount: number,
): void {
  const nodeCount = countNodes(brokers.keys());
  if (Number.isInteger(replicationFactor) && replicationFactor >= 1 && replicationFactor <= nodeCount && upCount > 0)
    return;
  const registered =
    nodeCount === brokers.size
      ? `${nodeCount} brokers are registered`
      : `a node holds one replica of a partition, and the ${brokers.size} brokers run on ${nodeCount} ${nodeCount === 1 ? "node" : "nodes"}`;
  const what = `${topicName}: cannot place ${replicationFactor} replicas: ${registered}, ${upCount} of them up`;
  throw new ClusterError("INVALID_REPLICATION_FACTOR", what);
}

/**
 * Checks that a topic may have `partitionCount` partitions.
 * @throws {ClusterError} INVALID_PARTITIONS
 */
export function checkPartitionCount(topicName: string, partitionCount: number): void {
  if (Number.isInteger(partitionCount) && partitionCount >= 1 && partitionCount <= topicPartitionsMax) return;
  throw new ClusterError(
    "INVALID_PARTITIONS",
    `${topicName}: a topic has 1 to ${topicPartitionsMax} partitions, not ${partitionCount}`,
  );
}

export type PartitionCounts = Pick<MetadataImage, "partitionCount" | "replicaCount">;

/**
 * Checks new partitions and replicas against the limits of a request and of the cluster.
 * @param inRequest counts created earlier in this request, not yet in `image`.
 * @throws {ClusterError} POLICY_VIOLATION if `added` exceeds a limit.
 */
export function checkPartitionLimits(
  image: MetadataImage,
  topicName: string,
  inRequest: PartitionCounts,
  added: PartitionCounts,
): void {
  const check = (count: number, countMax: number, what: string): void => {
    if (count > countMax) throw new ClusterError("POLICY_VIOLATION", `${topicName}: ${what}, the limit is ${countMax}`);
  };
  const partitionCount = inRequest.partitionCount + added.partitionCount;
  const replicaCount = inRequest.replicaCount + added.replicaCount;
  check(partitionCount, requestPartitionsMax, `${partitionCount} new partitions in one request`);
  check(replicaCount, requestReplicasMax, `${replicaCount} new replicas in one request`);
  const total = { partitions: image.partitionCount + partitionCount, replicas: image.replicaCount + replicaCount };
  check(total.partitions, partitionsMax, `the cluster would have ${total.partitions} partitions`);
  check(total.replicas, replicasMax, `the cluster would have ${total.replicas} replicas`);
}
