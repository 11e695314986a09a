// Keeps records that were placed by key from landing past a growth point in their former partition
// (docs/decisions/0074-growth-points.md).

import type { ProduceEntry } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { type Failure, featureLevels } from "@varve/model";
import type { Partition } from "@varve/partition";

/**
 * Returns the error if a topic's growth forbids appending a batch. Call it just before the append. A duplicate, or a
 * batch that the producer's state rejects, is left to the log. So "topic-grown" proves that the batch is not stored.
 */
export function growthFailure(image: MetadataImage, { log }: Partition, entry: ProduceEntry): Failure | undefined {
  const { id, batch, placedUnder } = entry;
  if (placedUnder === undefined) return undefined;
  const topic = image.topics.get(id.topicId);
  if (topic === undefined) return undefined;
  const hasGrown = topic.partitions.size > placedUnder;
  if (!hasGrown && topic.growingTo === undefined) return undefined;
  if (image.featureLevel < featureLevels.growthPoints || !log.isNewBatch(batch)) return undefined;
  if (hasGrown) {
    const message = `the records were placed under ${placedUnder} partitions, but ${topic.name} has ${topic.partitions.size}`;
    return { code: "FENCED_LEADER_EPOCH", message, details: { reason: "topic-grown" } };
  }
  const message = `${topic.name} is growing to ${topic.growingTo} partitions`;
  return { code: "THROTTLING_QUOTA_EXCEEDED", message, details: { reason: "topic-growing" } };
}
