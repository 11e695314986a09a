// Resolves member addresses and runs an operator's membership changes, retrying until Raft permits
// them (packages/cluster/raft/src/membership.ts) or time runs out.

import { ClusterError, hostOf, type NodeId } from "@varve/model";
import { type Configuration, type ConfigurationChange, membersOf, type Raft } from "@varve/raft";
import { type Clock, type Logger, sleep, untilAborted } from "@varve/runtime";
import type { Peers } from "./peers.ts";
import type { QuorumOptions, Voter } from "./quorum.ts";

/**
 * For how many election timeouts a membership change is retried. A stopped node may still look alive, and a new
 * leader has yet to hear from its peers.
 */
const changeTimeouts = 3;

export interface MembershipContext {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly raft: Raft;
  readonly peers: Peers;
  readonly options: QuorumOptions;
  /** The interval between attempts at a membership change. */
  readonly tickMs: number;
  /** Runs an action on the Raft core and handles its effects. */
  readonly drive: <Value>(act: () => Value) => Value;
  /**
   * Throws unless this node leads the quorum.
   * @throws {ClusterError} NOT_CONTROLLER
   */
  readonly requireLeader: () => void;
}

/**
 * Returns the next membership change to propose, or "done".
 * @throws {ClusterError} if it is not allowed yet.
 */
type NextChange = (members: readonly NodeId[]) => ConfigurationChange | "done";

export class Membership {
  /** Whether the node's settings name no other voter, so that none can be added before a restart. */
  readonly isAlone: boolean;
  private readonly context: MembershipContext;
  /** Voter addresses from this node's settings. */
  private readonly configuredAddresses: ReadonlyMap<NodeId, string>;
  /** The Raft configurations from which the set of peer connections was last computed. */
  private syncedConfigurations: readonly Configuration[] = [];
  /** The last membership change, until it is committed. */
  private pending: { readonly index: number; readonly outcome: PromiseWithResolvers<"committed" | "lost"> } | undefined;

  constructor(context: MembershipContext) {
    const { nodeId, voters } = context.options;
    this.context = context;
    this.configuredAddresses = new Map(voters.map((voter) => [voter.nodeId, voter.address]));
    this.isAlone = voters.every((voter) => voter.nodeId === nodeId);
  }

  /** Whether this node's settings list it as a voter. */
  get isConfiguredVoter(): boolean {
    return this.isAlone || this.configuredAddresses.has(this.context.options.nodeId);
  }

  /** The committed voter set; empty for a standalone controller. */
  get voters(): readonly Voter[] {
    const { log } = this.context.raft;
    return this.isAlone ? [] : this.endpointsOf(log.configurationAt(log.commitIndex).voters, log.configuration);
  }

  /** The voters and learners, including those whose addition or removal is not committed yet. */
  get members(): readonly Voter[] {
    const { log } = this.context.raft;
    const endpoints = [log.configurationAt(log.commitIndex), log.configuration].flatMap((one) =>
      this.endpointsOf(membersOf(one), one),
    );
    return [...new Map(endpoints.map((endpoint) => [endpoint.nodeId, endpoint])).values()];
  }

  get otherVoters(): readonly NodeId[] {
    const { raft, options } = this.context;
    return raft.log.configuration.voters.filter((voter) => voter !== options.nodeId);
  }

  /** Updates peer connections if the membership changed. */
  syncPeers(): void {
    const { raft, peers, options } = this.context;
    const { configurations } = raft;
    const isSame =
      configurations.length === this.syncedConfigurations.length &&
      configurations.every((one, at) => one === this.syncedConfigurations[at]);
    if (isSame || this.isAlone) return;
    this.syncedConfigurations = configurations;
    const endpoints = new Map<NodeId, Voter>();
    for (const one of configurations)
      for (const endpoint of this.endpointsOf(membersOf(one), one)) endpoints.set(endpoint.nodeId, endpoint);
    for (const [nodeId, { address }] of endpoints) if (address === "") endpoints.delete(nodeId);
    endpoints.delete(options.nodeId);
    peers.setMembers([...endpoints.values()]);
  }

  /** Promotes a learner that has caught up. Every learner is meant to become a voter. */
  promoteLearners(): void {
    const { raft, logger } = this.context;
    if (!raft.isLeader) return;
    const node = raft.log.configuration.learners.find(
      (learner) => raft.proposeChange({ kind: "promote", node: learner }) === undefined,
    );
    if (node !== undefined) logger.info("controller caught up; promoting it to voter", { node });
  }

  /** Adds a learner, and resolves once that commits. Implements `Quorum.addMember`. */
  async add({ nodeId, address }: Voter, signal: AbortSignal): Promise<void> {
    if (this.isAlone)
      throw invalidRequest(
        "this cluster has one controller; first restart it with all future controllers in controller.quorum.voters",
      );
    if (hostOf(address) === undefined)
      throw invalidRequest(`a controller address must be host:port, not ${JSON.stringify(address.slice(0, 100))}`);
    this.context.requireLeader();
    const { configuration } = this.context.raft.log;
    if (membersOf(configuration).includes(nodeId)) {
      const [known] = this.endpointsOf([nodeId], configuration);
      if (known!.address !== address)
        throw invalidRequest(
          `controller ${nodeId} is already a member at ${known!.address}; remove it before changing its address`,
        );
    } else {
      // Probe first, or the leader would retry a nonexistent learner forever.
      const problem = await this.context.peers.probe({ nodeId, address }, signal);
      if (problem !== undefined)
        throw invalidRequest(`node ${nodeId} does not run as a controller at ${address}: ${problem.message}`);
    }
    await this.change(
      (members) => (members.includes(nodeId) ? "done" : { kind: "add-learner", node: nodeId, address }),
      signal,
    );
  }

  /**
   * Removes a stopped node from the quorum, and returns false if it was no member. Implements
   * `Quorum.removeMember`.
   */
  async remove(nodeId: NodeId, signal: AbortSignal): Promise<boolean> {
    const { peers, options } = this.context;
    let isRemoved = false;
    await this.change((members) => {
      if (!members.includes(nodeId)) return "done";
      if (nodeId === options.nodeId || peers.isConnected(nodeId))
        throw invalidRequest(`controller ${nodeId} is running; stop it first`);
      isRemoved = true;
      return { kind: "remove", node: nodeId };
    }, signal);
    return isRemoved;
  }

  /** Completes the pending membership change if it is at or below `index`, up to which this leader has committed. */
  committed(index: number): void {
    if (this.pending !== undefined && this.pending.index <= index) this.settle("committed");
  }

  /** Fails the pending membership change. Call on losing leadership. */
  lost(): void {
    this.settle("lost");
  }

  private settle(outcome: "committed" | "lost"): void {
    this.pending?.outcome.resolve(outcome);
    this.pending = undefined;
  }

  private async change(next: NextChange, signal: AbortSignal): Promise<void> {
    const { clock, options, tickMs, requireLeader } = this.context;
    const untilMs = clock.monotonicMs() + changeTimeouts * options.electionTimeoutMs;
    for (;;) {
      signal.throwIfAborted();
      requireLeader();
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

  /**
   * Proposes the next membership change to Raft.
   * @throws {ClusterError} if the change is rejected.
   */
  private propose(next: NextChange): void {
    const { raft, drive } = this.context;
    const change = next(membersOf(raft.log.configuration));
    const problem = change === "done" ? undefined : drive(() => raft.proposeChange(change));
    if (problem !== undefined) throw invalidRequest(problem);
  }

  private async whenCommitted(signal: AbortSignal): Promise<void> {
    const { configurationIndex, commitIndex } = this.context.raft.log;
    if (configurationIndex <= commitIndex) return;
    // The previous change is committed, but its waiter may not have been notified yet.
    this.committed(commitIndex);
    this.pending ??= { index: configurationIndex, outcome: Promise.withResolvers() };
    if ((await untilAborted(this.pending.outcome.promise, signal)) === "committed") return;
    const what = "this controller lost leadership before it could respond; whether the members have changed is unknown";
    throw new ClusterError("REQUEST_TIMED_OUT", what);
  }

  /**
   * Pairs nodes with their addresses, taken from the log, else the settings, else the peer's own advertisement. An
   * unknown address is empty.
   */
  private endpointsOf(nodes: readonly NodeId[], { addresses }: Configuration): readonly Voter[] {
    const { peers } = this.context;
    return nodes.map((nodeId) => ({
      nodeId,
      address: addresses?.get(nodeId) ?? this.configuredAddresses.get(nodeId) ?? peers.addressOf(nodeId) ?? "",
    }));
  }
}

function invalidRequest(why: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", why);
}
