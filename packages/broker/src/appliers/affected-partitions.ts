// Finds the local partitions whose role a metadata delta may change.

import type { MetadataDelta, MetadataImage, PartitionImage } from "@varve/metadata";
import type { NodeId, PartitionId } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { Partitions } from "../partitions.ts";

export function stateOf(image: MetadataImage, id: PartitionId): PartitionImage | undefined {
  return image.topics.get(id.topicId)?.partitions.get(id.partition);
}

/**
 * Partitions whose replicas, ISR or leader changed, or whose leader has a new incarnation or
 * address.
 */
export function affectedPartitions(delta: MetadataDelta, partitions: Partitions): ReadonlySet<Partition> {
  const found = new Set<Partition>();
  for (const { after, partitions: changes } of delta.topicsChanged) {
    for (const { key } of changes) {
      const partition = partitions.get({ topicId: after.topicId, partition: key });
      if (partition !== undefined) found.add(partition);
    }
  }
  const moved = movedBrokers(delta);
  if (moved.size === 0) return found;
  for (const partition of partitions.all()) {
    const leader = stateOf(delta.after, partition.id)?.leader;
    if (leader !== undefined && moved.has(leader)) found.add(partition);
  }
  return found;
}

function movedBrokers({ brokers }: MetadataDelta): ReadonlySet<NodeId> {
  const moved = new Set<NodeId>();
  for (const change of brokers) {
    if (change.kind === "removed") continue;
    const isSame =
      change.kind === "changed" &&
      change.before.incarnation === change.after.incarnation &&
      change.before.clusterAddress === change.after.clusterAddress;
    if (!isSame) moved.add(change.key);
  }
  return moved;
}
