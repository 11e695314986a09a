// Gives a mirrored or restored topic the growth points of its source.

import type { TopicGrowths } from "@varve/api";
import { type MetadataImage, type MetadataRecord, recordProblem } from "@varve/metadata";
import { areSameGrowths, ClusterError, featureLevels } from "@varve/model";
import { findTopic } from "./find-topic.ts";

/**
 * Returns the record that replaces a topic's growths. There is none if they are the same, or below feature level 9.
 * @throws {ClusterError} INVALID_REQUEST if the topic cannot have had these growths.
 */
export function copyGrowths(image: MetadataImage, { topicId, growths }: TopicGrowths): MetadataRecord[] {
  const topic = findTopic(image, { topicId });
  if (image.featureLevel < featureLevels.growthPoints || areSameGrowths(topic.growths, growths)) return [];
  const record: MetadataRecord = { kind: "growth", topicId, growths };
  const formerCount = growths.at(-1)?.points.length ?? 0;
  const problem =
    formerCount < topic.partitions.size ? recordProblem(record) : `it has not grown beyond ${formerCount} partitions`;
  if (problem === undefined) return [record];
  throw new ClusterError("INVALID_REQUEST", `the growth points of ${topic.name} are invalid: ${problem}`);
}
