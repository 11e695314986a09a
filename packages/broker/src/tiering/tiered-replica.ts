// A local replica of a tiered partition, in any role. It rolls idle segments, restores producer state
// after a reset, and holds back a leadership until `takeOver` has prepared it.

import { ClusterError, type Offset } from "@varve/model";
import type { FollowerState, Partition } from "@varve/partition";
import { restoreProducers } from "@varve/tiered";
import { attempt } from "../calls/attempt.ts";
import type { TieringContext } from "./context.ts";
import { RetriedTask, type RetriedTaskOptions } from "./retried-task.ts";
import { takeOver } from "./take-over.ts";
import { TierLeader } from "./tier-leader.ts";

/** How long a follower waits for the producer state from its leader, which may have to scan a whole segment. */
const producerStateMsMax = 30_000;
/**
 * How long after it opens a replica may count as fresh from a backup. The nodes of a restored cluster elect their
 * first leaders within this time.
 */
const startupMs = 300_000;

interface Term {
  readonly leaderEpoch: number;
  readonly lifetime: AbortController;
  readonly takeOver: RetriedTask;
  leader: TierLeader | undefined;
}

export class TieredReplica {
  readonly partition: Partition;
  /** Why a follower cannot start replicating, if it cannot. */
  restoreFailure: ClusterError | undefined;
  readonly #context: TieringContext;
  readonly #lifetime = new AbortController();
  readonly #roll: RetriedTask;
  readonly #opened: { readonly atMs: number; readonly logEnd: Offset };
  #term: Term | undefined;

  constructor(context: TieringContext, partition: Partition) {
    this.#context = context;
    this.partition = partition;
    this.#opened = { atMs: context.clock.monotonicMs(), logEnd: partition.log.logEnd };
    const options = this.#taskOptions(this.#lifetime.signal);
    this.#roll = new RetriedTask("roll a segment", options, () => partition.log.tiering.rollIfDue());
    partition.setProducerRestorer((state) => this.#restoreProducers(state));
  }

  /**
   * The partition's uploads and remote retention. Defined only once this broker leads it and has taken over its
   * remote segments.
   */
  get leader(): TierLeader | undefined {
    return this.#term?.leader;
  }

  get tasks(): readonly RetriedTask[] {
    const term = this.#term;
    return term === undefined ? [this.#roll] : [this.#roll, ...(term.leader?.tasks ?? [term.takeOver])];
  }

  /**
   * Starts taking over the partition's remote segments for a leader epoch.
   * @returns whether the partition may lead now. If not, its role is refreshed once it may.
   */
  lead(leaderEpoch: number): boolean {
    if (this.#term?.leaderEpoch !== leaderEpoch) this.#startTerm(leaderEpoch);
    return this.leader !== undefined || this.partition.led(leaderEpoch).kind === "leader";
  }

  /**
   * Stops the leader's tiering work. The caller ends the partition's leadership in the same event loop turn. The
   * list of remote segments stays, so that a read still under way does not take the local start for the log start.
   */
  resign(): void {
    this.#term?.lifetime.abort(this.#endedError());
    this.#term = undefined;
  }

  close(): void {
    this.resign();
    this.#lifetime.abort(this.#endedError());
  }

  /**
   * Whether the replica may have just been restored from a backup, so that a new leader must check the object
   * store for later segments. False once the log has grown or has been open for a while.
   */
  get #mayBeRestored(): boolean {
    const { atMs, logEnd } = this.#opened;
    return this.partition.log.logEnd <= logEnd && this.#context.clock.monotonicMs() - atMs < startupMs;
  }

  #startTerm(leaderEpoch: number): void {
    this.resign();
    const lifetime = new AbortController();
    const { signal } = lifetime;
    const options = this.#taskOptions(signal);
    const start = async () => {
      const tier = await takeOver(this.#context, this.partition, leaderEpoch, this.#mayBeRestored, signal);
      signal.throwIfAborted();
      term.leader = new TierLeader(this.#context, this.partition, tier, options);
      this.partition.history = term.leader.history;
      this.#context.refreshRole(this.partition.id);
    };
    const task = new RetriedTask("start leading", options, start);
    const term: Term = { leaderEpoch, lifetime, takeOver: task, leader: undefined };
    this.#term = term;
    task.request();
  }

  /**
   * Gets the producer state for a follower that starts with an empty log. It asks the leader, so that an outage of
   * the object store keeps no replica out of the ISR.
   */
  async #restoreProducers({ leader, leaderEpoch }: FollowerState): Promise<Offset | undefined> {
    const { broker, clock } = this.#context;
    const { id, log } = this.partition;
    const { signal } = this.#lifetime;
    const query = { id, leaderEpoch, offset: log.logStart };
    const { offset, snapshot } = await attempt(clock, producerStateMsMax, signal, async (within) =>
      broker.peers.node(leader).producerState(query, within),
    );
    if (offset !== query.offset) return offset;
    try {
      if (snapshot === undefined) await restoreProducers(log, this.#context, signal);
      else await log.tiering.restoreProducers(offset, snapshot);
      this.restoreFailure = undefined;
      return undefined;
    } catch (error) {
      if (error instanceof ClusterError) this.restoreFailure = error;
      throw error;
    }
  }

  #taskOptions(signal: AbortSignal): RetriedTaskOptions {
    const { clock, entropy, logger } = this.#context;
    const { topicName: topic, id } = this.partition;
    return { clock, entropy, signal, logger: logger.with({ topic, partition: id.partition }) };
  }

  #endedError(): ClusterError {
    const { topicName, id } = this.partition;
    return new ClusterError("NOT_LEADER_OR_FOLLOWER", `${topicName}-${id.partition}: this broker's role has ended`);
  }
}
