// The metadata log of a cluster as one of its controllers has it, and what it needs for that. One node alone is a quorum like any other, with
// one voter.

import type { ConnectPeer, PeerIdentity, PeerStream, PeerStreamEvents } from "@varve/api";
import type { NodeId } from "@varve/model";
import type { Ports } from "@varve/runtime";
import type { MetadataLog } from "../metadata-log.ts";

export interface Voter {
  readonly nodeId: NodeId;
  /** `host:port` of its listener for the cluster. */
  readonly address: string;
}

export interface QuorumOptions {
  readonly nodeId: NodeId;
  /** In the data directory; made when missing, with its store in `<folder>/store`. Not nested. */
  readonly folder: string;
  /**
   * Those of the beginning, the same on each; only this node, or nobody: a quorum of one. Where the log names others, it is right. A node that is not
   * among them waits until it is added.
   */
  readonly voters: readonly Voter[];
  /** A voter that has heard of no leader for so long, up to twice as long, campaigns. */
  readonly electionTimeoutMs: number;
  /** Undefined for a quorum of one. */
  readonly connect: ConnectPeer | undefined;
}

export type QuorumPorts = Pick<Ports, "clock" | "disk" | "openStore" | "compression" | "entropy" | "logger">;

export interface Quorum extends MetadataLog {
  /** Messages of another member. @throws {ClusterError} INVALID_REQUEST for a node that is none; NOT_CONTROLLER before the start and after the end. */
  acceptQuorum(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array>;
  /** @throws {ClusterError} as `acceptQuorum`. */
  acceptSnapshot(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array>;
  /**
   * The index that a reader must have applied to see everything that was committed before this call.
   * @throws {ClusterError} NOT_CONTROLLER when this node does not lead, or stops to before a majority has confirmed it; the signal's reason.
   */
  committedIndex(signal: AbortSignal): Promise<number>;
  /** Who votes, as far as that is committed, and where each is reached; nobody where this node is alone. */
  readonly voters: readonly Voter[];
  /** Voters and learners, including those whose addition or removal is not committed yet. */
  readonly members: readonly Voter[];
  /**
   * The node is sent the log, and votes as soon as it has all of it. Resolves when the former is committed. @throws {ClusterError} INVALID_REQUEST with
   * what has to come first; NOT_CONTROLLER, REQUEST_TIMED_OUT when this node stops to lead, the latter with an unknown outcome; the signal's reason.
   */
  addMember(member: Voter, signal: AbortSignal): Promise<void>;
  /** @returns false where it was none. Throws as `addMember`; also while the node runs, for its own broker would go on with metadata that gets old. */
  removeMember(nodeId: NodeId, signal: AbortSignal): Promise<boolean>;
  /** Hands the lead to another voter, before a stop; resolves when it has gone or cannot. @throws the signal's reason. */
  resign(signal: AbortSignal): Promise<void>;
}
