// What a gateway needs to know of its cluster before it acts as the node or creates a topic.

import type { CatalogApi, LocalQueueApi, OnceAppender } from "@varve/api";
import type { ClusterError, Failure, NodeId, TopicConfig, TopicId } from "@varve/model";

export interface ReplicaCounts {
  /** The replication factor for a new topic: `default.replication.factor`, or 1 on a node that no other can join. */
  readonly wanted: number;
  /** The number of registered brokers, including those that are down. The brokers of one node count as one. */
  readonly brokers: number;
  readonly controllers: number;
}

export interface LocalReplica {
  readonly partition: number;
  readonly logStart: number;
  /** The size of the replica's segments on this node's disk. */
  readonly bytes: number;
}

export interface TopicLeaders {
  readonly topicId: TopicId;
  readonly partitions: Iterable<
    readonly [number, { readonly leader: NodeId | undefined; readonly replicas: readonly NodeId[] }]
  >;
}

export interface ClusterView {
  /** The queue API of this node's own broker. */
  readonly queues: Pick<LocalQueueApi, "subscribe" | "listMember">;
  /** Why this node sends its clients to other nodes at present, if it does. */
  unavailable?(): string | undefined;
  /**
   * Watches a request in progress. Calls `fail` once if the request has waited for some seconds, and this node
   * cannot reach the rest of the cluster.
   * @returns the function to call when the request has ended.
   */
  watchRequest?(fail: (error: ClusterError) => void): () => void;
  /** The member id under which this node acquires records from share groups for its clients. See `nodeMemberId`. */
  readonly memberId: string;
  /** Returns the leaders of a topic's partitions. The result is the same object until the topic changes. */
  leadersOf(topicName: string): TopicLeaders | undefined;
  /**
   * Whether the name contains `.` or `_`, and equals an existing topic's name if those two characters count as
   * equal.
   */
  collides(topicName: string): boolean;
  /**
   * Yields, for each change of this node's metadata, the names of the topics that changed.
   * @throws the signal's reason.
   */
  topicChanges(signal: AbortSignal): AsyncIterable<readonly string[]>;
  readonly appender: OnceAppender;
  readonly catalog: CatalogApi;
  /** The share groups that read the topic. Linearizable. */
  groupsOn(topicId: TopicId, signal: AbortSignal): Promise<string[]>;
  replicaCounts(): ReplicaCounts;
  topicDefaults(): TopicConfig;
  /**
   * The free space on this node's disk.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE
   */
  freeDiskBytes(): Promise<number>;
  /** The partitions of the topic that this node stores. */
  localReplicas(topicName: string): readonly LocalReplica[];
  /**
   * Why every partition of the topic rejects records, as far as this node can tell: its disk is nearly full and no
   * other replica can take over, or a queue's backlog has filled its replica.
   */
  writeRejection(topicName: string): Failure | undefined;
  /** Resolves once this node's metadata has every change that was committed before the call. */
  catchUp(signal: AbortSignal): Promise<void>;
  /** Has the cluster add the missing replicas of a topic that is about to be created, once brokers register. */
  growLater(name: string, signal: AbortSignal): Promise<void>;
}
