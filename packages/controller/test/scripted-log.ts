// A metadata log that holds each proposal until the test decides its outcome.

import { ClusterError } from "@varve/model";
import type { ControllerLog } from "../src/index.ts";
import type { LogEntry, LogSnapshot, MetadataLogListener, ProposalOutcome } from "../src/metadata-log.ts";

interface Proposal {
  readonly payloads: readonly Uint8Array[];
  readonly term: number;
  readonly settle: PromiseWithResolvers<ProposalOutcome>;
}

export class ScriptedLog implements ControllerLog {
  readonly entries: LogEntry[] = [];
  readonly snapshots: LogSnapshot[] = [];
  members: ControllerLog["members"] = [];
  term = 1;
  isClosed = false;
  /** Commits each proposal as it comes. */
  isPrompt = true;
  /** Another node takes the lead when it is offered. */
  hasSuccessor = false;
  /** It takes no proposals, and leads as yet. */
  isHandingOver = false;
  /** How often the lead was offered. */
  resigned = 0;
  listener: MetadataLogListener | undefined;
  /** Whether a majority confirms the leadership. */
  isReached = true;
  private pending: Proposal | undefined;
  private unconfirmed: PromiseWithResolvers<number> | undefined;

  async start(listener: MetadataLogListener): Promise<void> {
    this.listener = listener;
    listener.leadership({ kind: "leader", term: this.term });
  }

  propose(payloads: readonly Uint8Array[], expectedTerm: number): Promise<ProposalOutcome> {
    if (this.pending !== undefined) throw new Error("a second proposal at once");
    if (expectedTerm !== this.term || this.isHandingOver) return Promise.resolve("refused");
    this.pending = { payloads, term: expectedTerm, settle: Promise.withResolvers() };
    const { promise } = this.pending.settle;
    if (this.isPrompt) this.commit();
    return promise;
  }

  async saveSnapshot(snapshot: LogSnapshot): Promise<void> {
    this.snapshots.push(snapshot);
  }

  describe(): never {
    throw new Error("a scripted log has no quorum");
  }

  async committedIndex(): Promise<number> {
    if (this.isReached) return this.entries.length;
    this.unconfirmed ??= Promise.withResolvers();
    return this.unconfirmed.promise;
  }

  /** Members as the test has them. */
  voters: ControllerLog["voters"] = [];

  async addMember(member: ControllerLog["voters"][number]): Promise<void> {
    this.voters = [...this.voters, member];
  }

  async removeMember(nodeId: number): Promise<boolean> {
    const before = this.voters.length;
    this.voters = this.voters.filter((voter) => voter.nodeId !== nodeId);
    return this.voters.length < before;
  }

  async resign(): Promise<void> {
    this.resigned += 1;
    if (this.hasSuccessor) this.lose(this.term + 1, false);
  }

  async close(): Promise<void> {
    this.isClosed = true;
  }

  /** Entries that wait for the quorum. */
  get waiting(): number {
    return this.pending?.payloads.length ?? 0;
  }

  /** The quorum has what was proposed. */
  commit(): void {
    const { payloads, term, settle } = this.take();
    this.deliver(payloads.map((payload) => ({ index: 0, term, payload })));
    settle.resolve("committed");
  }

  /** Another node takes over, and may or may not commit the pending proposals. */
  lose(newTerm: number, isCommittedLater: boolean): void {
    const proposal = this.pending;
    this.term = newTerm;
    this.listener?.leadership({ kind: "follower", term: newTerm, leader: 2 });
    this.unconfirmed?.reject(new ClusterError("NOT_CONTROLLER", "this node is not the active controller"));
    this.unconfirmed = undefined;
    if (proposal === undefined) return;
    this.take().settle.resolve("lost");
    if (isCommittedLater)
      this.deliver(proposal.payloads.map((payload) => ({ index: 0, term: proposal.term, payload })));
  }

  lead(term: number): void {
    this.term = term;
    // A new leader's first entry marks the beginning of its term.
    this.deliver([{ index: 0, term, payload: new Uint8Array() }]);
    this.listener?.leadership({ kind: "leader", term });
  }

  fail(error: Error): void {
    const { settle } = this.take();
    this.listener?.leadership({ kind: "stopped", error });
    settle.reject(error);
  }

  /** Entries that someone appended; they are numbered here. */
  deliver(entries: readonly LogEntry[]): void {
    const numbered = entries.map((entry, at) => ({ ...entry, index: this.entries.length + 1 + at }));
    this.entries.push(...numbered);
    this.listener?.committed(numbered);
  }

  private take(): Proposal {
    const proposal = this.pending;
    if (proposal === undefined) throw new Error("nothing was proposed");
    this.pending = undefined;
    return proposal;
  }
}
