// The immutable cluster state at one index of the metadata log, like KRaft's MetadataImage.
// replay.ts derives new images, which share unchanged parts.

import {
  type Acl,
  defaults,
  featureLevels,
  type Growth,
  type ListenerId,
  type NodeId,
  type QuotaValues,
  relayAddress,
  relayListener,
  type TopicConfig,
  type TopicConfigKey,
  type TopicId,
  topicConfigTable,
  type User,
} from "@varve/model";
import type { BalancePlan, RetiredBroker } from "./balance-records.ts";
import type { BrokerRecord, ControllerEndpoint, PartitionState, SettingResourceType } from "./record.ts";
import { SortedMap } from "./sorted-map.ts";

/** A broker's state, as its latest {@link BrokerRecord} has set it. */
export interface BrokerImage extends Omit<BrokerRecord, "kind" | "brokerId"> {
  readonly id: NodeId;
}

export type PartitionImage = PartitionState;

export interface TopicImage {
  readonly topicId: TopicId;
  readonly name: string;
  /** The topic's partitions by number, consecutive from 0. */
  readonly partitions: SortedMap<number, PartitionImage>;
  /**
   * By partition, the sorted ids of the brokers that it was moved off. A broker that has been down since still has
   * the log.
   */
  readonly formerReplicas: SortedMap<number, readonly NodeId[]>;
  /** The topic's config overrides, each value as canonical text (`printValue`). */
  readonly configTexts: SortedMap<TopicConfigKey, string>;
  /** The effective config: `configTexts` over the defaults that the topic inherits. */
  readonly config: TopicConfig;
  /**
   * The last broker epoch when durability changed from `replicated` to `fsync`; 0 if it never did.
   * Brokers registered up to this epoch may have acknowledged unsynced records.
   */
  readonly relaxedUntilEpoch: number;
  /** The topic's growths that retention has not passed, oldest first. Omitted if there are none. */
  readonly growths?: readonly Growth[];
  /**
   * While the controller collects the points of a new growth, the partition count that it leads to. Leaders then
   * append no batch that the SDK placed by key.
   */
  readonly growingTo?: number;
}

export interface MetadataImage {
  /** The cluster's id. Undefined until the first record. */
  readonly clusterId: string | undefined;
  /** The cluster's feature level. It never decreases. */
  readonly featureLevel: number;
  /** A UUID that tells apart two metadata logs with the same cluster id. Absent at level 1. */
  readonly quorumId?: string | undefined;
  /** The quorum's voters; empty until the first active controller records them. */
  readonly controllers: readonly ControllerEndpoint[];
  readonly brokers: SortedMap<NodeId, BrokerImage>;
  readonly topics: SortedMap<TopicId, TopicImage>;
  /** The topic ids by name, in code unit order, which listings use. */
  readonly topicIds: SortedMap<string, TopicId>;
  /**
   * The topic names that contain `.` or `_`, keyed by the name with both made the same (`unifiedName`). Two topics
   * must not have the same key.
   */
  readonly collidingNames: SortedMap<string, string>;
  /**
   * Brokers that may still hold logs of each deleted topic. An entry authorizes them to delete the
   * data, even after a restart.
   */
  readonly removedTopics: SortedMap<TopicId, readonly NodeId[]>;
  /** The number of partitions over all topics. */
  readonly partitionCount: number;
  /** The number of replicas over all partitions, including those that a reassignment is adding. */
  readonly replicaCount: number;
  /** The highest broker epoch assigned; 0 before the first registration. */
  readonly lastBrokerEpoch: number;
  /** The first unallocated producer id. */
  readonly nextProducerId: number;
  /** The running balancing plan, or else the last. */
  readonly balancePlan: BalancePlan | undefined;
  /** The decommissioned brokers. An entry stays when another broker takes its id. */
  readonly retiredBrokers: SortedMap<NodeId, RetiredBroker>;
  /** The users by name. */
  readonly users: SortedMap<string, User>;
  /** The ACLs, keyed by `aclKey`. */
  readonly acls: SortedMap<string, Acl>;
  /** The quotas, keyed by `quotaEntityKey`. Each has at least one value. */
  readonly quotas: SortedMap<string, QuotaValues>;
  /** The settings of each resource that has any, by type and name. Read them with settings.ts. */
  readonly settings: Readonly<Record<SettingResourceType, SortedMap<string, SettingTexts>>>;
  /** The config of an ordinary topic without overrides. */
  readonly topicDefaults: TopicConfig;
}

/** One resource's settings by key, with each value as `printValue` prints it. */
export type SettingTexts = SortedMap<string, string>;

/** The built-in defaults of all topic settings. */
export const defaultTopicConfig: TopicConfig = Object.freeze(defaults(topicConfigTable));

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
  balancePlan: undefined,
  retiredBrokers: SortedMap.empty(),
  users: SortedMap.empty(),
  acls: SortedMap.empty(),
  quotas: SortedMap.empty(),
  settings: {
    cluster: SortedMap.empty(),
    broker: SortedMap.empty(),
    group: SortedMap.empty(),
    "cluster-file": SortedMap.empty(),
    "broker-file": SortedMap.empty(),
    mirror: SortedMap.empty(),
    "mirror-notes": SortedMap.empty(),
    backup: SortedMap.empty(),
    "deleted-topics": SortedMap.empty(),
    "node-memory": SortedMap.empty(),
  },
  topicDefaults: defaultTopicConfig,
};

/** The address that `broker` advertises to the clients of `listener`, if it has that listener. */
export function brokerAddress(broker: BrokerImage | undefined, listener: ListenerId): string | undefined {
  if (typeof listener === "number") return broker?.addresses[listener];
  if (listener === relayListener) return broker && relayAddress(broker.id);
  return broker?.listeners?.find(({ name }) => name === listener)?.address;
}

export function topicByName(image: MetadataImage, name: string): TopicImage | undefined {
  const topicId = image.topicIds.get(name);
  return topicId === undefined ? undefined : image.topics.get(topicId);
}

/** A topic's effective config; the defaults for an unknown topic. */
export function topicConfigOf(image: MetadataImage, topicId: TopicId): TopicConfig {
  return image.topics.get(topicId)?.config ?? defaultTopicConfig;
}

/**
 * A partition's min ISR: `min.insync.replicas`, capped at the replication factor. Nothing commits while the ISR is
 * smaller. Adding replicas do not count, or a single-replica partition would stall until its reassignment
 * completed.
 */
export function effectiveMinInSync(
  minInSyncReplicas: number,
  state: Pick<PartitionState, "replicas" | "addingReplicas">,
): number {
  return Math.min(minInSyncReplicas, state.replicas.length - (state.addingReplicas?.length ?? 0));
}

type MoveState = Pick<PartitionState, "replicas" | "targetReplicas" | "addingReplicas" | "inSyncReplicas">;

/** Whether a reassignment has enough of its targets in the ISR to end. */
export function isMoveInSync(minInSyncReplicas: number, state: MoveState): boolean {
  const { replicas, targetReplicas, addingReplicas = [], inSyncReplicas } = state;
  if (targetReplicas.length === 0) return false;
  const added = addingReplicas.filter((node) => targetReplicas.includes(node));
  if (!added.every((node) => inSyncReplicas.includes(node))) return false;
  const remaining = targetReplicas.filter((node) => inSyncReplicas.includes(node)).length;
  if (targetReplicas.length < replicas.length - addingReplicas.length) return remaining === targetReplicas.length;
  // A cancellation returns to the original replicas, whatever their health, but one must be readable.
  if (added.length === 0 && addingReplicas.length > 0) return remaining > 0;
  // A replica that stays may be down, unless writes then depend on one that leaves.
  return remaining >= Math.min(minInSyncReplicas, targetReplicas.length, inSyncReplicas.length);
}

/**
 * Whether a reassignment that drops replicas waits for nothing but the check that a remaining replica's log is
 * intact. Being in the ISR does not prove that: even a new replica may have kept an old log.
 */
export function awaitsVerification(minInSyncReplicas: number, state: MoveState): boolean {
  return state.targetReplicas.length < state.replicas.length && isMoveInSync(minInSyncReplicas, state);
}

/**
 * A topic's name with `.` and `_` made the same. Kafka reports metrics under such names, so two topics that differ
 * only there collide.
 */
export function unifiedName(name: string): string {
  return name.replaceAll(".", "_");
}

/**
 * Whether a topic name has a `.` or `_`, so that it can collide with another in metric names. Source: Kafka's
 * Topic.hasCollisionChars.
 */
export function canCollide(name: string): boolean {
  return name.includes(".") || name.includes("_");
}
