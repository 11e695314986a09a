// Interface and options of the Raft-backed metadata log. A single node is a quorum with one voter.

import type { ConnectPeer, PeerIdentity, PeerStream, PeerStreamEvents, QuorumDescription } from "@varve/api";
import type { NodeId } from "@varve/model";
import type { Ports } from "@varve/runtime";
import type { MetadataLog } from "../metadata-log.ts";

export interface Voter {
  readonly nodeId: NodeId;
  /** The `host:port` of the voter's inter-node listener. */
  readonly address: string;
}

export interface QuorumOptions {
  readonly nodeId: NodeId;
  /** The directory of the Raft log: a direct child of the data directory, created if missing. */
  readonly folder: string;
  /**
   * Bootstrap voters, identical on all nodes; the log's configuration overrides them. Empty or just
   * this node means a quorum of one. An unlisted node waits to be added.
   */
  readonly voters: readonly Voter[];
  /** Whether the node is not listed in `voters` and serves as a broker, so that it need never be added. */
  readonly isSpare?: boolean;
  /** Minimum election timeout. The actual one is random, up to twice this. */
  readonly electionTimeoutMs: number;
  /** Opens a connection to another node. Undefined for a quorum of one. */
  readonly connect: ConnectPeer | undefined;
}

export type QuorumPorts = Pick<Ports, "clock" | "disk" | "openStore" | "compression" | "entropy" | "logger">;

export interface Quorum extends MetadataLog {
  /**
   * Accepts a peer's message stream.
   * @throws {ClusterError} INVALID_REQUEST for a stale incarnation or too many non-members;
   * DUPLICATE_BROKER_REGISTRATION for a second process with a member's id; NOT_CONTROLLER unless running.
   */
  acceptQuorum(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array>;
  /**
   * Accepts a peer's stream with one Raft snapshot.
   * @throws {ClusterError} as `acceptQuorum`.
   */
  acceptSnapshot(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array>;
  /**
   * Resolves to Raft's read index: a reader that has applied the log up to it sees everything committed before
   * this call.
   * @throws {ClusterError} NOT_CONTROLLER unless a majority confirms this leader; the signal's reason.
   */
  committedIndex(signal: AbortSignal): Promise<number>;
  /**
   * Describes the quorum's members and their progress.
   * @throws {ClusterError} NOT_CONTROLLER unless this node leads.
   */
  describe(): QuorumDescription;
  /** The committed voter set; empty for a standalone controller. */
  readonly voters: readonly Voter[];
  /** Voters and learners, including those whose addition or removal is not committed yet. */
  readonly members: readonly Voter[];
  /**
   * Adds a learner and resolves once that commits. It is promoted when it catches up.
   * @throws {ClusterError} INVALID_REQUEST for an unmet precondition; NOT_CONTROLLER;
   * REQUEST_TIMED_OUT if leadership was lost and the outcome is unknown; the signal's reason.
   */
  addMember(member: Voter, signal: AbortSignal): Promise<void>;
  /**
   * Removes a node from the quorum.
   * @returns false if the node was not a member.
   * @throws as `addMember`, and while the node is running: its broker would be left with stale metadata.
   */
  removeMember(nodeId: NodeId, signal: AbortSignal): Promise<boolean>;
  /**
   * Attempts a leadership transfer, and resolves whether or not it succeeds.
   * @param excluded voters that must not get the leadership.
   * @throws the signal's reason.
   */
  resign(signal: AbortSignal, excluded?: readonly NodeId[]): Promise<void>;
}
