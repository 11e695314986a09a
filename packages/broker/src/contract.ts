// What a node gives its broker, and what it gets.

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
import type { LimitWatcher, MeasureCapacity, StateMemory } from "@varve/runtime";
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
  /** Identifies this start of the broker. */
  readonly incarnation: string;
  /** Failure domains. */
  readonly rack: string;
  readonly host: string;
  readonly heartbeatIntervalMs: number;
  /** `replica.lag.time.max.ms` */
  readonly lagTimeMaxMs: number;
  readonly groups: GroupOptions;
  readonly schedules: ScheduleOptions;
  readonly settings: ServerConfig;
  /** Without it, the broker runs no mirrors. */
  readonly startMirrors?: StartMirrors | undefined;
  /** Absent on a single node, where the whole log is committed. */
  readonly checkpoint?: Pick<HighWatermarkCheckpoint, "restore"> | undefined;
  /** This node's wall clock minus the majority's. Undefined while it is within tolerance, or unknown. */
  readonly clockErrorMs?: (() => number | undefined) | undefined;
  /** The broker takes on no partition until this resolves. It returns undefined if the clock is known to be right. */
  readonly checkClock?: (() => Promise<void> | undefined) | undefined;
  /** Absent where the process is not the broker's own. */
  readonly processUsage?: (() => ProcessUsage) | undefined;
  /** Sizes the memory budget, which is unlimited without it. */
  readonly memoryCapacity?: MeasureCapacity | undefined;
  /** Whether the node has been told to stop. */
  readonly isStopping?: (() => boolean) | undefined;
  /** Called with each committed image, in order, before it is applied. */
  readonly onImage?: (image: MetadataImage, index: number) => void;
}

export type AdvertisedAddresses = Pick<BrokerRegistration, "addresses" | "listeners" | "clusterAddress">;

export interface Broker {
  /** As in the options. */
  readonly incarnation: string;
  /** The API for one client listener. Responses hold each broker's address on that listener. */
  api(listener: ListenerId): BrokerApi;
  groupApi(listener: ListenerId): CoordinatorApi;
  transactionApi(listener: ListenerId): BrokerTransactionApi;
  readonly queueApi: LocalQueueApi;
  readonly schedules: ScheduleStore;
  /** For code inside the node. It checks no permissions. */
  readonly catalog: Catalog;
  readonly appender: OnceAppender;
  /** Lets other parts of the node, such as a gateway, report findings in the cluster's health. */
  addHealthSource(source: HealthSource): void;
  readonly memory: StateMemory & { summary(): MemorySummary };
  readonly limits: LimitWatcher;
  /** What other brokers call. */
  readonly catalogPeerApi: CatalogPeerApi;
  readonly transactionPeerApi: TransactionPeerApi;
  readonly queuePeerApi: QueuePeerApi;
  readonly mirrorPeerApi: MirrorPeerApi;
  /** Users, ACLs and quotas. It checks no permissions. */
  readonly security: SecurityStore;
  /**
   * Registers and follows the metadata. Resolves once the registration is applied locally.
   * @throws the signal's reason; {ClusterError} if registration fails permanently.
   */
  start(advertised: AdvertisedAddresses, signal: AbortSignal): Promise<void>;
  /** `PeerApi.acceptReplication`. */
  acceptReplication(from: PeerIdentity, stream: PeerStream<LeaderMessage>): PeerStreamEvents<FollowerMessage>;
  /** `NodeApi.healthFindings`. */
  healthFindings(signal: AbortSignal): Promise<readonly HealthFinding[]>;
  /** `NodeApi.exchangeMemory`. */
  exchangeMemory(report: MemoryReport): MemoryReport;
  /** `NodeApi.reportDuplicate`. */
  reportDuplicate(report: DuplicateReport): void;
  /** `NodeApi.logBounds`. */
  logBounds(ids: readonly PartitionId[]): readonly LogBounds[];
  /** `NodeApi.logSizes`. */
  logSizes(ids: readonly PartitionId[]): Promise<LogSizes>;
  /** `NodeApi.verifyLog`. */
  verifyLog(query: VerifyLogQuery): Promise<VerifiedRange>;
  /** `NodeApi.readIntactBatches`. */
  readIntactBatches(query: IntactBatchesQuery): Promise<IntactCopies>;
  /** `NodeApi.producerState`. */
  producerState(query: ProducerStateQuery): Promise<ReplicaStart>;
  /** `NodeApi.logPositions`. */
  logPositions(queries: readonly LogPositionQuery[]): Promise<readonly LogPosition[]>;
  /** Hands leaderships to other brokers, if there are any, waiting at most `graceMs`. */
  drain(graceMs: number): Promise<void>;
  /**
   * After draining and announcing shutdown, waits briefly to be fenced, so that no write waits for
   * this broker.
   */
  waitForRelease(): Promise<void>;
  /** Ends pending requests. The caller closes the logs. */
  close(): void;
  /** See `ControllerLink.orphaned`. */
  readonly orphaned: Failure | undefined;
  readonly partitionCount: number;
  /** All local partitions, for inspection. */
  partitions(): Iterable<Partition>;
  partition(id: PartitionId): Partition | undefined;
  /** See `BrokerContext.backlogRejection`. */
  backlogRejection(partition: Partition): Failure | undefined;
  /** The share groups that read the topic. Linearizable. @throws {ClusterError} COORDINATOR_NOT_AVAILABLE */
  groupsOn(topicId: TopicId, signal: AbortSignal): Promise<string[]>;
  /** The recent deliveries per second of a queue that this broker coordinates. Empty if they are unknown. */
  queueRatesOf(groupId: string, topicName: string): QueueRates;
  /** The applied metadata, and the index of its last entry. */
  readonly image: MetadataImage;
  readonly imageIndex: number;
  /** Resolves when `image` is next replaced. @throws the signal's reason. */
  nextImage(signal: AbortSignal): Promise<void>;
  readonly view: Pick<ViewMonitor, "confirmedIndex" | "staleness">;
  readonly redirects: Pick<ClientRedirects, "rejectionOf" | "onRejection" | "unreadiness" | "watchRequest">;
}
