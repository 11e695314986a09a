// Counts partitions by leader.

import type { MetadataImage, MetadataRecord } from "@varve/metadata";
import { getOrInsert, type NodeId } from "@varve/model";

/** The number of partitions by leader, cached per version of the topic map. */
const counted = new WeakMap<MetadataImage["topics"], ReadonlyMap<NodeId | undefined, number>>();

/**
 * Counts the partitions that a broker leads.
 * @param leader undefined counts the leaderless partitions.
 */
export function leaderCount({ topics }: MetadataImage, leader: NodeId | undefined): number {
  const counts = getOrInsert(counted, topics, () => count(topics));
  return counts.get(leader) ?? 0;
}

/**
 * Counts the partitions that a broker will lead once `records` are applied. They may change each partition at most
 * once.
 */
export function leaderCountAfter(image: MetadataImage, records: readonly MetadataRecord[], leader: NodeId): number {
  let led = leaderCount(image, leader);
  for (const record of records) {
    if (record.kind !== "partition-change") continue;
    if (record.leader === leader) led += 1;
    if (image.topics.get(record.topicId)!.partitions.get(record.partition)!.leader === leader) led -= 1;
  }
  return led;
}

function count(topics: MetadataImage["topics"]): ReadonlyMap<NodeId | undefined, number> {
  const counts = new Map<NodeId | undefined, number>();
  for (const { partitions } of topics.values()) {
    for (const { leader } of partitions.values()) counts.set(leader, (counts.get(leader) ?? 0) + 1);
  }
  return counts;
}
