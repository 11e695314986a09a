// Topics, configurations, offsets, the cluster: everything that is not the data path.

import type { Failure, NodeId, Offset, PartitionId, TopicId } from "@varve/model";

/** An item of an answer that holds several. */
export type Outcome<T> = { readonly kind: "ok"; readonly value: T } | { readonly kind: "failed"; readonly failure: Failure };

export interface BrokerDescription {
  readonly id: NodeId;
  readonly address: string;
  readonly epoch: number;
}

export interface ClusterDescription {
  readonly clusterId: string;
  readonly controllerId: NodeId;
  readonly brokers: readonly BrokerDescription[];
}

/** A broker as an operator sees it. */
export interface BrokerHealth extends BrokerDescription {
  /** Failure domains; empty where nothing is said. */
  readonly rack: string;
  readonly host: string;
  /** The controller has not heard from it: it leads nothing and is in no in-sync set. */
  readonly isFenced: boolean;
  /** It leads nothing, so that it can stop. */
  readonly isDraining: boolean;
}

/** Partitions that want something. */
export interface AffectedPartitions {
  readonly count: number;
  /** At most a hundred of them, in the order of their topics' names. */
  readonly first: readonly { readonly topicName: string; readonly id: PartitionId }[];
}

/** A member of the quorum; its process may be a broker's, too. */
export interface ControllerHealth {
  readonly id: NodeId;
  /** It answers the broker that was asked. */
  readonly isUp: boolean;
}

/** How the cluster is, as one broker knows it. */
export interface ClusterHealth {
  readonly clusterId: string;
  /** Absent from a broker that predates feature levels, which implies level 1. */
  readonly featureLevel?: number | undefined;
  /** The active controller; undefined while none answers. */
  readonly controllerId: NodeId | undefined;
  readonly controllers: readonly ControllerHealth[];
  /** Also those that are fenced. */
  readonly brokers: readonly BrokerHealth[];
  readonly partitionCount: number;
  /** Nobody leads them. */
  readonly leaderless: AffectedPartitions;
  /** Some of their replicas are not in sync. */
  readonly underReplicated: AffectedPartitions;
  /** They take no writes of `acks=all`. */
  readonly belowMinInSync: AffectedPartitions;
}

/** Records of one replica. */
export interface ReplicaRange {
  readonly id: PartitionId;
  /** In the batch where it begins. */
  readonly from: Offset;
  /** No batch that reaches past it; committed, or replicas may rightly differ. */
  readonly below: Offset;
}

/** What a replica holds of a range. Replicas that give the same answer hold the same bytes. */
export interface RangeChecksum {
  /** CRC-32C over the headers of the batches, in each of which is that of its records. */
  readonly checksum: number;
  /** Behind the last batch of it: a long range is answered in parts, which are the same everywhere. */
  readonly nextOffset: Offset;
  readonly byteLength: number;
  /**
   * Present if the range is compacted. Below it, `checksum` and `byteLength` cover the records
   * other than tombstones. Checksums are comparable only if this is equal.
   */
  readonly cleanedOffset?: Offset;
}

export interface TopicSummary {
  readonly name: string;
  readonly topicId: TopicId;
  readonly partitionCount: number;
  readonly replicationFactor: number;
}

export interface TopicPage {
  readonly topics: readonly TopicSummary[];
  readonly more: boolean;
}

export interface PartitionDescription {
  readonly partition: number;
  readonly leader: NodeId | undefined;
  readonly leaderEpoch: number;
  readonly replicas: readonly NodeId[];
  readonly inSyncReplicas: readonly NodeId[];
  /** Where a reassignment that is under way puts the replicas, the preferred leader first; empty when they stay. */
  readonly targetReplicas: readonly NodeId[];
}

export interface TopicDescription {
  readonly name: string;
  readonly topicId: TopicId;
  readonly partitions: readonly PartitionDescription[];
}

/** A topic by either of its identities. */
export type TopicReference = { readonly name: string } | { readonly topicId: TopicId };

export interface NewTopic {
  readonly name: string;
  /** Undefined takes the cluster's default. */
  readonly partitionCount: number | undefined;
  readonly replicationFactor: number | undefined;
  /** Keys and texts of the topic configuration table. */
  readonly config: ReadonlyMap<string, string>;
}

export interface DeletedTopic {
  readonly name: string;
  readonly topicId: TopicId;
}

export interface ConfigEntry {
  readonly key: string;
  readonly value: string;
  readonly isSet: boolean;
  readonly defaultValue: string;
  readonly about: string;
}

export interface ConfigChange {
  readonly topicName: string;
  readonly set: ReadonlyMap<string, string>;
  readonly unset: readonly string[];
  readonly validateOnly: boolean;
}

export interface DeleteRecordsEntry {
  readonly id: PartitionId;
  /** The new first offset; undefined is the high watermark. */
  readonly before: Offset | undefined;
}

export type OffsetPosition =
  | { readonly kind: "earliest" }
  | { readonly kind: "latest" }
  | { readonly kind: "timestamp"; readonly timestampMs: number };

export interface ListOffsetsEntry {
  readonly id: PartitionId;
  readonly position: OffsetPosition;
  readonly leaderEpoch: number | undefined;
}

export interface ListedOffset {
  /** Undefined: no record is that new. Where damaged records may be the first of a time, the first of them. */
  readonly offset: Offset | undefined;
  readonly timestampMs: number | undefined;
  readonly leaderEpoch: number;
}

export interface ProducerIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
}
