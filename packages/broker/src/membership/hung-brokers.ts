// Decides which hung brokers a Kafka listener stops listing before they are fenced.
//
// An idempotent librdkafka producer sends nothing to a partition's new leader while requests to the old one are
// pending. It gives those up as soon as the old leader is missing from the list of brokers.

import type { MetadataImage } from "@varve/metadata";
import { isBlockingCause, type NodeId } from "@varve/model";

const leadersByTopics = new WeakMap<MetadataImage["topics"], ReadonlySet<NodeId | undefined>>();

/**
 * Whether a broker seems to hang and leads no partition, so that no client needs it. It seems to hang if it has
 * stopped responding to its peers, or was demoted because writes stalled on it.
 */
export function isHungAndDeposed(
  { topics, brokers }: MetadataImage,
  silentBrokers: readonly NodeId[],
  id: NodeId,
): boolean {
  const cause = brokers.get(id)?.demotion?.cause;
  if (!silentBrokers.includes(id) && (cause === undefined || !isBlockingCause(cause))) return false;
  let leaders = leadersByTopics.get(topics);
  if (leaders === undefined) {
    const partitions = [...topics.values()].flatMap((topic) => [...topic.partitions.values()]);
    leaders = new Set(partitions.map(({ leader }) => leader));
    leadersByTopics.set(topics, leaders);
  }
  return !leaders.has(id);
}
