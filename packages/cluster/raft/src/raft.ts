// A deterministic Raft node. Messages, ticks and proposals go in; a `Ready` says what to persist,
// send and apply.
//
// The caller loops: `ready`, write one synced batch, send the messages, apply committed entries,
// `advance`. Only messages from `takeUrgent` may be sent before the batch is durable. After a
// failed write, call `fail`.

import { invariant, type NodeId } from "@varve/model";
import { forgetLeader, isUpToDate, mayCampaign, preCampaign, tickElection } from "./candidate.ts";
import type { Configuration, ConfigurationChange } from "./configuration.ts";
import { stepMember } from "./dispatch.ts";
import type { Snapshot } from "./entry.ts";
import {
  knowsOfLoss,
  newInquiry,
  onStateRequest,
  onStateResponse,
  recordActiveSender,
  restartInquiry,
  tickInquiry,
} from "./inquiry.ts";
import { appendAsLeader, maybeCommit, tickLeader } from "./leader.ts";
import { proposeChange } from "./membership.ts";
import type { Message } from "./message.ts";
import { messageProblem } from "./message-checks.ts";
import { Progress } from "./progress.ts";
import { RaftLog } from "./raft-log.ts";
import { leaderReadyIndex, read } from "./reads.ts";
import { type HardState, isSameVote, type Persisted, type Ready } from "./ready.ts";
import { type LeaderRole, type RaftOptions, RaftState } from "./state.ts";
import { startTransfer, successorsOf } from "./transfer.ts";
import { awaitsOwnWrite, takeUrgent } from "./urgent.ts";

export type Proposed =
  { readonly kind: "appended"; readonly firstIndex: number } | { readonly kind: "refused"; readonly why: string };

export type RaftStatus =
  /**
   * This node leads. That is reported only once all entries committed by earlier leaders are handed to the state
   * machine.
   */
  | { readonly kind: "leader"; readonly term: number }
  | { readonly kind: "follower"; readonly term: number; readonly leader: NodeId | undefined }
  | { readonly kind: "failed"; readonly term: number };

export class Raft {
  readonly #state: RaftState;
  #hardState: HardState;
  /**
   * The batch of Raft's output (state to store, messages and committed entries) that the caller is processing, if
   * any.
   */
  #writing: Ready | undefined;
  /**
   * The ticks of Raft's logical clock since `ready` handed out the batch of output that the caller is still
   * processing.
   */
  #writingTicks = 0;
  #hasFailed = false;

  constructor(options: RaftOptions, { hardState, snapshot, entries, isBlank, hasLost: hadState }: Persisted) {
    const log = new RaftLog(snapshot, entries, Math.max(hardState.commitIndex, snapshot.index));
    invariant(
      hardState.term >= log.lastTerm,
      `stored term ${hardState.term} is below the last entry's term ${log.lastTerm}`,
    );
    this.#state = new RaftState(options, log, hardState);
    // A sole voter is a majority, so all its durable entries are committed.
    if (this.#state.isOnlyVoter) log.commitTo(log.lastIndex);
    else if (isBlank === true) this.#state.inquiry = newInquiry(options.random, hadState === true);
    this.#hardState = hardState;
  }

  get id(): NodeId {
    return this.#state.id;
  }

  get term(): number {
    return this.#state.term;
  }

  get log(): Readonly<
    Pick<
      RaftLog,
      | "commitIndex"
      | "configuration"
      | "configurationIndex"
      | "deliveredIndex"
      | "firstIndex"
      | "lastIndex"
      | "persistedIndex"
      | "snapshot"
    >
  > &
    Pick<RaftLog, "configurationAt" | "termAt" | "slice"> {
    return this.#state.log;
  }

  /** Whether this node is the leader, from its election on, even before an entry of this term is committed. */
  get isLeader(): boolean {
    return this.#leader() !== undefined;
  }

  /** Whether this node started blank and is still querying its peers. See inquiry.ts. */
  get isInquiring(): boolean {
    return this.#state.inquiry !== undefined;
  }

  /**
   * The quorum configurations whose members this node must reach: its own, and those that peers have reported
   * while it queries them after starting with a blank disk.
   */
  get configurations(): readonly Configuration[] {
    const { log, inquiry } = this.#state;
    return [
      log.configuration,
      ...[...(inquiry?.responses.values() ?? [])].flatMap(({ configurations }) => configurations),
    ];
  }

  /**
   * Whether this node, or a peer that it has queried after starting with a blank disk, has lost Raft state and not
   * recovered it.
   */
  get knowsOfLoss(): boolean {
    return knowsOfLoss(this.#state);
  }

  /**
   * This node's role, term and leader as the application should see them. A new leader counts as a follower until
   * the entries of earlier terms are applied.
   */
  get status(): RaftStatus {
    const { role, term, leader, log } = this.#state;
    if (this.#hasFailed) return { kind: "failed", term };
    if (role.kind !== "leader") return { kind: "follower", term, leader };
    return log.deliveredIndex >= leaderReadyIndex(this.#state, role)
      ? { kind: "leader", term }
      : { kind: "follower", term, leader: undefined };
  }

  /** Advances the logical clock. */
  tick(): void {
    if (this.#hasFailed) return;
    this.#writingTicks += 1;
    if (this.#writing?.mustWrite && awaitsOwnWrite(this.#state, this.#writingTicks)) return;
    const { role, inquiry } = this.#state;
    if (inquiry !== undefined) tickInquiry(this.#state, inquiry);
    else if (role.kind === "leader") tickLeader(this.#state, role);
    else tickElection(this.#state);
  }

  /**
   * Handles a message.
   * @returns the reason if it was dropped as invalid.
   */
  step(message: Message): string | undefined {
    if (this.#hasFailed) return undefined;
    const problem = message.to === this.id ? messageProblem(message, this.term) : `it is for node ${message.to}`;
    if (problem !== undefined) return problem;
    if (message.kind === "state-request") onStateRequest(this.#state, message);
    else if (this.#state.inquiry === undefined) stepMember(this.#state, message);
    else if (message.kind === "state-response") onStateResponse(this.#state, this.#state.inquiry, message);
    else recordActiveSender(this.#state.inquiry, message);
    return undefined;
  }

  /** Starts a pre-vote without waiting for the election timeout. No-op on a leader or candidate. */
  campaign(): void {
    const { kind } = this.#state.role;
    if (this.#hasFailed || kind === "leader" || kind === "candidate" || !mayCampaign(this.#state)) return;
    preCampaign(this.#state);
  }

  /** Reports that the leader's process exited, so an election need not wait for its lease to expire. */
  leaderLost(leader: NodeId): void {
    if (!this.#hasFailed) forgetLeader(this.#state, leader);
  }

  /**
   * Appends one entry per payload. An entry either appears in `Ready.committed` or is overwritten
   * by a later leader.
   * @param payloads the caller bounds their size.
   * @param expectedTerm the proposal is rejected in any other term.
   */
  propose(payloads: readonly Uint8Array[], expectedTerm: number): Proposed {
    const { role, term, log, options } = this.#state;
    if (this.#hasFailed) return { kind: "refused", why: "the storage failed" };
    if (role.kind !== "leader" || term !== expectedTerm)
      return { kind: "refused", why: `this node is not the leader in term ${expectedTerm}` };
    if (role.transfer !== undefined) return { kind: "refused", why: "a leadership transfer is in progress" };
    if (payloads.length === 0) return { kind: "refused", why: "nothing was proposed" };
    if (log.uncommittedBytes > options.uncommittedBytesMax)
      return { kind: "refused", why: "too many uncommitted bytes" };
    const firstIndex = log.lastIndex + 1;
    appendAsLeader(
      this.#state,
      role,
      payloads.map((bytes) => ({ kind: "payload", bytes })),
    );
    return { kind: "appended", firstIndex };
  }

  /**
   * Proposes a membership change.
   * @returns the reason for rejection, or undefined once the change is appended.
   */
  proposeChange(change: ConfigurationChange): string | undefined {
    const leader = this.#leader();
    return leader === undefined ? "this node is not the leader" : proposeChange(this.#state, leader, change);
  }

  /** Whether a candidate's log is up to date enough for this node's vote. */
  isUpToDate(candidate: { readonly lastIndex: number; readonly lastTerm: number }): boolean {
    return isUpToDate(this.#state, candidate);
  }

  /** The last index that this leader knows a follower to hold; 0 if unknown. */
  matchIndexOf(member: NodeId): number {
    return this.#leader()?.progress.get(member)?.matchIndex ?? 0;
  }

  /** The possible targets of a leadership transfer, best first. */
  get successors(): readonly NodeId[] {
    const leader = this.#leader();
    return leader === undefined ? [] : successorsOf(this.#state, leader);
  }

  /**
   * Starts a leadership transfer.
   * @returns the reason for rejection, or undefined.
   */
  transfer(target: NodeId): string | undefined {
    const leader = this.#leader();
    return leader === undefined ? "this node is not the leader" : startTransfer(this.#state, leader, target);
  }

  /**
   * Requests the read index for a linearizable read. It arrives in `Ready.reads`, or never if the
   * leader changes or a message is lost.
   * @param context an id that this node has not used before.
   */
  read(context: number): void {
    const leader = this.#leader();
    if (leader !== undefined) read(this.#state, leader, context, this.id);
    else if (!this.#hasFailed && this.#state.leader !== undefined)
      this.#state.send(this.#state.leader, { kind: "read-request", context });
  }

  /** Reports that messages to a member were dropped. */
  unreachable(member: NodeId): void {
    this.#leader()?.progress.get(member)?.onUnreachable();
  }

  /** Reports that a member restarted. It may have lost its log, so its progress is reset. */
  restarted(member: NodeId): void {
    if (this.#state.inquiry !== undefined) restartInquiry(this.#state, this.#state.inquiry);
    const leader = this.#leader();
    if (leader?.progress.has(member) !== true) return;
    leader.progress.set(member, new Progress(this.#state.log.lastIndex + 1, this.#state.options));
  }

  /** Reports that a snapshot did not reach a member. */
  snapshotFailed(member: NodeId): void {
    this.#leader()?.progress.get(member)?.snapshotFailed();
  }

  /**
   * Builds a snapshot at `index`, which must have been handed to the state machine. Persist it before calling
   * `compact`.
   * @returns undefined if a leader's snapshot supersedes it, or the configuration at `index` is unknown.
   */
  snapshotAt(index: number, parts: readonly Uint8Array[]): Snapshot | undefined {
    const { log } = this.#state;
    if (index <= log.snapshot.index) return undefined;
    const term = log.termAt(index);
    invariant(
      term !== undefined && index <= log.deliveredIndex,
      `a snapshot at ${index}, the delivered index is ${log.deliveredIndex}`,
    );
    // Not the latest configuration: an uncommitted change may still be truncated.
    const configuration = log.configurationAt(index);
    return configuration.voters.length === 0 ? undefined : { index, term, configuration, parts };
  }

  /** Discards the entries covered by a durable snapshot. */
  compact(snapshot: Snapshot): void {
    const { log, options } = this.#state;
    if (snapshot.index > log.snapshot.index) log.compact(snapshot, options.keptEntries, options.keptBytesMax);
  }

  get hasReady(): boolean {
    const { log, outbox, readStates } = this.#state;
    if (this.#hasFailed || this.#writing !== undefined) return false;
    return (
      outbox.length > 0 ||
      readStates.length > 0 ||
      log.persistedIndex < log.lastIndex ||
      log.deliveredIndex < log.commitIndex ||
      log.unwrittenSnapshot !== undefined ||
      !isSameVote(this.#hardState, this.#currentHardState())
    );
  }

  /**
   * Returns Raft's pending output: state to store, messages to send and entries to apply, in the order of its
   * fields. Call `advance` before the next `ready`.
   */
  ready(): Ready {
    invariant(this.hasReady, "ready() called without pending work");
    const { log } = this.#state;
    const hardState = this.#currentHardState();
    const snapshot = log.unwrittenSnapshot;
    const entries = log.slice(log.persistedIndex + 1, log.lastIndex, Number.POSITIVE_INFINITY);
    const ready: Ready = {
      mustWrite: entries.length > 0 || snapshot !== undefined || !isSameVote(this.#hardState, hardState),
      hardState,
      snapshot,
      entries,
      messages: this.#state.outbox,
      // Any of these that are not durable yet are also in `entries`.
      committed: log.slice(log.deliveredIndex + 1, log.commitIndex, Number.POSITIVE_INFINITY),
      reads: this.#state.readStates,
    };
    this.#state.outbox = [];
    this.#state.readStates = [];
    this.#writing = ready;
    this.#writingTicks = 0;
    return ready;
  }

  /**
   * Removes and returns the messages, such as heartbeats, that may be sent while the last `Ready` is still being
   * written to disk.
   */
  takeUrgent(): readonly Message[] {
    if (this.#hasFailed || this.#writing === undefined || this.#hardState.term !== this.#state.term) return [];
    return takeUrgent(this.#state, this.#writingTicks);
  }

  /** Reports that the last `Ready` is fully processed. */
  advance(): void {
    const done = this.#writing;
    invariant(done !== undefined, "advance() called without ready()");
    this.#writing = undefined;
    if (this.#hasFailed) return;
    const { log } = this.#state;
    if (done.mustWrite) this.#hardState = done.hardState;
    log.persisted(done.snapshot, done.entries);
    const last = done.committed.at(-1);
    if (last !== undefined) log.delivered(last.index);
    const leader = this.#leader();
    if (leader !== undefined) maybeCommit(this.#state, leader);
  }

  /** Silences the node after a disk failure: its durable state is unknown, so no message is safe. */
  fail(): void {
    this.#hasFailed = true;
    this.#state.outbox = [];
    this.#state.readStates = [];
  }

  #leader(): LeaderRole | undefined {
    const { role } = this.#state;
    return role.kind === "leader" && !this.#hasFailed ? role : undefined;
  }

  #currentHardState(): HardState {
    const { term, vote, log, lostEnd } = this.#state;
    return { term, vote, commitIndex: log.commitIndex, lostEnd };
  }
}
