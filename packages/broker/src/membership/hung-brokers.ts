// Decides which hung brokers a Kafka listener stops listing before they are fenced.
//
// An idempotent librdkafka producer sends nothing to a partition's new leader while requests to the old one are
// pending. It gives those up as soon as the old leader is missing from the list of brokers.

import type { MetadataImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";

const leadersByTopics = new WeakMap<MetadataImage["topics"], ReadonlySet<NodeId | undefined>>();

/** Whether this node finds the broker silent, and no client needs it since it leads no partition. */
export function isHungAndDeposed({ topics }: MetadataImage, silentBrokers: readonly NodeId[], id: NodeId): boolean {
  if (!silentBrokers.includes(id)) return false;
  let leaders = leadersByTopics.get(topics);
  if (leaders === undefined) {
    const partitions = [...topics.values()].flatMap((topic) => [...topic.partitions.values()]);
    leaders = new Set(partitions.map(({ leader }) => leader));
    leadersByTopics.set(topics, leaders);
  }
  return !leaders.has(id);
}
