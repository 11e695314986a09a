// A Raft node's mutable state and the transitions that all roles share.

import { invariant, type NodeId } from "@varve/model";
import { isAtLeastAsUpToDate, type LogEnd } from "./entry.ts";
import type { Message, MessageBody, MessageOf } from "./message.ts";
import type { FlowLimits, Progress } from "./progress.ts";
import type { RaftLog } from "./raft-log.ts";
import type { HardState, ReadState } from "./ready.ts";

export interface RaftOptions extends FlowLimits {
  readonly id: NodeId;
  /** The minimum election timeout, in calls of `Raft.tick`. The actual one is random, up to twice this. */
  readonly electionTicks: number;
  /** The heartbeat interval, in calls of `Raft.tick`; well below `electionTicks`. */
  readonly heartbeatTicks: number;
  /** After how many calls of `Raft.tick` an unacknowledged snapshot counts as lost. */
  readonly snapshotTicksMax: number;
  /** The most entry bytes in one message. A single entry may exceed it. */
  readonly messageBytesMax: number;
  /** Proposals are rejected while uncommitted entries exceed this. */
  readonly uncommittedBytesMax: number;
  /** How many entries below a snapshot are kept for slightly lagging followers. */
  readonly keptEntries: number;
  /** The most bytes of the entries that are kept below a snapshot. Unlimited by default. */
  readonly keptBytesMax?: number;
  /** Returns a random integer in [0, bound). */
  readonly random: (bound: number) => number;
}

export interface PendingRead {
  readonly context: number;
  /** The requesting node, possibly the leader itself. */
  readonly from: NodeId;
  /** The commit index when the read arrived. */
  readonly index: number;
  /** The read completes once a majority acknowledges this heartbeat round or a later one. */
  readonly round: number;
}

export interface Transfer {
  readonly target: NodeId;
  elapsedTicks: number;
}

export interface LeaderRole {
  readonly kind: "leader";
  /** The replication progress of each other member. */
  readonly progress: Map<NodeId, Progress>;
  /** Index of the term's first entry. Reads and membership changes wait for its commit. */
  readonly firstIndex: number;
  heartbeatElapsed: number;
  round: number;
  /** The latest heartbeat round that each follower acknowledged. */
  readonly ackedRounds: Map<NodeId, number>;
  reads: PendingRead[];
  /** Reads that came before the term's first entry was committed. */
  earlyReads: { readonly context: number; readonly from: NodeId }[];
  transfer: Transfer | undefined;
}

export interface CandidateRole {
  /** The stage of the election. A pre-candidate collects pre-votes and has not incremented its term. */
  readonly kind: "pre-candidate" | "candidate";
  readonly votes: Map<NodeId, boolean>;
  /**
   * On a pre-candidate, the votes of its election in the current term, which timed out. They are never
   * restored after a restart or another role, so no node wins one term twice.
   */
  readonly timedOutVotes?: Map<NodeId, boolean> | undefined;
}

export interface FollowerRole {
  readonly kind: "follower";
  readonly leader: NodeId | undefined;
}

export type Role = FollowerRole | CandidateRole | LeaderRole;

/** The state with which a node that has a blank disk queries its peers before it rejoins. See inquiry.ts. */
export interface Inquiry {
  /** The id of the current request for the peers' Raft state. Responses with another id are ignored. */
  context: number;
  readonly responses: Map<NodeId, MessageOf<"state-response">>;
  /**
   * The nodes whose messages have shown that an established quorum exists, and that a blank node must therefore
   * query too. Members added after bootstrap know this node, but are missing from its settings.
   */
  readonly activeSenders: Set<NodeId>;
  elapsedTicks: number;
  /** The ticks of Raft's logical clock since this node last asked all peers for their state. */
  roundTicks: number;
  /** Whether this node is known to have lost state, so that the cluster is not new, whatever peers report. */
  readonly hasLost: boolean;
}

export class RaftState {
  readonly options: RaftOptions;
  readonly log: RaftLog;
  term: number;
  /** The vote cast in `term` (the paper's votedFor). It survives role changes. */
  vote: NodeId | undefined;
  /**
   * The end of a log that this node acknowledged and then lost. Cleared once the log catches up. See
   * `HardState.lostEnd`.
   */
  lostEnd: LogEnd | undefined;
  /**
   * The query of its peers that a node with a blank disk runs. While it is set, the node exchanges only state
   * requests and responses.
   */
  inquiry: Inquiry | undefined;
  role: Role = { kind: "follower", leader: undefined };
  /**
   * Ticks since the last leader contact, vote or campaign; on a leader, since the last quorum
   * check.
   */
  electionElapsed = 0;
  electionTimeout: number;
  outbox: Message[] = [];
  readStates: ReadState[] = [];

  constructor(options: RaftOptions, log: RaftLog, { term, vote, lostEnd }: HardState) {
    invariant(options.heartbeatTicks < options.electionTicks, "heartbeatTicks must be below electionTicks");
    this.options = options;
    this.log = log;
    this.term = term;
    this.vote = vote;
    this.lostEnd = lostEnd;
    this.clearLostEndIfCaughtUp();
    this.electionTimeout = this.#randomTimeout();
  }

  get id(): NodeId {
    return this.options.id;
  }

  get isVoter(): boolean {
    return this.log.configuration.voters.includes(this.id);
  }

  /** Whether this node is the only voter. It then commits an entry by persisting it. */
  get isOnlyVoter(): boolean {
    return this.isVoter && this.log.configuration.voters.length === 1;
  }

  /** The current term's leader, if known. */
  get leader(): NodeId | undefined {
    if (this.role.kind === "leader") return this.id;
    return this.role.kind === "follower" ? this.role.leader : undefined;
  }

  /** Queues a message for another node. */
  send(to: NodeId, body: MessageBody, term: number = this.term): void {
    invariant(to !== this.id, `node sent ${body.kind} to itself`);
    this.outbox.push({ from: this.id, to, term, ...body });
  }

  /**
   * Clears `lostEnd` once the log is as up to date as the lost one. Both are prefixes of leaders'
   * logs, so by Leader Completeness every committed entry is back.
   */
  clearLostEndIfCaughtUp(): void {
    const { lostEnd, log } = this;
    if (lostEnd !== undefined && isAtLeastAsUpToDate({ index: log.lastIndex, term: log.lastTerm }, lostEnd))
      this.lostEnd = undefined;
  }

  /**
   * Becomes a follower.
   * @param term at least the current term. A later one clears the vote.
   */
  becomeFollower(term: number, leader: NodeId | undefined): void {
    this.enterTerm(term);
    this.role = { kind: "follower", leader };
    this.resetElectionTimer();
  }

  enterTerm(term: number): void {
    invariant(term >= this.term, `term ${this.term} became ${term}`);
    if (term === this.term) return;
    this.term = term;
    this.vote = undefined;
    // Entries acknowledged to the old leader may be truncated before the ack is sent.
    this.outbox = this.outbox.filter(({ kind }) => kind !== "append-accepted");
  }

  resetElectionTimer(): void {
    this.electionElapsed = 0;
    this.electionTimeout = this.#randomTimeout();
  }

  #randomTimeout(): number {
    const { electionTicks, random } = this.options;
    return electionTicks + random(electionTicks);
  }
}
