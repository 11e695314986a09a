// Read-only views of a broker and its metadata, for transports in the same process.

import type { NodeId, PartitionId, ServerConfig, TopicConfig, TopicConfigKey, TopicId } from "@varve/model";
import type { BrokerHealth, PartitionDescription, QuorumDescription } from "./admin.ts";
import type { SettingLayer } from "./settings.ts";

export interface PartitionView extends Omit<PartitionDescription, "partition"> {
  /** Replicas outside the ISR that hold all committed records (KIP-966). */
  readonly eligibleReplicas: readonly NodeId[];
  /** Replicas that the current reassignment has added. */
  readonly addingReplicas?: readonly NodeId[];
}

/**
 * A read-only view of a topic's metadata. It is immutable and shared with the broker's own, so taking one copies
 * nothing.
 */
export interface TopicView {
  readonly name: string;
  readonly topicId: TopicId;
  readonly partitions: Pick<ReadonlyMap<number, PartitionView>, "get" | "size"> &
    Iterable<readonly [number, PartitionView]>;
  readonly config: TopicConfig;
  /** The settings that override a default. */
  readonly configTexts: Iterable<readonly [string, string]>;
}

export interface ActiveProducer {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** The sequence number of the producer's last record; -1 if there is none. */
  readonly lastSequence: number;
  /** The timestamp of the producer's last batch, in Unix milliseconds; -1 if there is none. */
  readonly lastTimestampMs: number;
  /** The epoch of the coordinator that wrote the producer's last transaction marker; -1 if there is none. */
  readonly coordinatorEpoch: number;
  /** The first offset of the producer's open transaction; -1 if there is none. */
  readonly transactionStart: number;
}

export interface DiskSpace {
  readonly totalBytes: number;
  readonly freeBytes: number;
}

export interface InspectionApi {
  /** This node's settings. */
  readonly settings: ServerConfig;
  viewTopic(name: string): TopicView | undefined;
  /** Lists the topics in name order, including internal ones. */
  viewTopics(): Iterable<TopicView>;
  /**
   * The cluster's defaults that a topic with this name and these overrides inherits, by precedence.
   * Omits the built-in ones.
   */
  inheritedValues(topic: Pick<TopicView, "name" | "configTexts">): ReadonlyMap<TopicConfigKey, readonly SettingLayer[]>;
  /** The ids of the consumer groups that have settings. */
  configuredGroups(): Iterable<string>;
  /** Lists the registered brokers, including fenced ones, that have the client listener which this API serves. */
  registeredBrokers(): readonly BrokerHealth[];
  /**
   * Resolves when the views include every change that was committed before the call.
   * @throws {ClusterError} NOT_CONTROLLER if no controller responds; the signal's reason.
   */
  syncMetadata(signal: AbortSignal): Promise<void>;
  /** Asks the active controller for the quorum's Raft state. */
  describeQuorum(signal: AbortSignal): Promise<QuorumDescription>;
  /**
   * The total and free space of the file system that holds the data directory.
   * @throws {ClusterError} KAFKA_STORAGE_ERROR
   */
  diskSpace(): Promise<DiskSpace>;
  /** The size of the local replica's segments; undefined if this broker has no replica. */
  replicaBytes(id: PartitionId): number | undefined;
  /**
   * Lists the producers that a local replica, leader or follower, remembers.
   * @throws {ClusterError} NOT_LEADER_OR_FOLLOWER if this broker has no replica.
   */
  activeProducers(id: PartitionId): readonly ActiveProducer[];
}
