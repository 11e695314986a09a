// Derives the partition changes that follow from a broker's state change.

import {
  type BrokerImage,
  type MetadataImage,
  type MetadataRecord,
  type PartitionState,
  replay,
  stateTopicOf,
  type TopicImage,
} from "@varve/metadata";
import { catalogTopicName, type NodeId, type Steps } from "@varve/model";
import { changedPartition, type PartitionChange, rulesFor } from "./partition-change.ts";

const partitionsPerStep = 256;

/**
 * Works out the leader and ISR changes for every partition with a replica on the given broker or brokers, after
 * their state has changed.
 * @param image already includes the broker's new state.
 */
export function* changesOfBroker(
  image: MetadataImage,
  brokerIds: NodeId | readonly NodeId[],
  changeOf: (state: PartitionState, topic: TopicImage, partition: number) => PartitionChange,
): Steps<readonly MetadataRecord[]> {
  const records: MetadataRecord[] = [];
  const ids = [brokerIds].flat();
  const isAffected = (node: NodeId) => ids.includes(node);
  let scanned = 0;
  for (const topic of image.topics.values()) {
    const rules = rulesFor(image, topic);
    for (const [partition, state] of topic.partitions) {
      if (++scanned % partitionsPerStep === 0) yield;
      if (!state.replicas.some(isAffected)) continue;
      const next = changedPartition(state, changeOf(state, topic, partition), rules);
      if (next !== undefined) records.push({ kind: "partition-change", topicId: topic.topicId, partition, ...next });
    }
  }
  return records;
}

/** Sets a broker's fenced and draining flags. Returns no records if they are unchanged. */
export function* changeBrokerState(
  image: MetadataImage,
  broker: BrokerImage,
  { isFenced, isDraining }: Pick<BrokerImage, "isFenced" | "isDraining">,
): Steps<readonly MetadataRecord[]> {
  if (broker.isFenced === isFenced && broker.isDraining === isDraining) return [];
  const { id: brokerId, ...state } = broker;
  // The catalog must learn of each fencing, even if it misses the images in which the broker is fenced.
  const isCounted = isFenced && !broker.isFenced && stateTopicOf(image, catalogTopicName) !== undefined;
  const count = isCounted ? { fencings: (broker.fencings ?? 0) + 1 } : {};
  const record: MetadataRecord = { kind: "broker", brokerId, ...state, ...count, isFenced, isDraining };
  const changes = yield* changesOfBroker(replay(image, record), brokerId, () => ({}));
  // Ordered so that no intermediate image has a fenced broker in an ISR.
  return isFenced ? [...changes, record] : [record, ...changes];
}
