// Random histories of records that a controller could have written: the same draws give the same records.

import type { TopicId } from "@varve/model";
import { toTopicId, uuidToText } from "@varve/model";
import * as fc from "fast-check";
import {
  type BrokerRecord,
  canCollide,
  emptyImage,
  type MetadataImage,
  type MetadataRecord,
  type PartitionState,
  replay,
  unifiedName,
} from "../src/index.ts";

export const topicIdOf = (number: number): TopicId => toTopicId(uuidOf(number));

export function uuidOf(number: number): string {
  const bytes = new Uint8Array(16);
  new DataView(bytes.buffer).setUint32(12, number);
  return uuidToText(bytes);
}

/** Builds the record of an unfenced broker with no rack or host, unless `rest` says otherwise. */
export function brokerRecord(brokerId: number, epoch: number, rest: Partial<BrokerRecord> = {}): BrokerRecord {
  return {
    kind: "broker",
    brokerId,
    incarnation: uuidOf(1000 + epoch),
    epoch,
    addresses: [`10.0.0.${brokerId}:7070`],
    clusterAddress: "",
    rack: "",
    host: "",
    directoryId: uuidOf(2000 + brokerId),
    isFenced: false,
    isDraining: false,
    ...rest,
  };
}

/** Builds a partition state in epoch 0, with all of `replicas` in sync and the first as the leader. */
export function partitionState(replicas: readonly number[], rest: Partial<PartitionState> = {}): PartitionState {
  const sets = { replicas, inSyncReplicas: replicas, eligibleReplicas: [], targetReplicas: [] };
  return { ...sets, leader: replicas[0], leaderEpoch: 0, partitionEpoch: 0, ...rest };
}

const draw = fc.record({ what: fc.nat(7), which: fc.nat(30), how: fc.nat(1000) });

/** Generates lists of metadata records in which each record is valid after those before it. */
export const histories: fc.Arbitrary<readonly MetadataRecord[]> = fc
  .array(draw, { maxLength: 120, size: "max" })
  .map((draws) => {
    const records: MetadataRecord[] = [];
    let image = emptyImage;
    for (const { what, which, how } of draws) {
      const record = next(image, topicIdOf(records.length), what, which, how);
      if (record === undefined) continue;
      records.push(record);
      image = replay(image, record);
    }
    return records;
  });

function next(
  image: MetadataImage,
  freshId: TopicId,
  what: number,
  which: number,
  how: number,
): MetadataRecord | undefined {
  if (image.clusterId === undefined) return { kind: "cluster", clusterId: uuidOf(how) };
  const [removed] = image.removedTopics;
  if (what === 6 && how % 2 === 0 && removed !== undefined) {
    return { kind: "removed-topic", topicId: removed[0], holders: removed[1].slice(1) };
  }
  if (what === 7 && how % 10 === 0) {
    const controllers = [1, 2, 3, 4]
      .filter((id) => id !== 1 + (which % 4))
      .map((nodeId) => ({ nodeId, address: `10.0.0.${nodeId}:7071` }));
    return { kind: "controllers", controllers };
  }
  const topics = [...image.topics.values()];
  const topic = topics[which % Math.max(topics.length, 1)];
  const brokerId = which % 4;
  const broker = image.brokers.get(brokerId);
  if (what === 0 && broker !== undefined && how % 3 === 0) {
    const { id: _, ...state } = broker;
    return { kind: "broker", brokerId, ...state, isFenced: how % 2 === 0, isDraining: how % 5 === 0 };
  }
  if (what === 0) {
    const domains =
      how % 2 === 0 ? {} : { rack: `r${which % 3}`, host: `h${which}`, clusterAddress: `10.0.0.${which}:7071` };
    return brokerRecord(brokerId, image.lastBrokerEpoch + 1 + (how % 3), { incarnation: uuidOf(how), ...domains });
  }
  if (what === 7) return broker === undefined ? undefined : { kind: "remove-broker", brokerId };
  if (what === 1 || topic === undefined) {
    const name = `topic${which % 2 === 0 ? "." : "-"}${how % 40}`;
    const collides = canCollide(name) && image.collidingNames.has(unifiedName(name));
    if (image.topicIds.has(name) || collides) return undefined;
    return { kind: "topic", topicId: freshId, name };
  }
  const { topicId, partitions } = topic;
  const partition = partitions.get(how % Math.max(partitions.size, 1));
  if (what === 2 || (what === 3 && partition === undefined)) {
    const replicas = how % 2 === 0 ? [brokerId] : [brokerId, brokerId + 1, brokerId + 2];
    const epochs = { leaderEpoch: how % 7, partitionEpoch: how % 11 };
    return { kind: "partition", topicId, partition: partitions.size, ...partitionState(replicas, epochs) };
  }
  if (what === 3 && partition !== undefined) {
    const { replicas } = partition;
    const epochs = { leaderEpoch: partition.leaderEpoch + 1, partitionEpoch: partition.partitionEpoch + 1 };
    return {
      kind: "partition-change",
      topicId,
      partition: how % partitions.size,
      ...changed(replicas, how),
      ...epochs,
    };
  }
  if (what === 4) return { kind: "remove-topic", topicId };
  if (what === 5) {
    if (how % 5 === 0)
      return { kind: "topic-config", topicId, key: "durability", value: how % 2 === 0 ? "replicated" : undefined };
    const value = how % 4 === 0 ? undefined : String(1000 + how);
    return { kind: "topic-config", topicId, key: how % 2 === 0 ? "retention.ms" : "segment.ms", value };
  }
  return { kind: "producer-ids", nextProducerId: image.nextProducerId + 1 + how };
}

/** A random partition change: an empty, single or full ISR, or the start or end of a reassignment. */
function changed(replicas: readonly number[], how: number): PartitionState {
  const [first, ...rest] = replicas;
  const added = Math.max(...replicas) + 1;
  const lost = how % 8 === 0 && rest.length > 0 ? { lostReplicas: rest } : {};
  if (how % 4 === 0)
    return partitionState(replicas, { inSyncReplicas: [], eligibleReplicas: [first!], leader: undefined, ...lost });
  if (how % 4 === 1) return partitionState(replicas, { inSyncReplicas: [first!], eligibleReplicas: rest });
  if (how % 4 === 2) {
    return partitionState([...replicas, added], {
      inSyncReplicas: replicas,
      targetReplicas: [added, first!],
      addingReplicas: [added],
    });
  }
  return how % 8 === 3 && rest.length > 0
    ? partitionState(rest)
    : partitionState(replicas, { leader: replicas.at(-1) });
}
