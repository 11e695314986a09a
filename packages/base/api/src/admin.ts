// Request and response types for administration: topics, configs, offsets and cluster health.

import type {
  AclResource,
  DemotionCause,
  Growth,
  NodeId,
  Offset,
  PartitionId,
  PendingEnd,
  PipelineTopic,
  TimeRange,
  TopicId,
} from "@varve/model";
import type { Isolation } from "./data.ts";
import type { Outcome } from "./outcome.ts";
import type { SettingSource } from "./settings.ts";

export interface BrokerDescription {
  readonly id: NodeId;
  /** The `host:port` at which clients reach the broker. */
  readonly address: string;
  /** The broker epoch, which rises each time the broker registers with the controller. */
  readonly epoch: number;
}

export interface ClusterDescription {
  readonly clusterId: string;
  readonly controllerId: NodeId;
  readonly brokers: readonly BrokerDescription[];
  /** Set if the responding broker is demoted or has a stale view. The SDK then prefers another broker. */
  readonly isDegraded?: boolean | undefined;
}

/** A broker as an operator sees it. */
export interface BrokerHealth extends BrokerDescription {
  /** The broker's rack or zone, a failure domain for replica placement; empty if not configured. */
  readonly rack: string;
  /**
   * The machine that the broker runs on, a failure domain for replica placement; empty if not
   * configured.
   */
  readonly host: string;
  /** Whether the controller has lost contact with the broker, which then leads nothing and is in no ISR. */
  readonly isFenced: boolean;
  /** Whether the broker is giving up its leaderships so that it can stop. */
  readonly isDraining: boolean;
  /**
   * Why the broker is demoted, which means that it leads no partition and is in no ISR where another broker could
   * take its place. Absent unless it is demoted.
   */
  readonly demotedFor?: DemotionCause | undefined;
  /** The advertised `host:port` of each of the broker's Kafka listeners. */
  readonly kafkaAddresses?: readonly string[];
}

/** Partitions that fail one health check. */
export interface AffectedPartitions {
  readonly count: number;
  /** The first 100 affected partitions, ordered by topic name. */
  readonly first: readonly { readonly topicName: string; readonly id: PartitionId }[];
}

/** A member of the controller quorum. Its process may also run a broker. */
export interface ControllerHealth {
  readonly id: NodeId;
  /** Whether the responding broker can reach this controller. See also `ClusterHealth.view`. */
  readonly isUp: boolean;
}

/** Something that one broker knows to be wrong, and that the metadata does not show. */
export interface HealthFinding {
  /** A stable name of the finding for programs to match, such as "disk-full". */
  readonly kind: string;
  /** A problem makes the cluster unhealthy; a warning does not. */
  readonly severity: "problem" | "warning";
  /** What is wrong, as text for an operator. */
  readonly what: string;
  /** What the operator should do about the finding. */
  readonly next: string;
  /** The broker that reports the finding. */
  readonly brokerId: NodeId;
  /**
   * The topics, groups and transactional ids that the finding mentions. Only a caller who may
   * describe them all sees it.
   */
  readonly resources: readonly AclResource[];
  /** The error that a client reports. Only a caller who may read all topics in `resources` sees it. */
  readonly clientError?: string | undefined;
}

/** Cluster health as seen by one broker. */
export interface ClusterHealth {
  readonly clusterId: string;
  /**
   * The cluster's feature level, like Kafka's `metadata.version`.
   */
  readonly featureLevel?: number | undefined;
  /** The active controller; undefined if none responds. */
  readonly controllerId: NodeId | undefined;
  readonly controllers: readonly ControllerHealth[];
  /** All registered brokers, including those that are fenced. */
  readonly brokers: readonly BrokerHealth[];
  readonly partitionCount: number;
  readonly leaderless: AffectedPartitions;
  /** The partitions whose ISR is smaller than their replica set. */
  readonly underReplicated: AffectedPartitions;
  /**
   * The partitions with fewer in-sync replicas than `min.insync.replicas`, which reject `acks=all`
   * writes.
   */
  readonly belowMinInSync: AffectedPartitions;
  /**
   * Up to 100 problems and warnings that individual brokers report, problems first. A broker that
   * is down or slow reports none.
   */
  readonly findings?: readonly HealthFinding[] | undefined;
  /**
   * The responding broker, and the time since its metadata was last known to be current. A report from a stale
   * view says nothing reliable about other nodes. With `isCutOff` the fault is probably that broker's own, so
   * controllers that it cannot reach may be running.
   */
  readonly view?:
    | { readonly brokerId: NodeId; readonly ageMs: number; readonly isStale: boolean; readonly isCutOff: boolean }
    | undefined;
}

/** One broker's produce and fetch totals since it started. Replication is not counted. */
export interface BrokerTraffic {
  /** When the broker read the counters, in Unix milliseconds. */
  readonly timeMs: number;
  readonly producedRecords: number;
  /** The total size of the produced record batches, as stored. */
  readonly producedBytes: number;
  readonly fetchedBytes: number;
  /** The CPU time of the broker's process, including replication. Absent from 0.5.0 and from a test cluster. */
  readonly cpuMs?: number | undefined;
  /** How long the broker's main thread has not been idle. Absent when `cpuMs` is. */
  readonly busyMs?: number | undefined;
}

export interface ReplicaSize {
  /** The total size of the replica's local segments. */
  readonly bytes: number;
  /** The number of offsets from the log's start to the high watermark that this replica knows. */
  readonly records: number;
  /** The sizes of the partition's local and remote parts. Only the leader of a tiered partition reports them. */
  readonly tier?: TierSizes | undefined;
}

/** A tiered partition's local and remote part, which may overlap. */
export interface TierSizes {
  /** The first offset on the leader's disk. */
  readonly localStartOffset: Offset;
  /** The offset after the last uploaded record. */
  readonly remoteEndOffset: Offset;
  readonly remoteBytes: number;
  readonly remoteSegments: number;
  /** The size of the closed segments that are not uploaded yet. */
  readonly pendingBytes: number;
}

/** An offset range of one replica. */
export interface ReplicaRange {
  readonly id: PartitionId;
  /** The offset at which the range starts. The range includes the whole batch that contains it. */
  readonly from: Offset;
  /**
   * The offset at which the range ends, excluding any batch that extends past it. It must be committed, or healthy
   * replicas may differ.
   */
  readonly below: Offset;
}

/**
 * The checksum of an offset range of one replica. Replicas with equal checksums hold the same data.
 */
export interface RangeChecksum {
  /** CRC-32C over the batch headers, each of which includes the CRC of its records. */
  readonly checksum: number;
  /**
   * The offset at which the next call continues. Long ranges are paged, at the same boundaries on
   * every replica.
   */
  readonly nextOffset: Offset;
  readonly byteLength: number;
  /**
   * The offset up to which the log is compacted, if that affects the range. Below it, `checksum`
   * and `byteLength` leave out tombstones. Two checksums are comparable only if this offset is
   * equal.
   */
  readonly cleanedOffset?: Offset;
}

export interface TopicSummary {
  readonly name: string;
  readonly topicId: TopicId;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  /** The stream-processing pipeline that owns the topic, if it is a changelog or a repartition topic. */
  readonly pipeline?: PipelineTopic | undefined;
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
  /** The target of a reassignment in progress, preferred leader first; otherwise empty. */
  readonly targetReplicas: readonly NodeId[];
}

export interface TopicDescription {
  readonly name: string;
  readonly topicId: TopicId;
  readonly partitions: readonly PartitionDescription[];
  /** The topic's growths that retention has not passed, oldest first. Omitted if there are none. */
  readonly growths?: readonly Growth[] | undefined;
  /** Set with `growths` while a mirror copies the topic. A log that ends below a growth point will still reach it. */
  readonly isMirrored?: boolean | undefined;
  /** The stream-processing pipeline that owns the topic, if it is a changelog or a repartition topic. */
  readonly pipeline?: PipelineTopic | undefined;
}

/**
 * The version of the metadata from which a broker responded about topics. It tells which of two responses is
 * newer, as topic ids cannot.
 */
export interface MetadataVersion {
  /** The id of the controller quorum that wrote the metadata. Indexes of different quorums cannot be compared. */
  readonly quorumId: string;
  /** The last entry of the metadata log that the broker had applied. */
  readonly index: number;
  readonly brokerId: NodeId;
}

/** The result of looking up, creating or deleting a topic. A denied or invalid request may have no version. */
export type TopicOutcome<T> = Outcome<T> & {
  readonly metadataVersion?: MetadataVersion | undefined;
  /** Set by a lookup that has found the topic. */
  readonly recordLimits?: RecordLimits | undefined;
};

/** What a topic demands of each record, so that a producer can check a list before it sends any of it. */
export interface RecordLimits {
  /** The topic's `max.message.bytes`. */
  readonly batchBytesMax: number;
  /** The topic's `segment.bytes`. */
  readonly segmentBytes: number;
  /** Whether the topic is compacted. */
  readonly needsKey: boolean;
  /** The earliest and latest timestamps that the broker accepted when it responded. Infinite without a bound. */
  readonly timestampMsMin: number;
  readonly timestampMsMax: number;
  /** Whether records are deleted by age although the topic does not set `retention.ms`. */
  readonly expiresByDefault: boolean;
  /** Whether the topic has `key.index`, so that each key must be in the partition of its hash. */
  readonly hasKeyIndex: boolean;
  /** Whether the topic has `job.steps`, so that it also holds the steps and events of its jobs. */
  readonly hasSteps: boolean;
}

export type TopicReference = { readonly name: string } | { readonly topicId: TopicId };

/** The replicas of each new partition, preferred leader first. */
export type ReplicaAssignments = readonly (readonly NodeId[])[];

/** A topic's new partition count, optionally with the replicas of the added partitions. */
export type PartitionTarget = number | { readonly partitionCount: number; readonly assignments: ReplicaAssignments };

export interface NewTopic {
  readonly name: string;
  /** The number of partitions. Undefined takes the cluster's default. */
  readonly partitionCount: number | undefined;
  readonly replicationFactor: number | undefined;
  /** Topic config overrides, unparsed. */
  readonly config: ReadonlyMap<string, string>;
  /** The replicas of each partition. They replace automatic placement, and the defaults of both counts. */
  readonly assignments?: ReplicaAssignments;
  /** Whether existing work needs this topic for its dead letters. A node that is short of memory still creates it. */
  readonly isDeadLetter?: boolean | undefined;
}

export interface DeletedTopic {
  readonly name: string;
  readonly topicId: TopicId;
}

export interface ConfigEntry {
  readonly key: string;
  readonly value: string;
  /** Whether the topic overrides this setting. */
  readonly isSet: boolean;
  /** The value that the setting has if the topic does not override it. */
  readonly defaultValue: string;
  /** Where `defaultValue` comes from: "cluster" or "file". Absent for the built-in default. */
  readonly defaultSource?: SettingSource;
  /** A description of the setting. */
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
  /** The partition's new first offset, below which records are deleted. Undefined stands for the high watermark. */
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
  /**
   * Where the log ends for this lookup: with "read-committed", at the last stable offset. Default
   * "read-uncommitted".
   */
  readonly isolation?: Isolation | undefined;
  /** Whether a lookup that needs a {@link PendingEnd} returns what is known, instead of OFFSET_NOT_AVAILABLE. */
  readonly allowsPendingEnd?: boolean | undefined;
  /** Whether "latest" returns, as `timestampMs`, a time after which nothing was written to the partition. */
  readonly wantsWriteTime?: boolean | undefined;
  /** A search that "latest" also runs. */
  readonly timeScan?: TimeScan | undefined;
}

/** A search for the records of a time range, among the offsets from `from` up to `until`, exclusive. */
export interface TimeScan extends TimeRange {
  readonly from: Offset;
  readonly until: Offset;
}

export interface TimeScanResult {
  /** The searched records of the time range lie from `first` up to `end`, exclusive. Undefined if there is none. */
  readonly first: Offset | undefined;
  readonly end: Offset | undefined;
  /** Where the search has stopped. A request reads a limited amount, so the caller continues here. */
  readonly scannedTo: Offset;
}

export interface ListedOffset {
  /**
   * The offset that was found, or undefined if no record is as recent as the requested time. If the match may lie
   * in a corrupt range, this is the range's start.
   */
  readonly offset: Offset | undefined;
  readonly timestampMs: number | undefined;
  readonly leaderEpoch: number;
  /** The offset of the first of the transaction markers that end the log, if it ends in any. Set only for "latest". */
  readonly recordsEnd?: Offset | undefined;
  /** Set if the result covers only the records that are known to be committed. Needs `allowsPendingEnd`. */
  readonly pendingEnd?: PendingEnd | undefined;
  /** Absent if the broker has ignored the entry's `timeScan`. */
  readonly timeScan?: TimeScanResult | undefined;
}

export interface QuorumReplica {
  readonly nodeId: NodeId;
  /** The `host:port` of the controller's inter-node listener; empty on a single node. */
  readonly address: string;
  /** Whether the controller votes. False for a learner, which is still catching up. */
  readonly isVoter: boolean;
  /** The last metadata log index that this controller is known to hold; 0 until it responds to the current leader. */
  readonly matchIndex: number;
}

/** The controllers' Raft state, as the active controller sees it. */
export interface QuorumDescription {
  readonly leaderId: NodeId;
  readonly term: number;
  readonly commitIndex: number;
  readonly replicas: readonly QuorumReplica[];
}
