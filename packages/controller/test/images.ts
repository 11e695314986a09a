// Images for tests of decisions: brokers by number, topics by a line each, partitions as one can read them.

import type { BrokerRegistration, ConfigChange, NewTopic } from "@varve/api";
import {
  type BrokerImage,
  emptyImage,
  type MetadataImage,
  type MetadataRecord,
  type PartitionState,
  replay,
  replayAll,
} from "@varve/metadata";
import { supportedFeatureLevels, type TopicId, toTopicId, uuidToText } from "@varve/model";
import { createTopics } from "../src/decide/create-topics.ts";

export function uuidOf(number: number): string {
  const bytes = new Uint8Array(16);
  new DataView(bytes.buffer).setUint32(12, number);
  return uuidToText(bytes);
}

export const topicIdOf = (number: number): TopicId => toTopicId(uuidOf(number));

export const topicIds = (from: number, count: number): readonly TopicId[] =>
  Array.from({ length: count }, (_, at) => topicIdOf(from + at));

export const onePartition = { partitionCount: 1, replicationFactor: 3 };

export function newTopic(name: string, rest: Partial<NewTopic> = {}): NewTopic {
  return { name, partitionCount: undefined, replicationFactor: undefined, config: new Map(), ...rest };
}

export function configChange(topicName: string, rest: Partial<ConfigChange> = {}): ConfigChange {
  return { topicName, set: new Map(), unset: [], validateOnly: false, ...rest };
}

export const clusterId = uuidOf(1);

/** The incarnation that `clusterOf` gives a broker. */
export const incarnationOf = (brokerId: number): string => uuidOf(1000 + brokerId);

export function registration(
  brokerId: number,
  incarnation: string,
  rest: Partial<BrokerRegistration> = {},
): BrokerRegistration {
  return {
    clusterId,
    brokerId,
    incarnation,
    addresses: [`127.0.0.1:${9000 + brokerId}`],
    clusterAddress: `127.0.0.1:${7000 + brokerId}`,
    rack: "",
    host: "",
    directoryId: uuidOf(2000 + brokerId),
    startedClean: true,
    lostPartitions: [],
    featureLevels: supportedFeatureLevels,
    ...rest,
  };
}

/** A cluster with brokers of these ids, all of them up, and no topic. */
export function clusterOf(...brokerIds: readonly number[]): MetadataImage {
  const brokers = brokerIds.map((brokerId, at): MetadataRecord => {
    const {
      clusterId: _,
      startedClean: __,
      lostPartitions: ___,
      ...broker
    } = registration(brokerId, incarnationOf(brokerId));
    return { kind: "broker", ...broker, epoch: at + 1, isFenced: false, isDraining: false };
  });
  return replayAll(emptyImage, [
    { kind: "cluster", clusterId },
    { kind: "feature-level", level: supportedFeatureLevels.max },
    ...brokers,
  ]);
}

/** `image` with a broker of which something else is true; its partitions stay as they are. */
export function withBroker(image: MetadataImage, brokerId: number, changed: Partial<BrokerImage>): MetadataImage {
  const { id, ...state } = { ...image.brokers.get(brokerId)!, ...changed };
  return replay(image, { kind: "broker", brokerId: id, ...state });
}

/** `image` with its first topic's partition in another state. */
export function withPartition(
  image: MetadataImage,
  partition: number,
  changed: Partial<PartitionState>,
): MetadataImage {
  const [topicId, { partitions }] = [...image.topics][0]!;
  const state = partitions.get(partition)!;
  const epochs = { leaderEpoch: state.leaderEpoch + 1, partitionEpoch: state.partitionEpoch + 1 };
  return replay(image, { kind: "partition-change", topicId, partition, ...state, ...epochs, ...changed });
}

/**
 * A partition in one line: replicas, with `*` behind the leader, `+` behind others in sync and `~`
 * behind eligible ones; then `@` and the leader epoch; then, in a reassignment, what the replicas
 * are to become.
 */
export function line({
  replicas,
  inSyncReplicas,
  eligibleReplicas,
  targetReplicas,
  leader,
  leaderEpoch,
}: PartitionState): string {
  const marks = replicas.map((node) => {
    if (node === leader) return `${node}*`;
    if (inSyncReplicas.includes(node)) return `${node}+`;
    return eligibleReplicas.includes(node) ? `${node}~` : `${node}`;
  });
  return `${marks.join(" ")} @${leaderEpoch}${targetReplicas.length === 0 ? "" : ` > ${targetReplicas.join(" ")}`}`;
}

/**
 * A topic's partitions (by default the first topic's), with ISR and ELR sorted. An empty ELR or
 * reassignment target is omitted.
 */
export function partitionStates(image: MetadataImage, topicName?: string) {
  const topic = [...image.topics.values()].find(({ name }) => topicName === undefined || name === topicName);
  return [...topic!.partitions.values()].map((state) => ({
    replicas: state.replicas,
    leader: state.leader,
    leaderEpoch: state.leaderEpoch,
    isr: state.inSyncReplicas.toSorted((a, b) => a - b),
    ...(state.eligibleReplicas.length > 0 && { elr: state.eligibleReplicas.toSorted((a, b) => a - b) }),
    ...(state.targetReplicas.length > 0 && { target: state.targetReplicas }),
  }));
}

/** `image` with these topics as well; the first of them gets `topicIdOf(from)`. */
export function withTopics(image: MetadataImage, from: number, ...topics: readonly NewTopic[]): MetadataImage {
  const request = { topics, validateOnly: false, topicIds: topicIds(from, topics.length), defaults: onePartition };
  const { records, response } = createTopics(image, request);
  const failed = response.find(({ kind }) => kind === "failed");
  if (failed !== undefined) throw new Error(JSON.stringify(failed));
  return replayAll(image, records);
}
