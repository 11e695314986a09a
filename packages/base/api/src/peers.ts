// Protocol-independent calls and streams between nodes. A node connects through `ConnectPeer` and
// serves `PeerApi`; a transport joins the two.

import type { ClusterError, FeatureLevelRange, NodeId, Offset, PartitionId } from "@varve/model";
import type { HealthFinding } from "./admin.ts";
import type { LogSizes } from "./balancing.ts";
import type { CatalogPeerApi } from "./catalog-peers.ts";
import type { ControllerApi } from "./controller-api.ts";
import type { LinkPeerApi } from "./link-peers.ts";
import type { MemoryReport, MemorySummary } from "./memory.ts";
import type { MirrorPeerApi } from "./mirrors.ts";
import type { QueuePeerApi } from "./queue-peers.ts";
import type { FollowerMessage, LeaderMessage } from "./replication.ts";
import type { TransactionPeerApi } from "./transactions.ts";

/** Sent at the start of every stream, to detect a node of another cluster or incarnation. */
export interface PeerIdentity {
  readonly clusterId: string;
  readonly nodeId: NodeId;
  /** A UUID generated at each process start. */
  readonly incarnation: string;
  /** The node's advertised `host:port`, for peers that do not know it yet. */
  readonly address?: string;
}

/** The sending side of one end of a stream. */
export interface PeerStream<Sent> {
  /**
   * Queues the message, or ignores it once closed.
   * @returns false if the buffer is full; the caller should then wait for `drained`.
   */
  send(message: Sent): boolean;
  /**
   * Closes both ends; `closed` also fires locally.
   * @param error sent to the peer; absent for a clean close.
   */
  close(error?: ClusterError): void;
}

/** Stream callbacks. They never nest, and never fire during a call on the `PeerStream`. */
export interface PeerStreamEvents<Received> {
  message(message: Received): void;
  /** The buffer has drained after `send` returned false. */
  drained(): void;
  /** The final callback, fired exactly once. `error` is undefined after a clean close. */
  closed(error: ClusterError | undefined): void;
}

/** A message of the metadata stream. The metadata package encodes `records`. */
export type MetadataUpdate =
  /** One chunk of a snapshot at `index`. The complete snapshot replaces the follower's state. */
  | { readonly kind: "snapshot"; readonly index: number; readonly records: Uint8Array; readonly isLast: boolean }
  /** The next log entry; `records` is empty for a no-op. */
  | { readonly kind: "entry"; readonly index: number; readonly records: Uint8Array };

/** After a stop signal a node is "waiting" until it is safe to stop, and then "leaving". */
export type NodePhase = "starting" | "running" | "waiting" | "leaving";

export interface NodeDescription {
  readonly incarnation: string;
  /** Capped by the node's `feature.level.max`. */
  readonly featureLevels: FeatureLevelRange;
  /** Older releases omit it. */
  readonly phase?: NodePhase | undefined;
  /** The wall clock of the node's machine, without the node's correction. Older releases omit it. */
  readonly machineTimeMs?: number | undefined;
  /** The index of a broker's metadata, while an active controller responds to its heartbeats. */
  readonly metadataIndex?: number | undefined;
}

export interface LogBounds {
  readonly id: PartitionId;
  readonly logStart: Offset;
  /** Without trailing transaction markers. */
  readonly highWatermark: Offset;
  /** The same for read-committed consumers. Older brokers omit it. */
  readonly stableEnd?: Offset | undefined;
}

export interface LogPositionQuery {
  readonly id: PartitionId;
  /** The leader epoch whose end is wanted; -1 for none. */
  readonly epoch: number;
}

export interface LogPosition {
  readonly id: PartitionId;
  /** Of the responding broker. */
  readonly incarnation: string;
  readonly logStart: Offset;
  readonly logEnd: Offset;
  readonly durableEnd: Offset;
  /** -1 for an empty log. */
  readonly lastEpoch: number;
  /** Where the queried epoch ends; 0 if the log lacks it. */
  readonly epochEnd: Offset;
}

export interface NodeDetails {
  /** The release, such as "0.3.0". Empty if the node does not know it. */
  readonly version: string;
  readonly uptimeMs: number;
  /** Of the file system that holds the data directory. */
  readonly diskTotalBytes: number;
  readonly diskFreeBytes: number;
  /** The segments of all local replicas. */
  readonly logBytes: number;
  /** Of the protocol gateways, as bound. */
  readonly protocolListeners: readonly { readonly protocol: string; readonly address: string }[];
  /** Absent from a node that is no broker, and from an older release. */
  readonly memory?: MemorySummary;
}

/** A group's lag, or a queue's depth, in one topic. */
export interface Backlog {
  readonly groupId: string;
  readonly topicName: string;
  readonly size: number;
  /** For a queue, its recent deliveries per second that were accepted. Undefined if unknown. */
  readonly acceptedRate?: number | undefined;
  /** The same for those that were released or rejected, or whose lock expired. */
  readonly failedRate?: number | undefined;
}

export interface ProducerStateQuery {
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  /** Where the follower's empty log starts. */
  readonly offset: Offset;
}

export interface ReplicaStart {
  /** The queried offset or, if the leader's local log lacks it, the start of that log. */
  readonly offset: Offset;
  /** The producer snapshot at the queried offset, if the leader can compute it. */
  readonly snapshot?: Uint8Array | undefined;
}

export interface IntactBatchesQuery {
  readonly id: PartitionId;
  readonly fromOffset: Offset;
  readonly belowOffset: Offset;
  /** Read the quarantined copies of the log instead of the log itself. */
  readonly isQuarantined: boolean;
}

export interface IntactCopies {
  /** For each copy that has any, its first consecutive intact batches in the range. */
  readonly copies: readonly Uint8Array[];
  /** How far the log was compacted before the read, and where its compaction is heading. */
  readonly cleanedOffset: Offset;
  readonly targetOffset: Offset;
}

export interface DuplicateReport {
  /** Of the exiting process's cluster listener. */
  readonly address: string;
  /** The partition logs in its data directory. */
  readonly logCount: number;
}

export interface VerifyLogQuery {
  readonly id: PartitionId;
  readonly fromOffset: Offset;
}

export interface VerifiedRange {
  /** Below this offset, no other replica has an intact batch that this one lacks. */
  readonly nextOffset: Offset;
  readonly logEnd: number;
}

/** Of each kind in one `BrokerSample`. */
export const sampledBacklogsMax = 500;

/** A broker's totals since its start, and the largest backlogs of the groups and queues that it coordinates. */
export interface BrokerSample {
  readonly incarnation: string;
  /** By the monotonic clock. */
  readonly uptimeMs: number;
  readonly producedRecords: number;
  readonly producedBytes: number;
  readonly fetchedBytes: number;
  readonly acceptedJobs: number;
  /** Deliveries that were released, or whose lock expired. */
  readonly failedJobs: number;
  /** Also those that were dropped for lack of a dead-letter topic. */
  readonly deadLetteredJobs: number;
  readonly groupLags: readonly Backlog[];
  readonly queueDepths: readonly Backlog[];
}

/** Calls that any node serves. A node that predates feature levels rejects them with UNSUPPORTED_VERSION. */
export interface NodeApi extends MirrorPeerApi {
  describeNode(signal: AbortSignal): Promise<NodeDescription>;
  /** Returns `padding`, on a connection that carries nothing else. An older release rejects the call. */
  probeLink(padding: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
  /** Omits partitions that the node does not lead. For monitoring only: a deposed leader may respond. */
  logBounds(partitions: readonly PartitionId[], signal: AbortSignal): Promise<readonly LogBounds[]>;
  /**
   * Served even before the broker registers. Omits logs that are missing, offline or corrupt.
   * Fsyncs the logs first, but responds without the fsyncs of a slow disk.
   */
  logPositions(queries: readonly LogPositionQuery[], signal: AbortSignal): Promise<readonly LogPosition[]>;
  /** Served by brokers from `featureLevels.balancing`. */
  logSizes(partitions: readonly PartitionId[], signal: AbortSignal): Promise<LogSizes>;
  /** Served by a partition's leader from `featureLevels.tieredStorage`. */
  producerState(query: ProducerStateQuery, signal: AbortSignal): Promise<ReplicaStart>;
  /** Served by a replica in any role, committed or not. An older release rejects the call. */
  readIntactBatches(query: IntactBatchesQuery, signal: AbortSignal): Promise<IntactCopies>;
  /**
   * Checks the next few MiB of a replica on its disk, and makes them durable. Rejects with
   * KAFKA_STORAGE_ERROR at a corrupt range that another replica may have, and starts its repair. An
   * older release rejects the call.
   */
  verifyLog(query: VerifyLogQuery, signal: AbortSignal): Promise<VerifiedRange>;
  /** The cluster addresses that the metadata has for a node. An older release rejects the call. */
  locateNode(nodeId: NodeId, signal: AbortSignal): Promise<readonly string[]>;
  /** Has a broker's health name a process that exits because it has the same id. An older release rejects the call. */
  reportDuplicate(report: DuplicateReport, signal: AbortSignal): Promise<void>;
  /** The broker's own findings. An older release rejects the call. */
  healthFindings(signal: AbortSignal): Promise<readonly HealthFinding[]>;
  /** Gives a node the caller's report, and returns its own. An older release rejects the call. */
  exchangeMemory(report: MemoryReport, signal: AbortSignal): Promise<MemoryReport>;
  /** This and `brokerSample` are served from `featureLevels.nodeFigures`. */
  nodeDetails(signal: AbortSignal): Promise<NodeDetails>;
  brokerSample(signal: AbortSignal): Promise<BrokerSample>;
  /** Served by brokers from feature level 4, as is `queues`. */
  readonly transactions: TransactionPeerApi;
  readonly queues: QueuePeerApi;
  /** Served by brokers from `featureLevels.catalog`. */
  readonly catalog: CatalogPeerApi;
  /** Served by brokers from `featureLevels.protocolGateways`. */
  readonly links: LinkPeerApi;
}

/** What a node serves to its peers. An `accept` method rejects a stream by throwing `ClusterError`. */
export interface PeerApi {
  /** Rejects with NOT_CONTROLLER unless this node leads the quorum. */
  readonly controller: ControllerApi;
  readonly node: NodeApi;
  /** A one-way stream of encoded Raft messages. */
  acceptQuorum(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array>;
  /** One Raft snapshot, in chunks. A clean close marks it complete. */
  acceptSnapshot(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array>;
  /** Streams a metadata snapshot, then every committed entry. */
  acceptMetadata(from: PeerIdentity, stream: PeerStream<MetadataUpdate>): PeerStreamEvents<never>;
  /** Replicates partitions led here to a follower broker. */
  acceptReplication(from: PeerIdentity, stream: PeerStream<LeaderMessage>): PeerStreamEvents<FollowerMessage>;
}

/** A connection to a peer. Connects and reconnects lazily, but never retries a call or stream. */
export interface PeerConnection {
  readonly address: string;
  /** Rejects with NETWORK_EXCEPTION if no response arrives. */
  readonly controller: ControllerApi;
  readonly node: NodeApi;
  openQuorum(events: PeerStreamEvents<never>): PeerStream<Uint8Array>;
  openSnapshot(events: PeerStreamEvents<never>): PeerStream<Uint8Array>;
  openMetadata(events: PeerStreamEvents<MetadataUpdate>): PeerStream<never>;
  /** The batches of a message are borrowed until its event returns. */
  openReplication(events: PeerStreamEvents<LeaderMessage>): PeerStream<FollowerMessage>;
  /**
   * Opens a liveness stream, which carries no messages. It fails as soon as the peer exits or is
   * unreachable, but stays open if the peer merely stalls. A clean close announces a shutdown.
   */
  openPresence(events: PeerStreamEvents<never>): PeerStream<never>;
  /** Ends all calls and streams. */
  close(): Promise<void>;
}

/**
 * @param address `host:port` of a cluster listener.
 * @param nodeId the expected node; any other rejects the connection.
 * @param options `isFresh` opens new connections instead of sharing this process's open connections to the node.
 */
export type ConnectPeer = (address: string, nodeId: NodeId, options?: { readonly isFresh: boolean }) => PeerConnection;
