// The protocol-independent client API. Transports call it and the broker implements it.

import type { NodeId, Offset, PartitionId } from "@varve/model";
import type {
  BrokerTraffic,
  ClusterDescription,
  ClusterHealth,
  ConfigChange,
  ConfigEntry,
  DeletedTopic,
  DeleteRecordsEntry,
  ListedOffset,
  ListOffsetsEntry,
  NewTopic,
  PartitionTarget,
  RangeChecksum,
  ReplicaRange,
  ReplicaSize,
  TopicDescription,
  TopicOutcome,
  TopicPage,
  TopicReference,
  TopicSummary,
} from "./admin.ts";
import type { BackupApi } from "./backup.ts";
import type { BalancingApi } from "./balancing.ts";
import type { ElectionKind, Reassignment } from "./controller-api.ts";
import type { FetchRequest, FetchResult, ProduceRequest, ProduceResult } from "./data.ts";
import type { MirrorApi } from "./mirrors.ts";
import type { Outcome } from "./outcome.ts";
import type { RestoreApi } from "./restore.ts";
import type { SettingsApi } from "./settings.ts";
import type { ProducerIdentity } from "./transactions.ts";

/**
 * The produce, fetch and admin calls that a broker serves to clients. A call that fails as a whole rejects with
 * `ClusterError`. Batched calls return one result per item, in request order. The signal aborts when the client
 * stops waiting; work already started may still take effect.
 */
export interface ClusterApi extends BackupApi, BalancingApi, MirrorApi, RestoreApi, SettingsApi {
  /**
   * Appends batches to partitions in call order, synchronously unless the log applies backpressure. Resolves when
   * every entry has a result. For acks "none", the transport sends no response. Batches in pooled (leased) memory
   * are borrowed only until the call returns.
   */
  produce(request: ProduceRequest, signal: AbortSignal): Promise<readonly ProduceResult[]>;
  fetch(request: FetchRequest, signal: AbortSignal): Promise<readonly FetchResult[]>;

  describeCluster(signal: AbortSignal): Promise<ClusterDescription>;
  /** Lists topics whose names sort after `after`, in code unit order. */
  listTopics(after: string, limit: number | undefined, signal: AbortSignal): Promise<TopicPage>;
  describeTopics(
    topics: readonly TopicReference[],
    signal: AbortSignal,
  ): Promise<readonly TopicOutcome<TopicDescription>[]>;
  createTopics(
    topics: readonly NewTopic[],
    validateOnly: boolean,
    signal: AbortSignal,
  ): Promise<readonly TopicOutcome<TopicSummary>[]>;
  deleteTopics(topics: readonly TopicReference[], signal: AbortSignal): Promise<readonly TopicOutcome<DeletedTopic>[]>;
  createPartitions(
    topicName: string,
    target: PartitionTarget,
    validateOnly: boolean,
    signal: AbortSignal,
  ): Promise<void>;
  describeConfigs(topicName: string, signal: AbortSignal): Promise<readonly ConfigEntry[]>;
  alterConfigs(change: ConfigChange, signal: AbortSignal): Promise<void>;
  /**
   * Reports the sizes of the receiving broker's logs.
   * @throws {ClusterError} INVALID_REQUEST if `brokerId` is another broker.
   */
  describeReplicas(
    brokerId: NodeId,
    partitions: readonly PartitionId[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<ReplicaSize>[]>;
  /**
   * Deletes the records below an offset in each partition.
   * @returns the log start of each, once it is durable.
   */
  deleteRecords(entries: readonly DeleteRecordsEntry[], signal: AbortSignal): Promise<readonly Outcome<Offset>[]>;
  listOffsets(entries: readonly ListOffsetsEntry[], signal: AbortSignal): Promise<readonly Outcome<ListedOffset>[]>;
  initProducerId(signal: AbortSignal): Promise<ProducerIdentity>;

  describeHealth(signal: AbortSignal): Promise<ClusterHealth>;
  /**
   * Reports the receiving broker's produce and fetch counters.
   * @throws {ClusterError} INVALID_REQUEST if `brokerId` is another broker.
   */
  describeTraffic(brokerId: NodeId, signal: AbortSignal): Promise<BrokerTraffic>;
  /**
   * Runs preferred or unclean leader elections.
   * @param partitions empty for all partitions that need an election.
   * @returns each partition's leader.
   */
  electLeaders(
    partitions: readonly PartitionId[],
    kind: ElectionKind,
    signal: AbortSignal,
  ): Promise<readonly Outcome<{ readonly id: PartitionId; readonly leader: NodeId }>[]>;
  /**
   * Moves partitions to other replicas, and resolves once the reassignments start. They complete when all target
   * replicas are in the ISR.
   */
  reassignPartitions(changes: readonly Reassignment[], signal: AbortSignal): Promise<readonly Outcome<void>[]>;
  /**
   * Makes the receiving broker give up its leaderships and accept none, until reversed or
   * restarted.
   * @throws {ClusterError} INVALID_REQUEST if `brokerId` is another broker; the message gives its
   * address.
   */
  setDraining(brokerId: NodeId, isDraining: boolean, signal: AbortSignal): Promise<void>;
  /**
   * Unregisters a decommissioned node as both broker and controller. Any broker accepts this. If
   * the node restarts anyway, it registers as a new broker.
   * @throws {ClusterError} BROKER_ID_NOT_REGISTERED, also if already removed; INVALID_REQUEST while
   * the node is up or has replicas.
   */
  removeBroker(brokerId: NodeId, signal: AbortSignal): Promise<void>;
  /**
   * Demotes a node's brokers, which moves leaderships and ISR membership away from them, or ends their demotion.
   * Any broker forwards this to `ControllerApi.setDemoted`.
   */
  setDemoted(nodeId: NodeId, isDemoted: boolean, signal: AbortSignal): Promise<void>;
  /** Adds a running controller to the quorum. Any broker forwards this to `ControllerApi.addController`. */
  addController(nodeId: NodeId, address: string, signal: AbortSignal): Promise<void>;
  /**
   * Checksums the receiving broker's replica, whether leader or follower.
   * @throws {ClusterError} INVALID_REQUEST if `brokerId` is another broker; OFFSET_OUT_OF_RANGE;
   * CORRUPT_MESSAGE; UNKNOWN_TOPIC_OR_PARTITION or NOT_LEADER_OR_FOLLOWER if it has no replica.
   */
  checksumRecords(brokerId: NodeId, range: ReplicaRange, signal: AbortSignal): Promise<RangeChecksum>;
}
