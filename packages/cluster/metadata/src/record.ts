// Record types of the metadata log, mirroring proto/varve/v1/metadata.proto. codec.ts encodes them
// and replay.ts applies them.

import type {
  Acl,
  Demotion,
  Generation,
  Growth,
  NamedListener,
  NodeId,
  QuotaEntity,
  QuotaValues,
  SettingResource,
  TopicId,
  User,
} from "@varve/model";
import type { BalanceRecord } from "./balance-records.ts";

/** The metadata record that gives the cluster its id. It is written once, before any other. */
export interface ClusterRecord {
  readonly kind: "cluster";
  /** The cluster's id: a UUID as 22 characters. */
  readonly clusterId: string;
}

/** Raises the cluster's feature level. */
export interface FeatureLevelRecord {
  readonly kind: "feature-level";
  readonly level: number;
  /** A UUID that tells apart two metadata logs with the same cluster id. */
  readonly quorumId?: string | undefined;
}

/** A broker registration or, with an unchanged epoch, a change of its state, named listeners or generation. */
export interface BrokerRecord {
  readonly kind: "broker";
  readonly brokerId: NodeId;
  /** The id of this run of the broker's process: a 22-character UUID, new at each start. */
  readonly incarnation: string;
  /** The broker epoch. Each registration gets one above all earlier ones in the cluster. */
  readonly epoch: number;
  /** `host:port` of each gRPC listener; at least one. */
  readonly addresses: readonly string[];
  /** Client listeners of other protocols. Omitted when empty. */
  readonly listeners?: readonly NamedListener[];
  /** `host:port` of the inter-node listener; empty on a single node. */
  readonly clusterAddress: string;
  /** The broker's rack, or empty if unset. Placement spreads replicas across racks and hosts. */
  readonly rack: string;
  readonly host: string;
  /** A 22-character UUID created with the data directory. A new id means the logs are lost. */
  readonly directoryId: string;
  /**
   * Identifies which start (generation) of its data directory the broker is running, so that a restored older copy
   * of the directory is detected. Omitted below feature level 3 and on a single node.
   */
  readonly generation?: Generation;
  /** Whether the broker is fenced. It then leads no partition and is in no ISR. */
  readonly isFenced: boolean;
  /**
   * How often the broker has been fenced since it registered. Counted from the feature level of the catalog (the
   * internal key-value store), whose entries lose their owner on fencing. Omitted when 0.
   */
  readonly fencings?: number;
  /** Whether leaderships are moving off the broker, as in Kafka's controlled shutdown. */
  readonly isDraining: boolean;
  /**
   * Why the controller keeps leaderships and ISR membership away from the broker (demotes it), as for a slow disk.
   * Omitted unless it does, which needs feature level 8.
   */
  readonly demotion?: Demotion;
}

/** Unregisters a broker that has no replicas. */
export interface RemoveBrokerRecord {
  readonly kind: "remove-broker";
  readonly brokerId: NodeId;
}

/** Keeps the epochs of removed brokers from being reused. Appears only in snapshots. */
export interface BrokerEpochsRecord {
  readonly kind: "broker-epochs";
  /** The highest broker epoch ever assigned, which is above that of any registered broker. */
  readonly lastBrokerEpoch: number;
}

/** A voter and its inter-node address. */
export interface ControllerEndpoint {
  readonly nodeId: NodeId;
  /** The `host:port` of the controller's inter-node listener. */
  readonly address: string;
}

/** Publishes the Raft voter set to brokers, replacing the previous one. */
export interface ControllersRecord {
  readonly kind: "controllers";
  /** The quorum's voters, without duplicates. */
  readonly controllers: readonly ControllerEndpoint[];
}

export interface TopicRecord {
  readonly kind: "topic";
  readonly topicId: TopicId;
  readonly name: string;
  /**
   * The last broker epoch when the topic's durability changed from `replicated` to `fsync`. It appears only in
   * snapshots, and is omitted when 0.
   */
  readonly relaxedUntilEpoch?: number;
}

/** Replaces what is known of a topic's growths. Written only from feature level 9. */
export interface GrowthRecord {
  readonly kind: "growth";
  readonly topicId: TopicId;
  /** See `TopicImage.growths`. */
  readonly growths: readonly Growth[];
  /** See `TopicImage.growingTo`. */
  readonly growingTo?: number;
}

/** A partition's replicas, ISR and leader. */
export interface PartitionState {
  /** The partition's replicas, preferred leader first. Non-empty, without duplicates. */
  readonly replicas: readonly NodeId[];
  /** The ISR, a subset of `replicas`. Empty once all its members are fenced. */
  readonly inSyncReplicas: readonly NodeId[];
  /**
   * The ELR (KIP-966): replicas outside the ISR that hold all committed records. Empty while the
   * ISR meets its minimum.
   */
  readonly eligibleReplicas: readonly NodeId[];
  /**
   * The replicas with which a reassignment ends. They replace `replicas` once they are in sync and their logs are
   * verified. Empty unless a reassignment is in progress.
   */
  readonly targetReplicas: readonly NodeId[];
  /**
   * The replicas that the current reassignment has added; cancelling it removes them. Omitted when empty. From
   * feature level 6, those that are not in `targetReplicas` are complete copies left by a cancelled or replaced
   * reassignment.
   */
  readonly addingReplicas?: readonly NodeId[];
  /** The limit on the rate of copying to `addingReplicas`. Omitted without a limit, or without such replicas. */
  readonly throttleBytesPerSecond?: number;
  /**
   * Replicas that lost their log since they were last in the ISR. An unclean election picks them
   * last. Omitted when empty.
   */
  readonly lostReplicas?: readonly NodeId[];
  /** The partition's leader, which is in the ISR; undefined while the partition is offline. */
  readonly leader: NodeId | undefined;
  /** The leader epoch, which is bumped whenever the leader or its incarnation changes, and never decreases. */
  readonly leaderEpoch: number;
  /** The version of this partition state, which every change increments. */
  readonly partitionEpoch: number;
}

/** Adds a topic's next partition. */
export interface PartitionRecord extends PartitionState {
  readonly kind: "partition";
  readonly topicId: TopicId;
  readonly partition: number;
}

/** Replaces the state of an existing partition. */
export interface PartitionChangeRecord extends PartitionState {
  readonly kind: "partition-change";
  readonly topicId: TopicId;
  readonly partition: number;
}

export interface RemoveTopicRecord {
  readonly kind: "remove-topic";
  readonly topicId: TopicId;
}

/** Lists the brokers that may still hold logs of a deleted topic. */
export interface RemovedTopicRecord {
  readonly kind: "removed-topic";
  readonly topicId: TopicId;
  /**
   * The brokers that may still hold the topic's logs, without duplicates. An empty list drops the topic from the
   * image.
   */
  readonly holders: readonly NodeId[];
}

/** One key of a topic's configuration. */
export interface TopicConfigRecord {
  readonly kind: "topic-config";
  readonly topicId: TopicId;
  readonly key: string;
  /** The setting's value as `printValue` prints it; undefined restores the default. */
  readonly value: string | undefined;
}

/** Marks the producer ids below `nextProducerId` as allocated to brokers. */
export interface ProducerIdsRecord {
  readonly kind: "producer-ids";
  /** The first producer id that is not allocated. It increases with each record. */
  readonly nextProducerId: number;
}

/** Adds a user, or replaces the credentials of one with the same `userId`. */
export interface UserRecord {
  readonly kind: "user";
  readonly user: User;
}

export interface RemoveUserRecord {
  readonly kind: "remove-user";
  readonly name: string;
}

/** Adds an ACL that does not exist, or removes one that does. */
export interface AclRecord {
  readonly kind: "acl" | "remove-acl";
  readonly acl: Acl;
}

/** Replaces a quota. Empty `values` remove it. A client id needs feature level 5. */
export interface QuotaRecord extends QuotaEntity {
  readonly kind: "quota";
  readonly values: QuotaValues;
}

/** A metadata record about a user, ACL or quota. Such records are written only from feature level 3. */
export type SecurityRecord = UserRecord | RemoveUserRecord | AclRecord | QuotaRecord;

/**
 * The kinds of resource that have settings in the metadata. Besides those that administrators set, `broker-file`
 * has the topic defaults in one broker's settings file, and `cluster-file` those of them that are in force.
 * `mirror` has a mirror's definition, and `mirror-notes` what it has copied; both need feature level 6.
 * `backup` has the Unix ms of the last `whole` and the last `partial` backup, from feature level 7.
 * For `deleted-topics`, see deleted-topics.ts. `node-memory` has a node's memory figures, from
 * feature level 8.
 */
export type SettingResourceType =
  | SettingResource["type"]
  | "broker-file"
  | "cluster-file"
  | "mirror"
  | "mirror-notes"
  | "backup"
  | "deleted-topics"
  | "node-memory";

/** One setting of a resource other than a topic. Written only from feature level 5. */
export interface SettingRecord {
  readonly kind: "setting";
  readonly resourceType: SettingResourceType;
  /** A broker id in decimal, a group id or a mirror's name. Empty for the cluster. */
  readonly resourceName: string;
  readonly key: string;
  /** The setting's value as `printValue` prints it; undefined removes the setting. */
  readonly value: string | undefined;
}

export type MetadataRecord =
  | ClusterRecord
  | FeatureLevelRecord
  | BrokerRecord
  | RemoveBrokerRecord
  | BrokerEpochsRecord
  | ControllersRecord
  | TopicRecord
  | GrowthRecord
  | PartitionRecord
  | PartitionChangeRecord
  | RemoveTopicRecord
  | RemovedTopicRecord
  | TopicConfigRecord
  | ProducerIdsRecord
  | BalanceRecord
  | SettingRecord
  | SecurityRecord;
