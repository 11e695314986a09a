// The options with which a node creates its broker, and the interface that the broker offers to the node.

import type {
  BrokerApi,
  BrokerRegistration,
  BrokerTransactionApi,
  Catalog,
  CatalogPeerApi,
  CoordinatorApi,
  DuplicateReport,
  FollowerMessage,
  HealthFinding,
  IntactBatchesQuery,
  IntactCopies,
  LeaderMessage,
  LocalQueueApi,
  LogBounds,
  LogPosition,
  LogPositionQuery,
  LogSizes,
  MemoryReport,
  MemorySummary,
  MirrorPeerApi,
  OnceAppender,
  PeerIdentity,
  PeerStream,
  PeerStreamEvents,
  ProducerStateQuery,
  QueuePeerApi,
  RemoteSegmentQuery,
  ReplicaStart,
  ScheduleStore,
  SecurityStore,
  TransactionPeerApi,
  VerifiedRange,
  VerifyLogQuery,
} from "@varve/api";
import type { HighWatermarkCheckpoint } from "@varve/log";
import type { MetadataImage } from "@varve/metadata";
import type { Failure, ListenerId, NodeId, PartitionId, ServerConfig, TopicId } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { HeapGauge, LimitWatcher, MeasureCapacity, StateMemory } from "@varve/runtime";
import type { CallGateway } from "./context.ts";
import type { GroupOptions } from "./groups/group-coordinator.ts";
import type { HealthSource } from "./health-sources.ts";
import type { StartMirrors } from "./mirror/mirror-host.ts";
import type { ProcessUsage } from "./observations/resource-monitor.ts";
import type { QueueRates } from "./queues/monitoring/delivery-rates.ts";
import type { ScheduleOptions } from "./schedules/context.ts";
import type { ClientRedirects } from "./view/client-redirects.ts";
import type { ViewMonitor } from "./view/view-monitor.ts";

export interface BrokerOptions {
  readonly nodeId: NodeId;
  /** A unique id of this start of the broker's process. */
  readonly incarnation: string;
  /** The broker's rack. Like `host`, it is a failure domain over which replicas are spread. */
  readonly rack: string;
  readonly host: string;
  readonly heartbeatIntervalMs: number;
  /** How long a follower may lag before it is removed from the ISR (`replica.lag.time.max.ms`). */
  readonly lagTimeMaxMs: number;
  readonly groups: GroupOptions;
  readonly schedules: ScheduleOptions;
  readonly settings: ServerConfig;
  /** Lets retention ask the MQTT nodes what their sessions need. Absent in a cluster without gateways. */
  readonly callGateway?: CallGateway | undefined;
  /** Starts the service that copies topics from other clusters. Without it, the broker runs no mirrors. */
  readonly startMirrors?: StartMirrors | undefined;
  /**
   * The stored high watermarks from which partitions start. Absent on a single node, where the whole log is
   * committed.
   */
  readonly checkpoint?: Pick<HighWatermarkCheckpoint, "restore"> | undefined;
  /**
   * Returns this node's wall clock minus that of most other nodes, or undefined while the error is tolerable or
   * unknown.
   */
  readonly clockErrorMs?: (() => number | undefined) | undefined;
  /**
   * Checks the node's wall clock at startup. The broker takes on no partition until the promise resolves. The
   * function returns undefined if the clock is known to be right.
   */
  readonly checkClock?: (() => Promise<void> | undefined) | undefined;
  /** Returns the CPU and disk use of the process. Absent if the broker shares its process, as in tests. */
  readonly processUsage?: (() => ProcessUsage) | undefined;
  /** Measures the node's memory, to size the memory budget. Without it, the budget is unlimited. */
  readonly memoryCapacity?: MeasureCapacity | undefined;
  /** Measures the memory that state takes, if the broker has its own process. Otherwise the budget adds up estimates. */
  readonly heapGauge?: HeapGauge | undefined;
  /** Whether the node has been told to stop. */
  readonly isStopping?: (() => boolean) | undefined;
  /** Called with each committed metadata image, in order, before it is applied. */
  readonly onImage?: (image: MetadataImage, index: number) => void;
}

export type AdvertisedAddresses = Pick<BrokerRegistration, "addresses" | "listeners" | "clusterAddress">;

export interface Broker {
  /** A unique id of this start of the broker's process. */
  readonly incarnation: string;
  /** The API for one client listener. Responses hold each broker's address on that listener. */
  api(listener: ListenerId): BrokerApi;
  groupApi(listener: ListenerId): CoordinatorApi;
  transactionApi(listener: ListenerId): BrokerTransactionApi;
  readonly queueApi: LocalQueueApi;
  readonly schedules: ScheduleStore;
  /** The cluster's internal key-value store, for code inside the node. It checks no permissions. */
  readonly catalog: Catalog;
  readonly appender: OnceAppender;
  /** Lets other parts of the node, such as a gateway, report findings in the cluster's health. */
  addHealthSource(source: HealthSource): void;
  readonly memory: StateMemory & { summary(): MemorySummary };
  readonly limits: LimitWatcher;
  /**
   * Serves other brokers' calls to the partitions of the catalog (the internal key-value store) that this broker
   * leads.
   */
  readonly catalogPeerApi: CatalogPeerApi;
  readonly transactionPeerApi: TransactionPeerApi;
  readonly queuePeerApi: QueuePeerApi;
  readonly mirrorPeerApi: MirrorPeerApi;
  /** Reads and changes users, ACLs and quotas. It checks no permissions. */
  readonly security: SecurityStore;
  /**
   * Registers the broker and follows the metadata. Resolves once the registration is applied locally.
   * @throws the signal's reason; {ClusterError} if registration fails permanently.
   */
  start(advertised: AdvertisedAddresses, signal: AbortSignal): Promise<void>;
  /** Serves a replication stream that a follower has opened. Implements `PeerApi.acceptReplication`. */
  acceptReplication(from: PeerIdentity, stream: PeerStream<LeaderMessage>): PeerStreamEvents<FollowerMessage>;
  /** Returns this broker's own health findings. Implements `NodeApi.healthFindings`. */
  healthFindings(signal: AbortSignal): Promise<readonly HealthFinding[]>;
  /** Accepts a peer's memory report, and responds with this node's own. Implements `NodeApi.exchangeMemory`. */
  exchangeMemory(report: MemoryReport): MemoryReport;
  /** Records a report that two processes use the same node id. Implements `NodeApi.reportDuplicate`. */
  reportDuplicate(report: DuplicateReport): void;
  /** Returns where the logs that this broker leads start and end. Implements `NodeApi.logBounds`. */
  logBounds(ids: readonly PartitionId[]): readonly LogBounds[];
  /** Implements `NodeApi.committedBounds`. */
  committedBounds(ids: readonly PartitionId[], signal: AbortSignal): Promise<readonly LogBounds[]>;
  /** Returns the sizes of local logs, and the spare disk space. Implements `NodeApi.logSizes`. */
  logSizes(ids: readonly PartitionId[]): Promise<LogSizes>;
  /** Checks a range of a local log for corruption. Implements `NodeApi.verifyLog`. */
  verifyLog(query: VerifyLogQuery): Promise<VerifiedRange>;
  /** Reads intact batches, with which another replica repairs its log. Implements `NodeApi.readIntactBatches`. */
  readIntactBatches(query: IntactBatchesQuery): Promise<IntactCopies>;
  /** Returns the producer state at an offset, for a follower with an empty log. Implements `NodeApi.producerState`. */
  producerState(query: ProducerStateQuery): Promise<ReplicaStart>;
  /** Implements `NodeApi.checkRemoteSegment`. */
  checkRemoteSegment(query: RemoteSegmentQuery, signal: AbortSignal): Promise<void>;
  /** Tells the controller how far local logs reach, for an election. Implements `NodeApi.logPositions`. */
  logPositions(queries: readonly LogPositionQuery[]): Promise<readonly LogPosition[]>;
  /** Hands leaderships to other brokers, if there are any, waiting at most `graceMs`. */
  drain(graceMs: number): Promise<void>;
  /**
   * Waits briefly until the controller has fenced this stopping broker, so that no write waits for its replicas.
   * Call after draining and announcing the shutdown.
   */
  waitForRelease(): Promise<void>;
  /** Stops the broker and ends its pending requests. The caller closes the logs. */
  close(): void;
  /**
   * Why this broker is read-only, if the controllers have lost the metadata that it followed. See
   * `ControllerLink.orphaned`.
   */
  readonly orphaned: Failure | undefined;
  readonly partitionCount: number;
  /** All local partitions, for inspection. */
  partitions(): Iterable<Partition>;
  partition(id: PartitionId): Partition | undefined;
  /** The error for writes to the partition, if a queue's backlog is too large to accept them. */
  backlogRejection(partition: Partition): Failure | undefined;
  /** The share groups that read the topic. Linearizable. @throws {ClusterError} COORDINATOR_NOT_AVAILABLE */
  groupsOn(topicId: TopicId, signal: AbortSignal): Promise<string[]>;
  /** The recent deliveries per second of a queue that this broker coordinates. Empty if they are unknown. */
  queueRatesOf(groupId: string, topicName: string): QueueRates;
  /** The metadata image that this broker has applied. `imageIndex` is the index of its last metadata log entry. */
  readonly image: MetadataImage;
  readonly imageIndex: number;
  /** Resolves when `image` is next replaced. @throws the signal's reason. */
  nextImage(signal: AbortSignal): Promise<void>;
  readonly view: Pick<ViewMonitor, "confirmedIndex" | "staleness">;
  readonly redirects: Pick<ClientRedirects, "rejectionOf" | "onRejection" | "unreadiness" | "watchRequest">;
}
