// Sends the ISR changes proposed by local leaders to the controller, batched, one request at a
// time.

import type { InSyncChange, Outcome } from "@varve/api";
import { ClusterError, failureOf, type NodeId, type PartitionId } from "@varve/model";
import {
  type IsrProposal,
  type IsrResponse,
  type Leadership,
  lagChecks,
  type Partition,
  PartitionMap,
} from "@varve/partition";
import { type Clock, type Counter, forEachInSlices, type Logger, sleep, type Timer } from "@varve/runtime";
import { AwaitedFollowers } from "./awaited-followers.ts";

/** The most partitions whose ISR changes go to the controller in one request. */
export const inSyncChangesMax = 1_000;
/** The timeout of a request to change ISRs. After it, the request's outcome is unknown. */
export const inSyncTimeoutMs = 10_000;
/** The bounds of the backoff after a rejected or lost ISR change. It doubles while no response arrives. */
export const inSyncRetryMsMin = 100;
export const inSyncRetryMsMax = 2_000;

export interface IsrUpdaterOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly lagTimeMaxMs: number;
  readonly changes: Counter;
  /** The metric that counts the ISR changes which drop a follower because it has stopped responding. */
  readonly silentRemovals?: Counter;
  /**
   * Returns a broker's registered incarnation, which is used for ISR members that have not reported theirs to the
   * leader.
   */
  readonly incarnationOf: (node: NodeId) => string | undefined;
  readonly alterInSync: (
    changes: readonly InSyncChange[],
    signal: AbortSignal,
  ) => Promise<readonly Outcome<{ readonly partitionEpoch: number }>[]>;
}

interface PendingChange {
  readonly partition: Partition;
  readonly leadership: Leadership;
  readonly request: IsrProposal;
  readonly change: InSyncChange;
  readonly dropsSilent: boolean;
}

export class IsrUpdater {
  readonly awaited: AwaitedFollowers = new AwaitedFollowers();
  readonly #options: IsrUpdaterOptions;
  /** The partitions that this broker leads and that have followers. */
  readonly #watched = new PartitionMap<Partition>();
  /** Partitions whose ISR needs evaluating. */
  readonly #dirty = new Set<Partition>();
  readonly #lifetime = new AbortController();
  #fenced: readonly NodeId[] = [];
  #silent: readonly NodeId[] = [];
  #demoted: readonly NodeId[] = [];
  #slow: readonly NodeId[] = [];
  /** The timer of the periodic check for lagging followers. It stays set while the check runs. */
  #lagTimer: Timer | undefined;
  #isSending = false;
  /** How many ISR change requests in a row have had no response. */
  #failures = 0;

  constructor(options: IsrUpdaterOptions) {
    this.#options = options;
  }

  /** The number of under-replicated partitions led here. */
  get underReplicated(): number {
    let count = 0;
    for (const partition of this.#watched.values()) {
      const led = partition.led(undefined);
      if (led.kind === "leader" && led.leadership.isUnderReplicated) count += 1;
    }
    return count;
  }

  /** Starts maintaining the ISR of a partition that this broker leads. Call again whenever its metadata changes. */
  watch(partition: Partition): void {
    this.#watched.set(partition.id, partition);
    const led = partition.led(undefined);
    if (led.kind === "leader") this.awaited.watch(led.leadership);
    if (this.#lagTimer === undefined) this.#scheduleLagCheck();
    this.evaluate(partition);
  }

  forget(id: PartitionId): void {
    this.#watched.delete(id);
  }

  /** Schedules an evaluation of the partition's ISR. */
  evaluate(partition: Partition): void {
    this.#dirty.add(partition);
    if (!this.#isSending) void this.#sendLoop();
  }

  /**
   * Sets the fenced brokers. All ISRs are evaluated again when one is unfenced, since it may be caught up and send
   * no further progress.
   */
  setFenced(fenced: readonly NodeId[]): void {
    const isAnyUnfenced = this.#fenced.some((node) => !fenced.includes(node));
    this.#fenced = fenced;
    if (isAnyUnfenced) this.#evaluateAll();
  }

  /**
   * Sets the demoted brokers, which are to leave the ISRs. A change evaluates all ISRs again, since a readmitted
   * broker may send no further progress.
   */
  setDemoted(demoted: readonly NodeId[], slow: readonly NodeId[] = []): void {
    const isChanged = `${demoted} ${slow}` !== `${this.#demoted} ${this.#slow}`;
    this.#demoted = demoted;
    this.#slow = slow;
    if (isChanged) this.#evaluateAll();
  }

  /**
   * Sets the followers that hang, and evaluates all ISRs again. A follower that is back may be caught up and send
   * no further progress.
   */
  setSilent(silent: readonly NodeId[]): void {
    this.#silent = silent;
    this.#evaluateAll();
  }

  close(): void {
    this.#lagTimer?.cancel();
    this.#lifetime.abort(new ClusterError("BROKER_NOT_AVAILABLE", "the broker shuts down"));
  }

  #scheduleLagCheck(): void {
    const { clock, lagTimeMaxMs } = this.#options;
    this.#lagTimer = clock.setTimer(lagTimeMaxMs / lagChecks, () => void this.#checkLag());
  }

  async #checkLag(): Promise<void> {
    const check = (partition: Partition) => {
      const led = partition.led(undefined);
      if (led.kind === "leader") led.leadership.checkLag();
      this.#dirty.add(partition);
    };
    // A copy, since checking a partition twice would shorten its followers' time to catch up.
    await forEachInSlices(this.#options.clock, [...this.#watched.values()], check);
    this.#lagTimer = undefined;
    if (this.#watched.size > 0 && !this.#lifetime.signal.aborted) this.#scheduleLagCheck();
    if (!this.#isSending) void this.#sendLoop();
  }

  #evaluateAll(): void {
    for (const partition of this.#watched.values()) this.#dirty.add(partition);
    if (!this.#isSending) void this.#sendLoop();
  }

  async #sendLoop(): Promise<void> {
    const { clock } = this.#options;
    const { signal } = this.#lifetime;
    this.#isSending = true;
    while (this.#dirty.size > 0 && !signal.aborted) {
      const batch = await this.#nextBatch();
      if (signal.aborted) break;
      if (batch.length === 0 || (await this.#send(batch))) continue;
      const backoffMs = Math.min(inSyncRetryMsMax, inSyncRetryMsMin * 2 ** Math.min(this.#failures, 10));
      await sleep(clock, backoffMs, signal).catch(() => {});
    }
    this.#isSending = false;
  }

  async #nextBatch(): Promise<readonly PendingChange[]> {
    const batch: PendingChange[] = [];
    const propose = (partition: Partition) => {
      this.#dirty.delete(partition);
      const led = this.#watched.get(partition.id) === partition ? partition.led(undefined) : undefined;
      if (led?.kind !== "leader") return;
      const { leadership } = led;
      const request = leadership.proposeIsr(this.#fenced, this.#silent, this.#demoted, this.#slow);
      leadership.awaitJoining(this.#options.clock, [...this.#fenced, ...this.#silent], this.#demoted, this.#slow);
      if (request === undefined) return;
      const inSyncReplicas = request.members.flatMap((nodeId) => {
        const incarnation = leadership.incarnationOf(nodeId) ?? this.#options.incarnationOf(nodeId);
        return incarnation === undefined ? [] : [{ nodeId, incarnation }];
      });
      const { leaderEpoch } = leadership;
      const change = { id: partition.id, leaderEpoch, partitionEpoch: request.partitionEpoch, inSyncReplicas };
      const dropsSilent = this.#silent.some(
        (node) => leadership.inSyncReplicas.includes(node) && !request.members.includes(node),
      );
      batch.push({ partition, leadership, request, change, dropsSilent });
    };
    // A copy, so that a partition that becomes dirty again is not named twice in one request.
    await forEachInSlices(this.#options.clock, [...this.#dirty], propose, () => batch.length === inSyncChangesMax);
    return batch;
  }

  /**
   * Sends a batch of ISR changes to the controller.
   * @returns whether every change was accepted.
   */
  async #send(batch: readonly PendingChange[]): Promise<boolean> {
    const { clock, logger, changes, alterInSync } = this.#options;
    const waiting = new AbortController();
    const giveUp = () => waiting.abort(new ClusterError("REQUEST_TIMED_OUT", "the ISR change request timed out"));
    const timer = clock.setTimer(inSyncTimeoutMs, giveUp);
    this.#lifetime.signal.addEventListener("abort", giveUp, { once: true });
    let responses: readonly IsrResponse[];
    try {
      const outcomes = await alterInSync(
        batch.map(({ change }) => change),
        waiting.signal,
      );
      responses = batch.map((_, at) => toIsrResponse(outcomes[at]));
      this.#failures = 0;
    } catch (error) {
      const { code, message } = failureOf(error);
      if (this.#failures === 0) logger.info("ISR change request failed; retrying", { code, reason: message });
      this.#failures += 1;
      responses = batch.map(() => ({ kind: "unknown" }));
    } finally {
      timer.cancel();
      this.#lifetime.signal.removeEventListener("abort", giveUp);
    }
    batch.forEach(({ partition, leadership, request }, at) => {
      const response = responses[at]!;
      leadership.handleIsrResponse(request, response);
      if (response.kind === "changed") changes.add(1);
      if (response.kind === "unknown") this.#dirty.add(partition);
    });
    const partitions = batch.filter(({ dropsSilent }, at) => dropsSilent && responses[at]!.kind === "changed").length;
    if (partitions > 0) {
      this.#options.silentRemovals?.add(partitions);
      logger.warn("silent follower removed from ISRs", { followers: this.#silent.join(","), partitions });
    }
    return responses.every(({ kind }) => kind === "changed");
  }
}

/**
 * Classifies the controller's response to an ISR change. Only INELIGIBLE_REPLICA is a definite rejection. Requests
 * are retried, so a stale epoch may mean that an earlier attempt succeeded.
 */
function toIsrResponse(outcome: Outcome<{ readonly partitionEpoch: number }> | undefined): IsrResponse {
  if (outcome?.kind === "ok") return { kind: "changed", partitionEpoch: outcome.value.partitionEpoch };
  return { kind: outcome?.failure.code === "INELIGIBLE_REPLICA" ? "refused" : "unknown" };
}
