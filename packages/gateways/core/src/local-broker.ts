// The node's own broker, for a protocol whose clients connect to each partition's leader.

import type { BrokerApi, HealthFinding, LocalQueueApi } from "@varve/api";
import type { Acl, NodeId, PartitionId } from "@varve/model";

/** An idempotent producer's last batch. It may not be committed yet. */
export interface ProducerTail {
  readonly epoch: number;
  readonly lastSequence: number;
  readonly lastOffset: number;
}

/** A problem that a gateway reports to the cluster's health check. The broker adds its own id. */
export type GatewayFinding = Omit<HealthFinding, "brokerId">;

/**
 * Direct access to this node's broker, without permission checks. A call for a partition fails unless this node
 * leads it.
 */
export interface LocalBroker {
  readonly data: Pick<BrokerApi, "produce" | "fetch" | "listOffsets">;
  readonly queues: LocalQueueApi;
  /**
   * A partition's leader according to this node's metadata. Undefined if the partition has no leader, or is
   * unknown.
   */
  leaderOf(id: PartitionId): { readonly nodeId: NodeId; readonly epoch: number } | undefined;
  topicNames(): Iterable<string>;
  /** All ACLs in this node's metadata, for health findings only. A session's `permissions` decide about access. */
  acls(): Iterable<Acl>;
  /** Whether a user in this node's metadata has the password. Ask only for a caller who may set passwords. */
  hasPassword(user: string, password: string): Promise<boolean>;
  /** Adds findings to the cluster's health. The source runs each time health is requested. */
  addHealthSource(source: () => Iterable<GatewayFinding>): void;
  /** The first address that a broker advertises to the SDK. */
  addressOf(nodeId: NodeId): string | undefined;
  /** Every `host:port` that any broker advertises to clients. */
  advertisedAddresses(): readonly string[];
  /**
   * Returns a producer's last batch in a partition, or undefined if the log does not remember the producer.
   * @throws {ClusterError} unless this node leads the partition in that epoch.
   */
  producerTail(id: PartitionId, leaderEpoch: number, producerId: number): ProducerTail | undefined;
  /**
   * Looks up the log's latest leader epoch that is at most `epoch`, and that epoch's end offset. If there is none,
   * the epoch is -1. Its end offset is then the log start offset if this node leads the partition, and otherwise
   * 0.
   */
  endOfEpoch(id: PartitionId, epoch: number): { readonly epoch: number; readonly endOffset: number };
}
