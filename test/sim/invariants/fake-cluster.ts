// Builds fake metadata images and server views for testing the invariant checks.

import {
  type BrokerRecord,
  emptyImage,
  type MetadataImage,
  type PartitionImage,
  type PartitionState,
  replayAll,
  type TopicImage,
} from "@varve/metadata";
import { type NodeId, type PartitionId, type TopicId, toTopicId, uuidToText } from "@varve/model";
import type { PartitionView, ServerView } from "@varve/server";
import type { PartitionContext, ReplicaChange, ReplicaState } from "./replicas.ts";

const uuid = (last: number) => uuidToText(Uint8Array.from({ length: 16 }, (_, at) => (at === 15 ? last : 7)));

export const topicId: TopicId = toTopicId(uuid(99));
export const id: PartitionId = { topicId, partition: 0 };

/** Defaults to three in-sync replicas, led by broker 1. */
export function partitionOf(state: Partial<PartitionState> = {}): PartitionImage {
  const sets = { replicas: [1, 2, 3], inSyncReplicas: [1, 2, 3], eligibleReplicas: [], targetReplicas: [] };
  return { ...sets, leader: 1, leaderEpoch: 5, partitionEpoch: 9, ...state };
}

/**
 * Brokers 1 to 3 and a topic with one partition.
 * @param broken partition state to set directly, bypassing the validation in `replay`.
 */
export function imageOf(
  broken: Partial<PartitionState> = {},
  config: Readonly<Record<string, string>> = {},
): MetadataImage {
  const brokers = [1, 2, 3].map(
    (brokerId): BrokerRecord => ({
      kind: "broker",
      brokerId,
      incarnation: uuid(brokerId),
      epoch: brokerId,
      addresses: [`n${brokerId}:7070`],
      clusterAddress: `n${brokerId}:7071`,
      rack: "",
      host: "",
      directoryId: uuid(brokerId),
      isFenced: false,
      isDraining: false,
    }),
  );
  const image = replayAll(emptyImage, [
    { kind: "cluster", clusterId: uuid(1) },
    ...brokers,
    { kind: "topic", topicId, name: "t" },
    ...Object.entries(config).map(([key, value]) => ({ kind: "topic-config", topicId, key, value }) as const),
    { kind: "partition", topicId, partition: 0, ...partitionOf() },
  ]);
  const topic = image.topics.get(topicId) as TopicImage;
  return {
    ...image,
    topics: image.topics.set(topicId, { ...topic, partitions: topic.partitions.set(0, partitionOf(broken)) }),
  };
}

/** Defaults to a fully fsynced follower whose log starts at 0. */
export function stateOf(logEnd: number, state: Partial<ReplicaState> = {}): ReplicaState {
  return { role: "follower", leaderEpoch: 5, logStart: 0, logEnd, durableEnd: logEnd, highWatermark: logEnd, ...state };
}

export function changeOf(nodeId: NodeId, after: ReplicaState, before?: ReplicaState): ReplicaChange {
  return { nodeId, incarnation: uuid(nodeId), id, before, after };
}

/** @param replicas the replica state on each running node. */
export function contextOf(
  image: MetadataImage,
  replicas: Readonly<Record<NodeId, ReplicaState>> = {},
): PartitionContext {
  const topic = image.topics.get(topicId);
  return {
    topic,
    partition: topic?.partitions.get(0),
    replicaOn: (nodeId) => {
      const state = replicas[nodeId];
      return state === undefined ? undefined : ({ ...state, id, log: state } as unknown as PartitionView);
    },
  };
}

export interface ShownMetadata {
  readonly image: MetadataImage;
  readonly index: number;
}

/** A node that is controller and broker. */
export function viewOf(
  nodeId: NodeId,
  controller: ShownMetadata,
  term: number,
  isActive: boolean,
  broker = controller,
): ServerView {
  return {
    nodeId,
    incarnation: uuid(nodeId),
    controller: { ...controller, term, isActive },
    broker: { metadata: broker, partitions: () => [] },
  };
}
