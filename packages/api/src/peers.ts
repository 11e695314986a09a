// How the nodes of a cluster reach each other, in no protocol: calls to a controller, and streams of messages. A node is given `ConnectPeer`
// and offers `PeerApi`; the transport lies between the two.

import type { ClusterError, FeatureLevelRange, NodeId, Offset, PartitionId } from "@varve/model";
import type { ControllerApi } from "./controller-api.ts";
import type { FollowerMessage, LeaderMessage } from "./replication.ts";

/** Who is at the other end. Every stream begins with it, so that nobody takes a node of another cluster, or a later life of one, for it. */
export interface PeerIdentity {
  readonly clusterId: string;
  readonly nodeId: NodeId;
  /** UUID text, drawn at each start of the process. */
  readonly incarnation: string;
  /** `host:port` where it is reached, as it says itself: for those who do not know it yet. */
  readonly address?: string;
}

/** One end of a stream: what its owner may do. */
export interface PeerStream<Sent> {
  /** @returns false when the transport holds enough: the owner waits for `room`. The message is taken in either case; ignored once closed. */
  send(message: Sent): boolean;
  /** Ends the stream for both; `closed` follows on this side too. @param error what the other side is told; absent for an orderly end. */
  close(error?: ClusterError): void;
}

/** What the owner of one end is told. Calls never nest, and none comes during a call that the owner makes on the stream. */
export interface PeerStreamEvents<Received> {
  message(message: Received): void;
  /** `send` returned false before; now there is room again. */
  room(): void;
  /** The last call of all, and exactly one. `error` says why; absent after an orderly end. */
  closed(error: ClusterError | undefined): void;
}

/** The metadata log as brokers follow it. What the bytes are is the metadata package's: lists of records. */
export type MetadataUpdate =
  /** A part of all that entries up to `index` came to. With the last part it replaces what the follower holds. */
  | { readonly kind: "snapshot"; readonly index: number; readonly records: Uint8Array; readonly isLast: boolean }
  /** The entry at `index`, which follows the one before; empty for one that changes nothing. */
  | { readonly kind: "entry"; readonly index: number; readonly records: Uint8Array };

export interface NodeDescription {
  readonly incarnation: string;
  /** Capped by the node's `feature.level.max`. */
  readonly featureLevels: FeatureLevelRange;
}

export interface LogBounds {
  readonly id: PartitionId;
  readonly logStart: Offset;
  readonly highWatermark: Offset;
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

/** Calls that any node serves. A node that predates feature levels rejects them with UNSUPPORTED_VERSION. */
export interface NodeApi {
  describeNode(signal: AbortSignal): Promise<NodeDescription>;
  /** Omits partitions that the node does not lead. For monitoring only: a deposed leader may respond. */
  logBounds(partitions: readonly PartitionId[], signal: AbortSignal): Promise<readonly LogBounds[]>;
  /** Served even before the broker registers. Omits logs that are missing, offline or corrupt. */
  logPositions(queries: readonly LogPositionQuery[], signal: AbortSignal): Promise<readonly LogPosition[]>;
}

/** What a node offers to the other nodes of its cluster. Opening a stream may throw `ClusterError`, which refuses it. */
export interface PeerApi {
  /** Answers NOT_CONTROLLER where it does not lead the quorum. */
  readonly controller: ControllerApi;
  readonly node: NodeApi;
  /** Messages of the quorum, as bytes that `raft` encodes; they go one way. */
  acceptQuorum(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array>;
  /** One snapshot of the quorum, in pieces; an orderly end says that it is whole. */
  acceptSnapshot(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array>;
  /** A snapshot of the metadata, then each entry that is committed, for as long as the stream is open. */
  acceptMetadata(from: PeerIdentity, stream: PeerStream<MetadataUpdate>): PeerStreamEvents<never>;
  /** A follower's broker copies from this one. */
  acceptReplication(from: PeerIdentity, stream: PeerStream<LeaderMessage>): PeerStreamEvents<FollowerMessage>;
}

/** Another node as this one reaches it. It connects when first used and again when the connection was lost; it never retries a call or stream. */
export interface PeerConnection {
  readonly address: string;
  /** Rejects with NETWORK_EXCEPTION where no answer came. */
  readonly controller: ControllerApi;
  readonly node: NodeApi;
  openQuorum(events: PeerStreamEvents<never>): PeerStream<Uint8Array>;
  openSnapshot(events: PeerStreamEvents<never>): PeerStream<Uint8Array>;
  openMetadata(events: PeerStreamEvents<MetadataUpdate>): PeerStream<never>;
  openReplication(events: PeerStreamEvents<LeaderMessage>): PeerStream<FollowerMessage>;
  /**
   * A stream without messages that lasts as long as the other process: it closes at once when that ends or cannot be reached, and stays open
   * while that only stands still. In order, without an error, it ends only where the other process says that it is about to stop.
   */
  openPresence(events: PeerStreamEvents<never>): PeerStream<never>;
  /** Ends all calls and streams. */
  close(): Promise<void>;
}

/** @param address `host:port` of a node's listener for the cluster. @param nodeId who is expected there: any other refuses. */
export type ConnectPeer = (address: string, nodeId: NodeId) => PeerConnection;
