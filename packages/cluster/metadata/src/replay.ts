// Applies metadata records to an image. A record that no controller could have written throws, so
// nothing builds on an invalid state.

import {
  InvariantError,
  invariant,
  isSameList,
  type NodeId,
  runAtOnce,
  type Steps,
  type TopicConfigKey,
  type TopicId,
  topicConfigTable,
} from "@varve/model";
import type { MetadataImage, PartitionImage, TopicImage } from "./image.ts";
import { canCollide, unifiedName } from "./image.ts";
import type {
  BrokerEpochsRecord,
  BrokerRecord,
  ClusterRecord,
  GrowthRecord,
  MetadataRecord,
  PartitionChangeRecord,
  PartitionRecord,
  ProducerIdsRecord,
  RemoveBrokerRecord,
  RemovedTopicRecord,
  RemoveTopicRecord,
  TopicConfigRecord,
  TopicRecord,
} from "./record.ts";
import { replicaSetsProblem } from "./record-rules.ts";
import { replaySecurity } from "./replay-security.ts";
import { replaySetting } from "./replay-setting.ts";
import { SortedMap } from "./sorted-map.ts";
import { inheritedConfig, withEffectiveConfig } from "./topic-inheritance.ts";

const noNodes: readonly NodeId[] = [];

/**
 * Returns the metadata image after one record. It takes O(√topics), or O(topics) for a topic default.
 * @throws {InvariantError} if `record` is inconsistent with `image`.
 */
export function replay(image: MetadataImage, record: MetadataRecord): MetadataImage {
  switch (record.kind) {
    case "cluster":
      return replayCluster(image, record);
    case "feature-level":
      invariant(record.level > image.featureLevel, `feature level ${record.level} follows ${image.featureLevel}`);
      return { ...image, featureLevel: record.level, quorumId: image.quorumId ?? record.quorumId };
    case "broker":
      return replayBroker(image, record);
    case "remove-broker":
      return replayRemoveBroker(image, record);
    case "broker-epochs":
      return replayBrokerEpochs(image, record);
    case "controllers":
      return { ...image, controllers: record.controllers };
    case "topic":
      return replayTopic(image, record);
    case "growth":
      return replayGrowth(image, record);
    case "partition":
      return replayPartition(image, record);
    case "partition-change":
      return replayPartitionChange(image, record);
    case "remove-topic":
      return replayRemoveTopic(image, record);
    case "removed-topic":
      return replayRemovedTopic(image, record);
    case "topic-config":
      return replayTopicConfig(image, record);
    case "producer-ids":
      return replayProducerIds(image, record);
    case "setting":
      return runAtOnce(replaySetting(image, record));
    case "balance-plan":
      return { ...image, balancePlan: record.plan };
    case "retired-broker": {
      const { brokerId, incarnation, directoryId } = record;
      if (incarnation === undefined) return { ...image, retiredBrokers: image.retiredBrokers.delete(brokerId) };
      const retired = { incarnation, ...(directoryId && { directoryId }) };
      return { ...image, retiredBrokers: image.retiredBrokers.set(brokerId, retired) };
    }
    case "user":
    case "remove-user":
    case "acl":
    case "remove-acl":
    case "quota":
      return replaySecurity(image, record);
  }
}

/**
 * Applies a metadata record as `replay` does, but as a generator that can pause between steps. Use it if
 * `isSlowToReplay` is true.
 */
export function* replaySteps(image: MetadataImage, record: MetadataRecord): Steps<MetadataImage> {
  return record.kind === "setting" ? yield* replaySetting(image, record) : replay(image, record);
}

export function replayAll(image: MetadataImage, records: Iterable<MetadataRecord>): MetadataImage {
  let state = image;
  for (const record of records) state = replay(state, record);
  return state;
}

function replayCluster(image: MetadataImage, { clusterId }: ClusterRecord): MetadataImage {
  invariant(image.clusterId === undefined, `cluster record ${clusterId}: the cluster already is ${image.clusterId}`);
  return { ...image, clusterId };
}

function replayBroker(image: MetadataImage, { kind: _, brokerId, ...state }: BrokerRecord): MetadataImage {
  const { epoch, incarnation } = state;
  const before = image.brokers.get(brokerId);
  const isRegistration = before?.epoch !== epoch;
  if (isRegistration)
    invariant(epoch > image.lastBrokerEpoch, `broker ${brokerId}: epoch ${epoch} follows ${image.lastBrokerEpoch}`);
  else invariant(before.incarnation === incarnation, `broker ${brokerId}: two incarnations in epoch ${epoch}`);
  return {
    ...image,
    brokers: image.brokers.set(brokerId, { id: brokerId, ...state }),
    lastBrokerEpoch: Math.max(image.lastBrokerEpoch, epoch),
  };
}

function replayRemoveBroker(image: MetadataImage, { brokerId }: RemoveBrokerRecord): MetadataImage {
  invariant(image.brokers.has(brokerId), `broker ${brokerId} cannot be removed: it does not exist`);
  // A removed broker will never confirm its pending deletions.
  const removedTopics = image.removedTopics.withValues((holders) => {
    if (!holders.includes(brokerId)) return holders;
    return holders.length === 1 ? undefined : holders.filter((holder) => holder !== brokerId);
  });
  return { ...image, brokers: image.brokers.delete(brokerId), removedTopics };
}

function replayBrokerEpochs(image: MetadataImage, { lastBrokerEpoch }: BrokerEpochsRecord): MetadataImage {
  invariant(
    lastBrokerEpoch > image.lastBrokerEpoch,
    `the last broker epoch must increase, but goes from ${image.lastBrokerEpoch} to ${lastBrokerEpoch}`,
  );
  return { ...image, lastBrokerEpoch };
}

function replayTopic(image: MetadataImage, { topicId, name, relaxedUntilEpoch = 0 }: TopicRecord): MetadataImage {
  invariant(!image.topics.has(topicId), `topic ${topicId} (${name}): its id is taken`);
  invariant(!image.topicIds.has(name), `topic ${topicId}: the name ${name} is taken`);
  const topic: TopicImage = {
    topicId,
    name,
    partitions: SortedMap.empty(),
    formerReplicas: SortedMap.empty(),
    configTexts: SortedMap.empty(),
    config: inheritedConfig(image.topicDefaults, { name, configTexts: SortedMap.empty() }),
    relaxedUntilEpoch,
  };
  return {
    ...image,
    topics: image.topics.set(topicId, topic),
    topicIds: image.topicIds.set(name, topicId),
    collidingNames: canCollide(name) ? image.collidingNames.set(unifiedName(name), name) : image.collidingNames,
  };
}

function replayGrowth(image: MetadataImage, { topicId, kind, growths, growingTo }: GrowthRecord): MetadataImage {
  const { growths: _, growingTo: __, ...topic } = requireTopic(image, topicId, kind);
  const formerCount = growths.at(-1)?.points.length ?? 0;
  invariant(formerCount < topic.partitions.size, `${topic.name} has not grown beyond ${formerCount} partitions`);
  return withTopic(image, { ...topic, ...(growths.length > 0 && { growths }), ...(growingTo && { growingTo }) });
}

function replayPartition(image: MetadataImage, record: PartitionRecord): MetadataImage {
  const topic = requireTopic(image, record.topicId, record.kind);
  if (record.partition !== topic.partitions.size) {
    throw new InvariantError(`${topic.name}: partition ${record.partition} follows ${topic.partitions.size}`);
  }
  const partitions = topic.partitions.set(record.partition, stateOf(record));
  const counts = {
    partitionCount: image.partitionCount + 1,
    replicaCount: image.replicaCount + record.replicas.length,
  };
  return { ...withTopic(image, { ...topic, partitions }), ...counts };
}

function replayPartitionChange(image: MetadataImage, record: PartitionChangeRecord): MetadataImage {
  const topic = requireTopic(image, record.topicId, record.kind);
  const before = topic.partitions.get(record.partition);
  if (before === undefined) throw new InvariantError(`${topic.name}-${record.partition} changes: it does not exist`);
  const problem = changeProblem(before, record);
  if (problem !== undefined) throw new InvariantError(`${topic.name}-${record.partition} changes: ${problem}`);
  const partitions = topic.partitions.set(record.partition, stateOf(record));
  const formerReplicas = formerReplicasAfter(topic, before, record);
  const replicaCount = image.replicaCount + record.replicas.length - before.replicas.length;
  return { ...withTopic(image, { ...topic, partitions, formerReplicas }), replicaCount };
}

function formerReplicasAfter(
  { formerReplicas }: TopicImage,
  before: PartitionImage,
  { partition, replicas }: PartitionChangeRecord,
): TopicImage["formerReplicas"] {
  if (isSameList(before.replicas, replicas)) return formerReplicas;
  const former = [...(formerReplicas.get(partition) ?? noNodes), ...before.replicas].filter(
    (node) => !replicas.includes(node),
  );
  return former.length === 0 ? formerReplicas.delete(partition) : formerReplicas.set(partition, former.sort(ascending));
}

function changeProblem(
  before: PartitionImage,
  { leader, leaderEpoch, partitionEpoch }: PartitionChangeRecord,
): string | undefined {
  if (partitionEpoch !== before.partitionEpoch + 1)
    return `partition epoch ${partitionEpoch} follows ${before.partitionEpoch}`;
  if (leaderEpoch < before.leaderEpoch) return `its leader epoch falls from ${before.leaderEpoch} to ${leaderEpoch}`;
  if (leader === before.leader || leader === undefined || leaderEpoch > before.leaderEpoch) return undefined;
  return `leader ${leader} follows ${before.leader} in one epoch`;
}

/**
 * Builds a partition's state from its record, and shares equal lists to save memory.
 * @throws {InvariantError} if the replica sets are inconsistent.
 */
function stateOf(record: PartitionRecord | PartitionChangeRecord): PartitionImage {
  const { kind: _, topicId, partition, ...state } = record;
  const problem = replicaSetsProblem(state);
  if (problem !== undefined) throw new InvariantError(`${topicId}-${partition}: ${problem}`);
  const { replicas, inSyncReplicas, eligibleReplicas, targetReplicas } = state;
  return {
    ...state,
    inSyncReplicas: isSameList(inSyncReplicas, replicas) ? replicas : inSyncReplicas,
    eligibleReplicas: eligibleReplicas.length === 0 ? noNodes : eligibleReplicas,
    targetReplicas: targetReplicas.length === 0 ? noNodes : targetReplicas,
  };
}

function replayRemoveTopic(image: MetadataImage, { topicId, kind }: RemoveTopicRecord): MetadataImage {
  const topic = requireTopic(image, topicId, kind);
  const { name, partitions } = topic;
  let replicaCount = image.replicaCount;
  for (const { replicas } of partitions.values()) replicaCount -= replicas.length;
  return {
    ...image,
    topics: image.topics.delete(topicId),
    topicIds: image.topicIds.delete(name),
    collidingNames: canCollide(name) ? image.collidingNames.delete(unifiedName(name)) : image.collidingNames,
    removedTopics: withHolders(image, topicId, holdersOf(image, topic)),
    partitionCount: image.partitionCount - partitions.size,
    replicaCount,
  };
}

/** Sorted ids of the topic's current and former replicas, except unregistered brokers. */
function holdersOf({ brokers }: MetadataImage, { partitions, formerReplicas }: TopicImage): readonly NodeId[] {
  const holders = new Set<NodeId>();
  for (const { replicas } of partitions.values()) for (const node of replicas) holders.add(node);
  for (const former of formerReplicas.values()) for (const node of former) if (brokers.has(node)) holders.add(node);
  return [...holders].sort(ascending);
}

function replayRemovedTopic(image: MetadataImage, { topicId, holders }: RemovedTopicRecord): MetadataImage {
  invariant(!image.topics.has(topicId), `topic ${topicId} is listed as removed but still exists`);
  return { ...image, removedTopics: withHolders(image, topicId, holders) };
}

function withHolders(
  { removedTopics }: MetadataImage,
  topicId: TopicId,
  holders: readonly NodeId[],
): MetadataImage["removedTopics"] {
  return holders.length === 0 ? removedTopics.delete(topicId) : removedTopics.set(topicId, holders);
}

function replayTopicConfig(image: MetadataImage, { topicId, key, value, kind }: TopicConfigRecord): MetadataImage {
  const topic = requireTopic(image, topicId, kind);
  invariant(Object.hasOwn(topicConfigTable, key), `${topic.name}: ${key} is not a topic configuration of this version`);
  const known = key as TopicConfigKey;
  const configTexts = value === undefined ? topic.configTexts.delete(known) : topic.configTexts.set(known, value);
  if (configTexts === topic.configTexts) return image;
  return withTopic(image, withEffectiveConfig(image, { ...topic, configTexts }));
}

function replayProducerIds(image: MetadataImage, { nextProducerId }: ProducerIdsRecord): MetadataImage {
  invariant(
    nextProducerId > image.nextProducerId,
    `the next producer id must increase, but goes from ${image.nextProducerId} to ${nextProducerId}`,
  );
  return { ...image, nextProducerId };
}

function requireTopic(image: MetadataImage, topicId: TopicId, kind: MetadataRecord["kind"]): TopicImage {
  const topic = image.topics.get(topicId);
  if (topic === undefined) throw new InvariantError(`${kind} record: no topic has the id ${topicId}`);
  return topic;
}

function withTopic(image: MetadataImage, topic: TopicImage): MetadataImage {
  return { ...image, topics: image.topics.set(topic.topicId, topic) };
}

function ascending(some: NodeId, other: NodeId): number {
  return some - other;
}
