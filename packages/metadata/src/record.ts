// What the metadata log holds: one tagged union, the words of proto/varve/v1/metadata.proto with our types. Bytes are codec.ts's,
// meaning is replay.ts's.

import type { NodeId, TopicId } from "@varve/model";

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

/** A broker has registered, or registered again with a new incarnation; or, in the same epoch, it is fenced, drained or neither. */
export interface BrokerRecord {
  readonly kind: "broker";
  readonly brokerId: NodeId;
  /** A UUID as 22 characters, drawn at each start of the broker. */
  readonly incarnation: string;
  /** Of a registration: above every broker epoch before it. */
  readonly epoch: number;
  /** `host:port` for clients, one for each of its listeners; at least one. */
  readonly addresses: readonly string[];
  /** `host:port` for the other nodes of the cluster; empty when it is alone. */
  readonly clusterAddress: string;
  /** Failure domains: replicas of one partition are kept apart. Empty where nothing is said. */
  readonly rack: string;
  readonly host: string;
  /** A UUID as 22 characters, drawn when its data directory was made: another one means that its logs are gone. */
  readonly directoryId: string;
  /** It leads nothing and is in no in-sync set. */
  readonly isFenced: boolean;
  /** It is to lead nothing, so that it can stop. */
  readonly isDraining: boolean;
}

/** A broker that will not come back; it has no replicas. */
export interface RemoveBrokerRecord {
  readonly kind: "remove-broker";
  readonly brokerId: NodeId;
}

/** Which epochs were given to brokers that are there no more: only snapshots hold it. */
export interface BrokerEpochsRecord {
  readonly kind: "broker-epochs";
  /** Above those of all brokers that are registered. */
  readonly lastBrokerEpoch: number;
}

/** A controller that votes, and where the nodes of the cluster reach it. */
export interface ControllerPlace {
  readonly nodeId: NodeId;
  /** `host:port`. */
  readonly address: string;
}

/** The quorum's own log says who votes; this says it to brokers. Replaces the one before. */
export interface ControllersRecord {
  readonly kind: "controllers";
  /** None twice. */
  readonly controllers: readonly ControllerPlace[];
}

export interface TopicRecord {
  readonly kind: "topic";
  readonly topicId: TopicId;
  readonly name: string;
  /** As `TopicImage` has it: only snapshots hold it; absent where it is 0. */
  readonly relaxedUntilEpoch?: number;
}

/** Who holds a partition, who of them is in sync, who leads. */
export interface PartitionState {
  /** The preferred leader first; at least one, none twice. */
  readonly replicas: readonly NodeId[];
  /** Some of `replicas`; none while nobody of them is there. */
  readonly inSyncReplicas: readonly NodeId[];
  /** Some of the other `replicas`: known to hold everything that is committed. None while enough are in sync. Source: KIP-966. */
  readonly eligibleReplicas: readonly NodeId[];
  /** What `replicas` is to become when all of these are in sync; empty when nothing moves. */
  readonly targetReplicas: readonly NodeId[];
  /** Those of `replicas` that came with the reassignment under way, and go again when it is taken back; absent when there are none. */
  readonly addingReplicas?: readonly NodeId[];
  /** Those of `replicas` whose log is gone since they were in sync last; absent when there are none. Where losses are accepted, others lead before them. */
  readonly lostReplicas?: readonly NodeId[];
  /** One of `inSyncReplicas`; undefined while nobody leads. */
  readonly leader: NodeId | undefined;
  /** Never falls; rises whenever another broker, or another incarnation of the same one, is to lead. */
  readonly leaderEpoch: number;
  /** One more with each change of any of the above. */
  readonly partitionEpoch: number;
}

/** A new partition, numbered on from those that its topic has. */
export interface PartitionRecord extends PartitionState {
  readonly kind: "partition";
  readonly topicId: TopicId;
  readonly partition: number;
}

/** Another state of a partition that is there. */
export interface PartitionChangeRecord extends PartitionState {
  readonly kind: "partition-change";
  readonly topicId: TopicId;
  readonly partition: number;
}

export interface RemoveTopicRecord {
  readonly kind: "remove-topic";
  readonly topicId: TopicId;
}

/** Who may still hold logs of a removed topic. */
export interface RemovedTopicRecord {
  readonly kind: "removed-topic";
  readonly topicId: TopicId;
  /** None twice; empty when all have dropped theirs, and the topic is forgotten. */
  readonly holders: readonly NodeId[];
}

/** One key of a topic's configuration. */
export interface TopicConfigRecord {
  readonly kind: "topic-config";
  readonly topicId: TopicId;
  readonly key: string;
  /** As `printValue` prints it; undefined puts the default in force again. */
  readonly value: string | undefined;
}

/** Producer ids below `nextProducerId` are handed out, or will be by the broker that asked for their block. */
export interface ProducerIdsRecord {
  readonly kind: "producer-ids";
  /** Above the one before. */
  readonly nextProducerId: number;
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
  | ProducerIdsRecord;
