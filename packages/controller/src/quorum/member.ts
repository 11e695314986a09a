// Drives the Raft core with I/O. Feeds it ticks, messages and proposals, and processes each
// `Ready`: sync one batch, send the messages, deliver committed entries.

import type { PeerIdentity, PeerStream, PeerStreamEvents, QuorumDescription } from "@varve/api";
import { ClusterError, InvariantError, invariant, type NodeId, rethrowInvariantError } from "@varve/model";
import type { Message, Raft, Ready } from "@varve/raft";
import { type Timer, untilAborted, untilTickMs } from "@varve/runtime";
import type { LogSnapshot, MetadataLogListener, ProposalOutcome } from "../metadata-log.ts";
import { Delivery } from "./delivery.ts";
import { describeQuorum } from "./describe.ts";
import { EarlyElection } from "./early-election.ts";
import { Membership, type MembershipContext } from "./membership.ts";
import { Peers } from "./peers.ts";
import type { Quorum, QuorumOptions, QuorumPorts, Voter } from "./quorum.ts";
import { ReadBarrier } from "./read-barrier.ts";
import { StallReporter } from "./stall-reporter.ts";
import type { QuorumStore } from "./store.ts";

/**
 * The most Raft messages that are accepted while one write to the Raft store is running. They are enough to notice
 * a leader change while the disk stalls.
 */
const messagesPerWriteMax = 10_000;
const ticksPerWriteMax = 100;
/** How many election timeouts to wait for a leadership transfer. Raft abandons it after one. */
const resignTimeouts = 1.5;

export interface MemberPorts extends Pick<QuorumPorts, "clock" | "logger" | "compression"> {
  readonly store: QuorumStore;
  readonly raft: Raft;
  readonly tickMs: number;
  /** Returns a random number in [0, 1). */
  readonly fraction: () => number;
}

interface Proposal {
  readonly lastIndex: number;
  readonly outcome: PromiseWithResolvers<ProposalOutcome>;
}

type Lifecycle = "opening" | "open" | "closed" | { readonly failure: Error };

export class QuorumMember implements Quorum {
  private readonly ports: MemberPorts;
  private readonly options: QuorumOptions;
  private readonly raft: Raft;
  private readonly peers: Peers;
  private readonly membership: Membership;
  private readonly earlyElection: EarlyElection;
  private readonly reads: ReadBarrier;
  private readonly stallReporter: StallReporter;
  private delivery: Delivery | undefined;
  private lifecycle: Lifecycle = "opening";
  private proposal: Proposal | undefined;
  /** Whether this node, having started without Raft state, was still asking its peers for theirs when last checked. */
  private isInquiring: boolean;
  /** The peers that were also without Raft state, and asking for it, at the same time as this node. */
  private readonly blankPeers = new Set<NodeId>();
  /** The leaderless Raft term in which this node began to campaign ahead of the election timeout. */
  private earlyElectionTerm = 0;
  private resigning: PromiseWithResolvers<void> | undefined;
  /** Target of the latest leadership transfer. */
  private successor: NodeId | undefined;
  private ticking: Timer | undefined;
  /** Whether the loop that stores, sends and delivers Raft's output (each `Ready`) is running. */
  private isWorking = false;
  /** Resolves when the current batch of Raft's output (a `Ready`) has been stored, sent and delivered. */
  private readyProcessed: Promise<void> | undefined;
  private messagesSinceReady = 0;
  private ticksSinceReady = 0;
  private closingPeers: Promise<void> | undefined;
  private closing: Promise<void> | undefined;

  constructor(ports: MemberPorts, options: QuorumOptions) {
    const { clock, logger, compression, raft, fraction, tickMs } = ports;
    const { nodeId, electionTimeoutMs, connect } = options;
    this.ports = ports;
    this.options = options;
    this.raft = raft;
    this.isInquiring = raft.isInquiring;
    this.earlyElection = new EarlyElection(clock, {
      nodeId,
      electionTimeoutMs,
      fraction,
      campaign: () => this.campaign(),
    });
    this.reads = new ReadBarrier((context) => this.drive(() => raft.read(context)));
    this.peers = new Peers(
      { clock, logger, compression, connect },
      {
        message: (message) => this.step(message),
        restarted: (peer) => this.drive(() => raft.restarted(peer)),
        disconnected: (peer) => this.onPeerDisconnected(peer),
        unreachable: (peer) => raft.unreachable(peer),
        snapshotFailed: (peer) => this.drive(() => raft.snapshotFailed(peer)),
      },
    );
    this.stallReporter = new StallReporter(raft, this.peers, logger, options.isSpare ?? false);
    const drive: MembershipContext["drive"] = (act) => this.drive(act);
    const requireLeader = () => this.requireLeader();
    this.membership = new Membership({ clock, logger, raft, options, peers: this.peers, tickMs, drive, requireLeader });
  }

  async start(listener: MetadataLogListener): Promise<void> {
    const { raft } = this;
    invariant(this.delivery === undefined, "the metadata log is already started");
    this.delivery = new Delivery(this.ports.clock, listener);
    if (raft.log.snapshot.index > 0) await this.delivery.install(raft.log.snapshot);
    if (raft.hasReady) {
      await this.delivery.commit(raft.ready().committed);
      raft.advance();
    }
    if (this.lifecycle !== "opening") return;
    this.lifecycle = "open";
    if (!this.membership.isAlone) {
      this.stallReporter.start();
      this.membership.syncPeers();
      this.scheduleTick();
      this.startEarlyElection(this.membership.otherVoters);
      this.notifyLeadership();
    } else {
      // The new term is persisted with the first proposal. Nothing exposes it earlier, so startup
      // needs no write.
      raft.campaign();
      this.notifyLeadership();
    }
  }

  async propose(payloads: readonly Uint8Array[], expectedTerm: number): Promise<ProposalOutcome> {
    if (this.lifecycle !== "open") return "refused";
    invariant(this.proposal === undefined, "one proposal at a time");
    const proposed = this.raft.propose(payloads, expectedTerm);
    if (proposed.kind === "refused") return "refused";
    const outcome = Promise.withResolvers<ProposalOutcome>();
    this.proposal = { lastIndex: proposed.firstIndex + payloads.length - 1, outcome };
    this.startReadyLoop();
    return outcome.promise;
  }

  async saveSnapshot({ index, parts }: LogSnapshot): Promise<void> {
    // `deliveredIndex` advances only after the whole `Ready` is processed.
    if (index > this.raft.log.deliveredIndex) await this.readyProcessed;
    if (this.lifecycle !== "open") return;
    const snapshot = this.raft.snapshotAt(index, parts);
    if (snapshot === undefined) return;
    if (!(await this.stopOnFailure(() => this.ports.store.saveSnapshot(snapshot)))) return;
    // A single node never sends its snapshot, so it need not stay in memory.
    this.raft.compact(this.membership.isAlone ? { ...snapshot, parts: [] } : snapshot);
  }

  async committedIndex(signal: AbortSignal): Promise<number> {
    signal.throwIfAborted();
    this.requireLeader();
    return untilAborted(this.reads.readIndex(), signal);
  }

  describe(): QuorumDescription {
    this.requireLeader();
    return describeQuorum(this.raft, this.members);
  }

  get voters(): readonly Voter[] {
    return this.membership.voters;
  }

  get members(): readonly Voter[] {
    return this.membership.members;
  }

  addMember(member: Voter, signal: AbortSignal): Promise<void> {
    return this.membership.add(member, signal);
  }

  removeMember(nodeId: NodeId, signal: AbortSignal): Promise<boolean> {
    return this.membership.remove(nodeId, signal);
  }

  async resign(signal: AbortSignal, excluded: readonly NodeId[] = []): Promise<void> {
    signal.throwIfAborted();
    const successor = this.raft.successors.find((voter) => !excluded.includes(voter) && this.peers.isConnected(voter));
    if (this.lifecycle !== "open" || successor === undefined) return;
    if (this.raft.transfer(successor) !== undefined) return;
    this.successor = successor;
    this.resigning ??= Promise.withResolvers();
    const { resolve, promise } = this.resigning;
    const timer = this.ports.clock.setTimer(resignTimeouts * this.options.electionTimeoutMs, resolve);
    this.startReadyLoop();
    try {
      await untilAborted(promise, signal);
    } finally {
      timer.cancel();
      this.resigning = undefined;
    }
  }

  acceptQuorum(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array> {
    this.requireOpen();
    return this.peers.acceptQuorum(from, stream);
  }

  acceptSnapshot(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array> {
    this.requireOpen();
    return this.peers.acceptSnapshot(from, stream);
  }

  close(): Promise<void> {
    this.closing ??= this.shutDown();
    return this.closing;
  }

  private async shutDown(): Promise<void> {
    this.end("closed");
    await this.ports.store.close();
    await this.closingPeers;
  }

  private requireLeader(): void {
    if (this.lifecycle !== "open" || this.raft.status.kind !== "leader") throw notLeading();
  }

  private requireOpen(): void {
    if (this.lifecycle !== "open")
      throw new ClusterError("NOT_CONTROLLER", "this controller has not started or is shutting down");
  }

  /** Runs an action on the Raft core, then handles its effects. */
  private drive<Value>(act: () => Value): Value {
    const value = act();
    this.membership.syncPeers();
    if (this.isInquiring && !this.raft.isInquiring) this.onInquiryFinished();
    this.notifyLeadership();
    this.startReadyLoop();
    if (this.lifecycle === "open") for (const message of this.raft.takeUrgent()) this.peers.send(message);
    return value;
  }

  private step(message: Message): string | undefined {
    // Dropping is safe: Raft tolerates message loss.
    if (this.lifecycle !== "open" || (this.isWorking && this.messagesSinceReady >= messagesPerWriteMax))
      return undefined;
    this.messagesSinceReady += 1;
    if (message.kind === "pre-vote-request" && this.raft.isUpToDate(message)) this.earlyElection.postpone();
    if (message.kind === "state-request" && this.isInquiring) this.blankPeers.add(message.from);
    this.stallReporter.observe(message);
    return this.drive(() => this.raft.step(message));
  }

  private scheduleTick(): void {
    const { clock, tickMs } = this.ports;
    this.ticking = clock.setTimer(untilTickMs(clock, tickMs), () => {
      this.scheduleTick();
      if (this.isWorking && this.ticksSinceReady >= ticksPerWriteMax) return;
      this.ticksSinceReady += 1;
      this.drive(() => {
        this.raft.tick();
        this.membership.promoteLearners();
      });
      this.stallReporter.tick();
    });
  }

  /**
   * Starts campaigning ahead of the election timeout, once a node that started without Raft state has heard from
   * its peers. A new cluster has no leader to wait for.
   */
  private onInquiryFinished(): void {
    this.isInquiring = false;
    const { term } = this.raft;
    const { otherVoters, isConfiguredVoter } = this.membership;
    // A blank majority is a new cluster, which may elect its first leader before this node has all responses.
    const isNewCluster = 2 * otherVoters.filter((voter) => this.blankPeers.has(voter)).length > otherVoters.length + 1;
    if (term > 0 && !isNewCluster && isConfiguredVoter && !this.stallReporter.isNonMember)
      this.ports.logger.warn("this controller lost its Raft state; recovering from the other controllers", { term });
    this.startEarlyElection(otherVoters);
  }

  private onPeerDisconnected(peer: NodeId): void {
    if (peer === this.successor) this.resigning?.resolve();
    const { status } = this.raft;
    if (this.lifecycle !== "open" || status.kind !== "follower" || status.leader !== peer) return;
    this.drive(() => this.raft.leaderLost(peer));
    this.startEarlyElection(this.membership.otherVoters.filter((other) => other !== peer));
  }

  /**
   * Schedules a campaign ahead of the election timeout, staggered with the other voters to avoid split votes.
   * @param rivals the other voters that may campaign.
   */
  private startEarlyElection(rivals: readonly NodeId[]): void {
    this.earlyElectionTerm = this.raft.term;
    this.earlyElection.start([...rivals, this.options.nodeId]);
  }

  /**
   * Starts a pre-vote.
   * @returns false if a leader exists or a new term has started.
   */
  private campaign(): boolean {
    const { status, term } = this.raft;
    const isUnnecessary = status.kind !== "follower" || status.leader !== undefined || term !== this.earlyElectionTerm;
    if (this.lifecycle !== "open" || isUnnecessary) return false;
    this.drive(() => this.raft.campaign());
    return true;
  }

  /** Reports leadership to the listener, after failing any operations that depended on it. */
  private notifyLeadership(): void {
    const { status } = this.raft;
    if (this.lifecycle !== "open" || status.kind === "failed") return;
    if (status.kind === "follower") this.failPending("lost");
    this.delivery?.leadership(status);
  }

  /** Fails all pending operations that need leadership. */
  private failPending(outcome: "lost" | Error): void {
    const { proposal } = this;
    this.proposal = undefined;
    if (outcome === "lost") proposal?.outcome.resolve(outcome);
    else proposal?.outcome.reject(outcome);
    this.membership.lost();
    this.reads.fail(notLeading);
    this.resigning?.resolve();
  }

  private startReadyLoop(): void {
    if (!this.isWorking && this.lifecycle === "open" && this.raft.hasReady) void this.runReadyLoop();
  }

  private async runReadyLoop(): Promise<void> {
    this.isWorking = true;
    while (this.lifecycle === "open" && this.raft.hasReady) {
      this.messagesSinceReady = 0;
      this.ticksSinceReady = 0;
      const { promise, resolve } = Promise.withResolvers<void>();
      this.readyProcessed = promise;
      await this.processReady(this.raft.ready());
      resolve();
    }
    // No await since the last `hasReady` check, so no wakeup is lost.
    this.isWorking = false;
  }

  /** Handles one batch of Raft's output. The order matters: state must be durable before it is sent or delivered. */
  private async processReady(ready: Ready): Promise<void> {
    const { raft, ports, peers } = this;
    const delivery = this.delivery!;
    if (ready.mustWrite) {
      const [first] = ready.entries;
      const termBefore = first === undefined ? 0 : raft.log.termAt(first.index - 1)!;
      await this.stopOnFailure(() => ports.store.write(ready, termBefore)).catch(rethrowInvariantError);
    }
    if (this.lifecycle !== "open") return;
    for (const message of ready.messages) peers.send(message);
    if (ready.snapshot !== undefined) await delivery.install(ready.snapshot);
    await delivery.commit(ready.committed);
    raft.advance();
    if (this.lifecycle !== "open") return;
    if (this.proposal !== undefined && this.proposal.lastIndex <= raft.log.deliveredIndex) {
      // These entries are the proposal's: any loss of leadership would have cleared it.
      this.proposal.outcome.resolve("committed");
      this.proposal = undefined;
    }
    this.membership.committed(raft.log.deliveredIndex);
    for (const { context, index } of ready.reads) this.reads.complete(context, index);
    this.notifyLeadership();
  }

  /**
   * Runs a write, and stops the member if it fails. A failed write leaves the disk state unknown, so nothing more
   * may be sent or written.
   */
  private async stopOnFailure<Value>(write: () => Promise<Value>): Promise<Value> {
    try {
      return await write();
    } catch (error) {
      if (!(error instanceof InvariantError))
        this.end({ failure: error instanceof Error ? error : new Error(String(error)) });
      throw error;
    }
  }

  private end(lifecycle: "closed" | { readonly failure: Error }): void {
    this.lifecycle = lifecycle;
    this.ticking?.cancel();
    this.earlyElection.stop();
    if (lifecycle === "closed") {
      this.failPending("lost");
      this.delivery?.close();
    } else {
      this.raft.fail();
      this.failPending(lifecycle.failure);
      this.delivery?.leadership({ kind: "stopped", error: lifecycle.failure });
    }
    // Closing the streams lets peers elect a leader without waiting for a timeout.
    this.closingPeers ??= this.peers.close();
  }
}

function notLeading(): ClusterError {
  return new ClusterError("NOT_CONTROLLER", "this node is not the active controller");
}
