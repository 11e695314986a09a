// Applies topic config to local partitions.

import type { TopicImage } from "@varve/metadata";
import type { Partition } from "@varve/partition";

/**
 * Applies a topic's config to its local partitions. Call before applying the same image's ISRs, which the
 * controller chose under the new config.
 */
export function applyTopicConfig(partitions: Iterable<Partition>, topic: TopicImage): void {
  for (const partition of partitions) {
    // End a stale leadership first, or a relaxed config could commit records that later leaders
    // lack.
    if (isStaleLeader(partition, topic)) partition.becomeIdle();
    partition.applyConfig(topic.config);
  }
}

function isStaleLeader({ id, role, leaderEpoch }: Partition, { partitions }: TopicImage): boolean {
  return role !== "follower" && partitions.get(id.partition)?.leaderEpoch !== leaderEpoch;
}
