// Record types of the metadata log, mirroring proto/varve/v1/metadata.proto. codec.ts encodes them
// and replay.ts applies them.

import type {
  Acl,
  Demotion,
  Generation,
  NamedListener,
  NodeId,
  QuotaEntity,
  QuotaValues,
  SettingResource,
  TopicId,
  User,
} from "@varve/model";
import type { BalanceRecord } from "./balance-records.ts";

/** Written once, before any other. */
export interface ClusterRecord {
  readonly kind: "cluster";
  /** A UUID as 22 characters. */
  readonly clusterId: string;
}

/** Raises the cluster's feature level. */
export interface FeatureLevelRecord {
  readonly kind: "feature-level";
  readonly level: number;
  /** See `MetadataImage.quorumId`. */
  readonly quorumId?: string | undefined;
}

/** A broker registration or, with an unchanged epoch, a change of its state, named listeners or generation. */
export interface BrokerRecord {
  readonly kind: "broker";
  readonly brokerId: NodeId;
  /** A 22-character UUID, new at each broker start. */
  readonly incarnation: string;
  /** Each registration gets an epoch above all earlier ones in the cluster. */
  readonly epoch: number;
  /** `host:port` of each gRPC listener; at least one. */
  readonly addresses: readonly string[];
  /** Client listeners of other protocols. Omitted when empty. */
  readonly listeners?: readonly NamedListener[];
  /** `host:port` of the inter-node listener; empty on a single node. */
  readonly clusterAddress: string;
  /** Placement spreads replicas across racks and hosts. Empty if unset. */
  readonly rack: string;
  readonly host: string;
  /** A 22-character UUID created with the data directory. A new id means the logs are lost. */
  readonly directoryId: string;
  /** The directory's generation in this incarnation. Omitted below level 3 and on a single node. */
  readonly generation?: Generation;
  /** A fenced broker leads no partition and is in no ISR. */
  readonly isFenced: boolean;
  /** How often this registration was fenced while the catalog existed. Omitted when 0. */
  readonly fencings?: number;
  /** Leaderships move off a draining broker, as in Kafka's controlled shutdown. */
  readonly isDraining: boolean;
  /** Omitted unless the broker is demoted, which needs `featureLevels.demotions`. */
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
  /** Higher than the epoch of any registered broker. */
  readonly lastBrokerEpoch: number;
}

/** A voter and its inter-node address. */
export interface ControllerEndpoint {
  readonly nodeId: NodeId;
  /** `host:port`. */
  readonly address: string;
}

/** Publishes the Raft voter set to brokers, replacing the previous one. */
export interface ControllersRecord {
  readonly kind: "controllers";
  /** No duplicates. */
  readonly controllers: readonly ControllerEndpoint[];
}

export interface TopicRecord {
  readonly kind: "topic";
  readonly topicId: TopicId;
  readonly name: string;
  /** See `TopicImage.relaxedUntilEpoch`. Appears only in snapshots; omitted when 0. */
  readonly relaxedUntilEpoch?: number;
}

/** A partition's replicas, ISR and leader. */
export interface PartitionState {
  /** Preferred leader first. Non-empty, without duplicates. */
  readonly replicas: readonly NodeId[];
  /** The ISR, a subset of `replicas`. Empty once all its members are fenced. */
  readonly inSyncReplicas: readonly NodeId[];
  /**
   * The ELR (KIP-966): replicas outside the ISR that hold all committed records. Empty while the
   * ISR meets its minimum.
   */
  readonly eligibleReplicas: readonly NodeId[];
  /**
   * Replaces `replicas` once these are in sync and verified. Empty unless a reassignment is in
   * progress.
   */
  readonly targetReplicas: readonly NodeId[];
  /**
   * Replicas added by the current reassignment; cancelling it removes them. Omitted when empty. From
   * feature level 6, those that are no targets are complete copies of a cancelled or replaced move.
   */
  readonly addingReplicas?: readonly NodeId[];
  /** Limits the copying to `addingReplicas`. Omitted without a limit, or without such replicas. */
  readonly throttleBytesPerSecond?: number;
  /**
   * Replicas that lost their log since they were last in the ISR. An unclean election picks them
   * last. Omitted when empty.
   */
  readonly lostReplicas?: readonly NodeId[];
  /** A member of the ISR; undefined while the partition is offline. */
  readonly leader: NodeId | undefined;
  /** Never decreases. Bumped whenever the leader or its incarnation changes. */
  readonly leaderEpoch: number;
  /** Incremented by every change to this state. */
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
  /** No duplicates. An empty list drops the topic from the image. */
  readonly holders: readonly NodeId[];
}

/** One key of a topic's configuration. */
export interface TopicConfigRecord {
  readonly kind: "topic-config";
  readonly topicId: TopicId;
  readonly key: string;
  /** In `printValue` form; undefined restores the default. */
  readonly value: string | undefined;
}

/** Marks the producer ids below `nextProducerId` as allocated to brokers. */
export interface ProducerIdsRecord {
  readonly kind: "producer-ids";
  /** Strictly increasing. */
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

/** Replaces a quota. Empty `values` remove it. A client id needs `featureLevels.clientQuotas`. */
export interface QuotaRecord extends QuotaEntity {
  readonly kind: "quota";
  readonly values: QuotaValues;
}

/** Written only from `featureLevels.security`. */
export type SecurityRecord = UserRecord | RemoveUserRecord | AclRecord | QuotaRecord;

/**
 * Besides the resources of administrators: `broker-file` has the topic defaults in one broker's
 * settings file, and `cluster-file` those of them that are in force. `mirror` has a mirror's definition,
 * and `mirror-notes` what it has copied; both need `featureLevels.mirrors`. `backup` has the Unix ms of the last
 * `whole` and the last `partial` backup, from `featureLevels.backupTimes`. For `deleted-topics`, see deleted-topics.ts.
 */
export type SettingResourceType =
  | SettingResource["type"]
  | "broker-file"
  | "cluster-file"
  | "mirror"
  | "mirror-notes"
  | "backup"
  | "deleted-topics";

/** One setting of a resource other than a topic. Written only from `featureLevels.settings`. */
export interface SettingRecord {
  readonly kind: "setting";
  readonly resourceType: SettingResourceType;
  /** A broker id in decimal, a group id or a mirror's name. Empty for the cluster. */
  readonly resourceName: string;
  readonly key: string;
  /** In `printValue` form; undefined removes the setting. */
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
  | PartitionRecord
  | PartitionChangeRecord
  | RemoveTopicRecord
  | RemovedTopicRecord
  | TopicConfigRecord
  | ProducerIdsRecord
  | BalanceRecord
  | SettingRecord
  | SecurityRecord;
