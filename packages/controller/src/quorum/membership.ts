// Resolves member addresses and runs an operator's membership changes, retrying until Raft permits
// them (packages/raft/src/membership.ts) or time runs out.

import { ClusterError, hostOf, type NodeId } from "@varve/model";
import { type Configuration, type ConfigurationChange, membersOf, type Raft } from "@varve/raft";
import { type Clock, type Logger, sleep } from "@varve/runtime";
import type { Peers } from "./peers.ts";
import type { QuorumOptions, Voter } from "./quorum.ts";
import { untilAborted } from "./until-aborted.ts";

/**
 * Election timeouts to keep retrying: a stopped node may still look alive, and a new leader has yet
 * to hear from its peers.
 */
const changeTimeouts = 3;

export interface MembershipParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly raft: Raft;
  readonly peers: Peers;
  readonly options: QuorumOptions;
  /** Retry interval. */
  readonly tickMs: number;
  /** Runs an action on the Raft core and handles its effects. */
  readonly enter: <Value>(act: () => Value) => Value;
  /** @throws {ClusterError} NOT_CONTROLLER */
  readonly requireLead: () => void;
}

/**
 * The change to propose, or "done".
 * @throws {ClusterError} if it is not allowed yet.
 */
type NextChange = (members: readonly NodeId[]) => ConfigurationChange | "done";

export class Membership {
  /** The settings name no other voter, so none can be added before a restart. */
  readonly isAlone: boolean;
  private readonly parts: MembershipParts;
  /** Voter addresses from this node's settings. */
  private readonly settled: ReadonlyMap<NodeId, string>;
  /** The configurations last passed to `peers`. */
  private met: readonly Configuration[] = [];
  /** The last change, until it is committed. */
  private pending: { readonly index: number; readonly outcome: PromiseWithResolvers<"committed" | "lost"> } | undefined;

  constructor(parts: MembershipParts) {
    const { nodeId, voters } = parts.options;
    this.parts = parts;
    this.settled = new Map(voters.map((voter) => [voter.nodeId, voter.address]));
    this.isAlone = voters.every((voter) => voter.nodeId === nodeId);
  }

  /** Whether this node's settings list it as a voter. */
  get isNamed(): boolean {
    return this.isAlone || this.settled.has(this.parts.options.nodeId);
  }

  /** As `Quorum.voters`. */
  get voters(): readonly Voter[] {
    const { log } = this.parts.raft;
    return this.isAlone ? [] : this.placesOf(log.configurationAt(log.commitIndex).voters, log.configuration);
  }

  /** As `Quorum.members`. */
  get members(): readonly Voter[] {
    const { log } = this.parts.raft;
    const places = [log.configurationAt(log.commitIndex), log.configuration].flatMap((one) => this.placesOf(membersOf(one), one));
    return [...new Map(places.map((place) => [place.nodeId, place])).values()];
  }

  get otherVoters(): readonly NodeId[] {
    const { raft, options } = this.parts;
    return raft.log.configuration.voters.filter((voter) => voter !== options.nodeId);
  }

  /** Updates peer connections if the membership changed. */
  meet(): void {
    const { raft, peers, options } = this.parts;
    const { configurations } = raft;
    const isSame = configurations.length === this.met.length && configurations.every((one, at) => one === this.met[at]);
    if (isSame || this.isAlone) return;
    this.met = configurations;
    const places = new Map<NodeId, Voter>();
    for (const one of configurations) for (const place of this.placesOf(membersOf(one), one)) places.set(place.nodeId, place);
    for (const [nodeId, { address }] of places) if (address === "") places.delete(nodeId);
    places.delete(options.nodeId);
    peers.meet([...places.values()]);
  }

  /** Promotes a learner that has caught up. Every learner is meant to become a voter. */
  promoteLearners(): void {
    const { raft, logger } = this.parts;
    if (!raft.isLeader) return;
    const node = raft.log.configuration.learners.find((learner) => raft.proposeChange({ kind: "promote", node: learner }) === undefined);
    if (node !== undefined) logger.info("a controller has all of the metadata, and votes from now on", { node });
  }

  /** As `Quorum.addMember`. */
  async add({ nodeId, address }: Voter, signal: AbortSignal): Promise<void> {
    if (this.isAlone)
      throw refused("this cluster has one controller; first restart it with all future controllers in controller.quorum.voters");
    if (hostOf(address) === undefined)
      throw refused(`a controller is reached at host:port, not at ${JSON.stringify(address.slice(0, 100))}`);
    this.parts.requireLead();
    const { configuration } = this.parts.raft.log;
    if (membersOf(configuration).includes(nodeId)) {
      const [known] = this.placesOf([nodeId], configuration);
      if (known!.address !== address)
        throw refused(`controller ${nodeId} is reached at ${known!.address}; remove it before it comes elsewhere`);
    } else {
      // Probe first, or the leader would retry a nonexistent learner forever.
      const problem = await this.parts.peers.knock({ nodeId, address }, signal);
      if (problem !== undefined) throw refused(`node ${nodeId} does not run as a controller at ${address}: ${problem.message}`);
    }
    await this.change((members) => (members.includes(nodeId) ? "done" : { kind: "add-learner", node: nodeId, address }), signal);
  }

  /** As `Quorum.removeMember`. */
  async remove(nodeId: NodeId, signal: AbortSignal): Promise<boolean> {
    const { peers, options } = this.parts;
    let isRemoved = false;
    await this.change((members) => {
      if (!members.includes(nodeId)) return "done";
      if (nodeId === options.nodeId || peers.isThere(nodeId)) throw refused(`controller ${nodeId} runs; stop it first`);
      isRemoved = true;
      return { kind: "remove", node: nodeId };
    }, signal);
    return isRemoved;
  }

  /** Entries up to `index` are committed, all by this leader. */
  committed(index: number): void {
    if (this.pending !== undefined && this.pending.index <= index) this.settle("committed");
  }

  /** Call on losing leadership. */
  lost(): void {
    this.settle("lost");
  }

  private settle(outcome: "committed" | "lost"): void {
    this.pending?.outcome.resolve(outcome);
    this.pending = undefined;
  }

  private async change(next: NextChange, signal: AbortSignal): Promise<void> {
    const { clock, options, tickMs, requireLead } = this.parts;
    const untilMs = clock.monotonicMs() + changeTimeouts * options.electionTimeoutMs;
    for (;;) {
      signal.throwIfAborted();
      requireLead();
      try {
        this.propose(next);
        break;
      } catch (error) {
        if (!(error instanceof ClusterError) || clock.monotonicMs() >= untilMs) throw error;
      }
      await sleep(clock, tickMs, signal);
    }
    await this.whenCommitted(signal);
  }

  /** @throws {ClusterError} if the change is rejected. */
  private propose(next: NextChange): void {
    const { raft, enter } = this.parts;
    const change = next(membersOf(raft.log.configuration));
    const problem = change === "done" ? undefined : enter(() => raft.proposeChange(change));
    if (problem !== undefined) throw refused(problem);
  }

  private async whenCommitted(signal: AbortSignal): Promise<void> {
    const { configurationIndex, commitIndex } = this.parts.raft.log;
    if (configurationIndex <= commitIndex) return;
    // The previous change is committed, but its waiter may not have been notified yet.
    this.committed(commitIndex);
    this.pending ??= { index: configurationIndex, outcome: Promise.withResolvers() };
    if ((await untilAborted(this.pending.outcome.promise, signal)) === "committed") return;
    const what = "this controller lost the lead before it could answer; whether the members have changed is unknown";
    throw new ClusterError("REQUEST_TIMED_OUT", what);
  }

  /**
   * Takes each address from the log, else the settings, else the peer's own advertisement. Empty if
   * unknown.
   */
  private placesOf(nodes: readonly NodeId[], { addresses }: Configuration): readonly Voter[] {
    const { peers } = this.parts;
    return nodes.map((nodeId) => ({
      nodeId,
      address: addresses?.get(nodeId) ?? this.settled.get(nodeId) ?? peers.addressOf(nodeId) ?? "",
    }));
  }
}

function refused(why: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", why);
}
