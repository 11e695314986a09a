// An image as the records that rebuild it. Equal images give equal records in one order, whatever way led to them.

import { featureLevels } from "@varve/model";
import type { MetadataImage } from "./image.ts";
import type { MetadataRecord } from "./record.ts";

/** Records that turn the empty image into `image`; drawn one by one, so that a long snapshot can be taken in steps. */
export function* snapshotRecords(image: MetadataImage): Generator<MetadataRecord> {
  if (image.clusterId !== undefined) yield { kind: "cluster", clusterId: image.clusterId };
  // Before the records that need it, so that an older node stops here.
  if (image.featureLevel > featureLevels.base) yield { kind: "feature-level", level: image.featureLevel, quorumId: image.quorumId };
  if (image.nextProducerId > 0) yield { kind: "producer-ids", nextProducerId: image.nextProducerId };
  if (image.controllers.length > 0) yield { kind: "controllers", controllers: image.controllers };
  const brokers = [...image.brokers.values()].sort((some, other) => some.epoch - other.epoch);
  for (const { id, ...state } of brokers) yield { kind: "broker", brokerId: id, ...state };
  // The epochs of removed brokers stay taken: messages of theirs may still be on their way.
  const { lastBrokerEpoch } = image;
  if (lastBrokerEpoch > (brokers.at(-1)?.epoch ?? 0)) yield { kind: "broker-epochs", lastBrokerEpoch };
  for (const { topicId, name, configTexts, partitions, formerReplicas, relaxedUntilEpoch } of image.topics.values()) {
    yield { kind: "topic", topicId, name, ...(relaxedUntilEpoch === 0 ? {} : { relaxedUntilEpoch }) };
    for (const [key, value] of configTexts) yield { kind: "topic-config", topicId, key, value };
    for (const [partition, state] of partitions) {
      const former = formerReplicas.get(partition);
      if (former === undefined) {
        yield { kind: "partition", topicId, partition, ...state };
        continue;
      }
      // Who was a replica is told by moving the partition once more.
      const { replicas, partitionEpoch } = state;
      const before = { ...state, replicas: [...replicas, ...former], partitionEpoch: partitionEpoch - 1 };
      yield { kind: "partition", topicId, partition, ...before };
      yield { kind: "partition-change", topicId, partition, ...state };
    }
  }
  for (const [topicId, holders] of image.removedTopics) yield { kind: "removed-topic", topicId, holders };
}

/** About how many records `snapshotRecords` gives: configurations, and moves of partitions, are not counted. */
export function snapshotLength(image: MetadataImage): number {
  return 4 + image.brokers.size + image.topics.size + image.partitionCount + image.removedTopics.size;
}
