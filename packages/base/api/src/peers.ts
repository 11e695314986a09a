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

/**
 * Identifies the sender at the start of every stream between nodes, to detect a node of another cluster or
 * incarnation.
 */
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
  /** Called when the buffer has drained after `send` returned false. */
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

/**
 * Where a node is in its lifecycle. After a stop signal it is "waiting" until it is safe to stop, and then
 * "leaving".
 */
export type NodePhase = "starting" | "running" | "waiting" | "leaving";

export interface NodeDescription {
  readonly incarnation: string;
  /** The feature levels that the node supports, capped by its `feature.level.max`. */
  readonly featureLevels: FeatureLevelRange;
  /** Whether the node is starting, running or stopping. */
  readonly phase?: NodePhase | undefined;
  /** The wall clock of the node's machine, without the node's correction. */
  readonly machineTimeMs?: number | undefined;
  /** The index of a broker's metadata, while an active controller responds to its heartbeats. */
  readonly metadataIndex?: number | undefined;
}

/** A node, and the `host:port` of its cluster listener. */
export interface PeerAddress {
  readonly nodeId: NodeId;
  readonly address: string;
}

/** Probes another node with `NodeApi.describeNode`, through this node's table of its peers. */
export type DescribePeer = (peer: PeerAddress, signal: AbortSignal) => Promise<NodeDescription>;

export interface LogBounds {
  readonly id: PartitionId;
  readonly logStart: Offset;
  /** The partition's high watermark, less any transaction markers just below it. */
  readonly highWatermark: Offset;
  /** Where the log ends for read-committed consumers, without trailing markers. */
  readonly stableEnd?: Offset | undefined;
}

export interface LogPositionQuery {
  readonly id: PartitionId;
  /** The leader epoch whose end is wanted; -1 for none. */
  readonly epoch: number;
}

export interface LogPosition {
  readonly id: PartitionId;
  /** The incarnation of the broker that responded. */
  readonly incarnation: string;
  readonly logStart: Offset;
  readonly logEnd: Offset;
  readonly durableEnd: Offset;
  /** The leader epoch of the log's last batch; -1 for an empty log. */
  readonly lastEpoch: number;
  /** Where the queried epoch ends; 0 if the log lacks it. */
  readonly epochEnd: Offset;
}

export interface NodeDetails {
  /** The release, such as "0.3.0". Empty if the node does not know it. */
  readonly version: string;
  readonly uptimeMs: number;
  /** The size of the file system that holds the data directory. */
  readonly diskTotalBytes: number;
  readonly diskFreeBytes: number;
  /** The total size of the segments of all local replicas. */
  readonly logBytes: number;
  /** The addresses on which the node's protocol gateways listen. */
  readonly protocolListeners: readonly { readonly protocol: string; readonly address: string }[];
  /** The broker's memory budget and its use. Absent from a node that is no broker. */
  readonly memory?: MemorySummary;
}

/** A group's lag, or a queue's depth, in one topic. */
export interface SampledBacklog {
  readonly groupId: string;
  readonly topicName: string;
  readonly size: number;
  /** For a queue, its recent deliveries per second that were accepted. Undefined if unknown. */
  readonly acceptedRate?: number | undefined;
  /** For a queue, its recent deliveries per second that were released or rejected, or whose lock expired. */
  readonly failedRate?: number | undefined;
}

export interface ProducerStateQuery {
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  /** Where the follower's empty log starts. */
  readonly offset: Offset;
}

/** Names a segment of a tiered partition in the object store. */
export interface RemoteSegmentQuery {
  readonly id: PartitionId;
  readonly baseOffset: Offset;
  readonly uploadId: string;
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
  /** Whether to read the quarantined copies of the log instead of the log itself. */
  readonly isQuarantined: boolean;
}

export interface IntactCopies {
  /** For each copy that has any, its first consecutive intact batches in the range. */
  readonly copies: readonly Uint8Array[];
  /**
   * The offset below which the log was compacted before the read. `targetOffset` is where its compaction is
   * heading.
   */
  readonly cleanedOffset: Offset;
  readonly targetOffset: Offset;
}

export interface DuplicateReport {
  /** The address of the cluster listener of the process that exits because its node id is in use. */
  readonly address: string;
  /** The number of partition logs in the exiting process's data directory. */
  readonly logCount: number;
}

export interface VerifyLogQuery {
  readonly id: PartitionId;
  readonly fromOffset: Offset;
}

export interface VerifiedRange {
  /** The offset up to which the log is verified. Below it, no other replica has an intact batch that this one lacks. */
  readonly nextOffset: Offset;
  readonly logEnd: number;
}

/** The most group backlogs, and the most queue backlogs, in one `BrokerSample`. */
export const sampledBacklogsMax = 500;

/** A broker's totals since its start, and the largest backlogs of the groups and queues that it coordinates. */
export interface BrokerSample {
  readonly incarnation: string;
  /** The time since the broker started, by the monotonic clock. */
  readonly uptimeMs: number;
  readonly producedRecords: number;
  readonly producedBytes: number;
  readonly fetchedBytes: number;
  readonly acceptedJobs: number;
  /** The number of deliveries that were released, or whose lock expired. */
  readonly failedJobs: number;
  /** The number of dead-lettered jobs, including those that were dropped for lack of a dead-letter topic. */
  readonly deadLetteredJobs: number;
  readonly groupLags: readonly SampledBacklog[];
  readonly queueDepths: readonly SampledBacklog[];
}

/** Calls that any node serves. A node that predates feature levels rejects them with UNSUPPORTED_VERSION. */
export interface NodeApi extends MirrorPeerApi {
  describeNode(signal: AbortSignal): Promise<NodeDescription>;
  /**
   * Tests the network link by echoing `padding`, on a connection that carries nothing else.
   */
  probeLink(padding: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
  /**
   * Returns where logs start and end, and omits partitions that the node does not lead. For monitoring only: a
   * deposed leader may respond.
   */
  logBounds(partitions: readonly PartitionId[], signal: AbortSignal): Promise<readonly LogBounds[]>;
  /**
   * Like `logBounds`, but the node first applies all committed metadata, and then waits until the records that it
   * has appended are committed.
   */
  committedBounds(partitions: readonly PartitionId[], signal: AbortSignal): Promise<readonly LogBounds[]>;
  /**
   * Returns how far local logs reach, for an election. It is served even before the broker registers, and omits
   * logs that are missing, offline or corrupt. It fsyncs the logs first, but responds without the fsyncs of a slow
   * disk.
   */
  logPositions(queries: readonly LogPositionQuery[], signal: AbortSignal): Promise<readonly LogPosition[]>;
  /** Returns the sizes of local logs, and the spare disk space. */
  logSizes(partitions: readonly PartitionId[], signal: AbortSignal): Promise<LogSizes>;
  /**
   * Returns the producer state at an offset, for a follower with an empty log. A partition's leader serves it.
   */
  producerState(query: ProducerStateQuery, signal: AbortSignal): Promise<ReplicaStart>;
  /** Rejects unless the broker can read this segment from its object store. It needs feature level 9. */
  checkRemoteSegment(query: RemoteSegmentQuery, signal: AbortSignal): Promise<void>;
  /**
   * Reads intact batches, committed or not, with which another replica repairs its log. A replica in any role
   * serves it.
   */
  readIntactBatches(query: IntactBatchesQuery, signal: AbortSignal): Promise<IntactCopies>;
  /**
   * Checks the next few MiB of a replica on its disk, and makes them durable. Rejects with
   * KAFKA_STORAGE_ERROR at a corrupt range that another replica may have, and starts its repair.
   */
  verifyLog(query: VerifyLogQuery, signal: AbortSignal): Promise<VerifiedRange>;
  /** The cluster addresses that the metadata has for a node. */
  locateNode(nodeId: NodeId, signal: AbortSignal): Promise<readonly string[]>;
  /**
   * Tells a broker that a second process with its node id is exiting, so that its health can report that.
   */
  reportDuplicate(report: DuplicateReport, signal: AbortSignal): Promise<void>;
  /** Returns the broker's own health findings. */
  healthFindings(signal: AbortSignal): Promise<readonly HealthFinding[]>;
  /** Gives a node the caller's memory report, and returns its own. */
  exchangeMemory(report: MemoryReport, signal: AbortSignal): Promise<MemoryReport>;
  /**
   * Returns the node's release, disk use, listeners and memory.
   */
  nodeDetails(signal: AbortSignal): Promise<NodeDetails>;
  brokerSample(signal: AbortSignal): Promise<BrokerSample>;
  /**
   * The calls between brokers that transactions need.
   */
  readonly transactions: TransactionPeerApi;
  readonly queues: QueuePeerApi;
  /**
   * The calls to the partitions that a broker leads of the catalog, the cluster's internal key-value store.
   */
  readonly catalog: CatalogPeerApi;
  /** The call between two brokers' protocol gateways. */
  readonly links: LinkPeerApi;
}

/** What a node serves to its peers. An `accept` method rejects a stream by throwing `ClusterError`. */
export interface PeerApi {
  /** The node's controller. Its calls reject with NOT_CONTROLLER unless the node leads the quorum. */
  readonly controller: ControllerApi;
  readonly node: NodeApi;
  /** Accepts a one-way stream of encoded Raft messages. */
  acceptQuorum(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array>;
  /** Accepts one Raft snapshot, in chunks. A clean close marks it complete. */
  acceptSnapshot(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array>;
  /** Streams a metadata snapshot, then every committed entry. */
  acceptMetadata(from: PeerIdentity, stream: PeerStream<MetadataUpdate>): PeerStreamEvents<never>;
  /** Replicates partitions led here to a follower broker. */
  acceptReplication(from: PeerIdentity, stream: PeerStream<LeaderMessage>): PeerStreamEvents<FollowerMessage>;
}

/** A connection to a peer. Connects and reconnects lazily, but never retries a call or stream. */
export interface PeerConnection {
  readonly address: string;
  /** The peer's controller. Its calls reject with NETWORK_EXCEPTION if no response arrives. */
  readonly controller: ControllerApi;
  readonly node: NodeApi;
  openQuorum(events: PeerStreamEvents<never>): PeerStream<Uint8Array>;
  openSnapshot(events: PeerStreamEvents<never>): PeerStream<Uint8Array>;
  openMetadata(events: PeerStreamEvents<MetadataUpdate>): PeerStream<never>;
  /**
   * Opens a stream on which the peer replicates the partitions that it leads. The batches of a message are
   * borrowed until its event returns.
   */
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
 * Creates a connection to another node.
 * @param address `host:port` of a cluster listener.
 * @param nodeId the expected node; any other rejects the connection.
 * @param options `isFresh` opens new connections instead of sharing this process's open connections to the node.
 */
export type ConnectPeer = (address: string, nodeId: NodeId, options?: { readonly isFresh: boolean }) => PeerConnection;
