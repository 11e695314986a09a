// Records that a broker deleted its logs of removed topics. A topic is forgotten after the last
// confirmation.

import type { MetadataImage, MetadataRecord } from "@varve/metadata";
import type { NodeId, TopicId } from "@varve/model";
import type { Decision } from "./decision.ts";

/**
 * Records that a broker has deleted its logs of removed topics. Idempotent: it ignores topics for which the broker
 * has no pending deletion.
 */
export function confirmRemoval(image: MetadataImage, brokerId: NodeId, topicIds: readonly TopicId[]): Decision<void> {
  const records: MetadataRecord[] = [];
  for (const topicId of new Set(topicIds)) {
    const holders = image.removedTopics.get(topicId);
    if (holders?.includes(brokerId) !== true) continue;
    records.push({ kind: "removed-topic", topicId, holders: holders.filter((holder) => holder !== brokerId) });
  }
  return { records, response: undefined };
}
