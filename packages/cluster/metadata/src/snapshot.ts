// Converts an image to the records that rebuild it. Equal images yield identical sequences.

import { featureLevels, quotaEntityOf } from "@varve/model";
import type { MetadataImage } from "./image.ts";
import type { MetadataRecord, SettingResourceType } from "./record.ts";

/** Yields the records that rebuild an image. It does so lazily, so that a large snapshot can be encoded in steps. */
export function* snapshotRecords(image: MetadataImage): Generator<MetadataRecord> {
  if (image.clusterId !== undefined) yield { kind: "cluster", clusterId: image.clusterId };
  // Before the records that need it, so that a node which lacks the level stops here.
  if (image.featureLevel > featureLevels.base)
    yield { kind: "feature-level", level: image.featureLevel, quorumId: image.quorumId };
  if (image.nextProducerId > 0) yield { kind: "producer-ids", nextProducerId: image.nextProducerId };
  if (image.controllers.length > 0) yield { kind: "controllers", controllers: image.controllers };
  const brokers = [...image.brokers.values()].sort((some, other) => some.epoch - other.epoch);
  for (const { id, ...state } of brokers) yield { kind: "broker", brokerId: id, ...state };
  // Epochs of removed brokers must not be reused: their messages may still be in flight.
  const { lastBrokerEpoch } = image;
  if (lastBrokerEpoch > (brokers.at(-1)?.epoch ?? 0)) yield { kind: "broker-epochs", lastBrokerEpoch };
  // Before the topics, or replaying a default would look like a change of their durability.
  for (const resourceType of Object.keys(image.settings) as SettingResourceType[]) {
    for (const [resourceName, texts] of image.settings[resourceType])
      for (const [key, value] of texts) yield { kind: "setting", resourceType, resourceName, key, value };
  }
  for (const topic of image.topics.values()) {
    const { topicId, name, configTexts, partitions, formerReplicas, relaxedUntilEpoch, growths, growingTo } = topic;
    yield { kind: "topic", topicId, name, ...(relaxedUntilEpoch === 0 ? {} : { relaxedUntilEpoch }) };
    for (const [key, value] of configTexts) yield { kind: "topic-config", topicId, key, value };
    for (const [partition, state] of partitions) {
      const former = formerReplicas.get(partition);
      if (former === undefined) {
        yield { kind: "partition", topicId, partition, ...state };
        continue;
      }
      // Former replicas have no record field, so encode them as a reassignment.
      const { replicas, partitionEpoch } = state;
      const before = { ...state, replicas: [...replicas, ...former], partitionEpoch: partitionEpoch - 1 };
      yield { kind: "partition", topicId, partition, ...before };
      yield { kind: "partition-change", topicId, partition, ...state };
    }
    if (growths || growingTo)
      yield { kind: "growth", topicId, growths: growths ?? [], ...(growingTo && { growingTo }) };
  }
  for (const [topicId, holders] of image.removedTopics) yield { kind: "removed-topic", topicId, holders };
  if (image.balancePlan !== undefined) yield { kind: "balance-plan", plan: image.balancePlan };
  for (const [brokerId, retired] of image.retiredBrokers) yield { kind: "retired-broker", brokerId, ...retired };
  for (const user of image.users.values()) yield { kind: "user", user };
  for (const acl of image.acls.values()) yield { kind: "acl", acl };
  for (const [key, values] of image.quotas) yield { kind: "quota", ...quotaEntityOf(key), values };
}

/** Estimates the record count of a snapshot, ignoring configs, settings and former replicas. */
export function snapshotLength(image: MetadataImage): number {
  const security = image.users.size + image.acls.size + image.quotas.size;
  return 4 + image.brokers.size + image.topics.size + image.partitionCount + image.removedTopics.size + security;
}
