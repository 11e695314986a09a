// The state of the cluster at one index of the metadata log, as an immutable value. Only replay.ts makes one from another; versions share
// what did not change.

import type { NodeId, TopicConfig, TopicConfigKey, TopicId } from "@varve/model";
import { defaults, featureLevels, topicConfigTable } from "@varve/model";
import type { ControllerPlace, PartitionState } from "./record.ts";
import { SortedMap } from "./sorted-map.ts";

export interface BrokerImage {
  readonly id: NodeId;
  /** A UUID as 22 characters, drawn at each start of the broker. */
  readonly incarnation: string;
  readonly epoch: number;
  /** `host:port` for clients, one for each of its listeners; at least one. */
  readonly addresses: readonly string[];
  /** `host:port` for the other nodes of the cluster; empty when it is alone. */
  readonly clusterAddress: string;
  readonly rack: string;
  readonly host: string;
  /** Of its data directory, as `BrokerRecord` has it. */
  readonly directoryId: string;
  /** It leads nothing and is in no in-sync set. */
  readonly isFenced: boolean;
  /** It is to lead nothing, so that it can stop. */
  readonly isDraining: boolean;
}

export type PartitionImage = PartitionState;

export interface TopicImage {
  readonly topicId: TopicId;
  readonly name: string;
  /** By number, from 0 on without a gap. */
  readonly partitions: SortedMap<number, PartitionImage>;
  /** By partition, in rising order: brokers that it was moved off. One that has been down since still has its log. */
  readonly formerReplicas: SortedMap<number, readonly NodeId[]>;
  /** What was set, by key, as `printValue` prints it. */
  readonly configTexts: SortedMap<TopicConfigKey, string>;
  /** What is in force: `configTexts` over the defaults. */
  readonly config: TopicConfig;
  /**
   * Brokers registered with an epoch up to this one may have answered for records that were in their memory only: the topic's durability was
   * `replicated` in their time. 0 when it never was, or still is.
   */
  readonly relaxedUntilEpoch: number;
}

export interface MetadataImage {
  /** Undefined until the first record. */
  readonly clusterId: string | undefined;
  /** One of `featureLevels`; never decreases. */
  readonly featureLevel: number;
  /** A UUID that tells apart two metadata logs with the same cluster id. Absent at level 1. */
  readonly quorumId?: string | undefined;
  /** Who votes in the quorum; empty until its first leader has said so. */
  readonly controllers: readonly ControllerPlace[];
  readonly brokers: SortedMap<NodeId, BrokerImage>;
  readonly topics: SortedMap<TopicId, TopicImage>;
  /** In order of code units: the order of listings. */
  readonly topicIds: SortedMap<string, TopicId>;
  /** Names that hold a `.` or `_`, by `unifiedName`: no two topics may share one. */
  readonly collidingNames: SortedMap<string, string>;
  /** Brokers that may still hold logs of a removed topic: what allows them to delete data, also after a restart. */
  readonly removedTopics: SortedMap<TopicId, readonly NodeId[]>;
  /** Of all topics. */
  readonly partitionCount: number;
  /** Of all partitions, also those that are being added. */
  readonly replicaCount: number;
  /** The highest that any registration was given; 0 before the first. */
  readonly lastBrokerEpoch: number;
  /** Ids below it are taken. */
  readonly nextProducerId: number;
}

export const emptyImage: MetadataImage = {
  clusterId: undefined,
  featureLevel: featureLevels.base,
  controllers: [],
  brokers: SortedMap.empty(),
  topics: SortedMap.empty(),
  topicIds: SortedMap.empty(),
  collidingNames: SortedMap.empty(),
  removedTopics: SortedMap.empty(),
  partitionCount: 0,
  replicaCount: 0,
  lastBrokerEpoch: 0,
  nextProducerId: 0,
};

/** One object for every topic that sets nothing. */
export const defaultTopicConfig: TopicConfig = Object.freeze(defaults(topicConfigTable));

export function topicByName(image: MetadataImage, name: string): TopicImage | undefined {
  const topicId = image.topicIds.get(name);
  return topicId === undefined ? undefined : image.topics.get(topicId);
}

/** The configuration in force for a topic; the defaults for one that the image lacks. */
export function topicConfigOf(image: MetadataImage, topicId: TopicId): TopicConfig {
  return image.topics.get(topicId)?.config ?? defaultTopicConfig;
}

/**
 * `min.insync.replicas`, as far as the partition has so many replicas at all: nothing is committed while fewer are in sync. Replicas that a
 * reassignment adds do not count before it is through, or a partition of one would stand still until the second had copied all of it.
 * Source: kafka-protocol.md 3.6.
 */
export function effectiveMinInSync(minInSyncReplicas: number, state: Pick<PartitionState, "replicas" | "addingReplicas">): number {
  return Math.min(minInSyncReplicas, state.replicas.length - (state.addingReplicas?.length ?? 0));
}

/** Kafka reports metrics under names in which `.` and `_` are the same, so two topics that differ only there collide. */
export function unifiedName(name: string): string {
  return name.replaceAll(".", "_");
}

/** Whether `name` can collide with another one. Source: Kafka's Topic.hasCollisionChars; golden/tables/topic-name.json. */
export function canCollide(name: string): boolean {
  return name.includes(".") || name.includes("_");
}
