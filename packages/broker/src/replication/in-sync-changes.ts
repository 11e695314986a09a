// Sends the ISR changes proposed by local leaders to the controller, batched, one request at a
// time.

import type { InSyncChange, Outcome } from "@varve/api";
import { ClusterError, failureOf, type NodeId, type PartitionId } from "@varve/model";
import { type InSyncAnswer, type InSyncRequest, type Leadership, lagChecks, type Partition, PartitionMap } from "@varve/partition";
import { type Clock, type Counter, type Logger, sleep, type Timer } from "@varve/runtime";

/** Partitions in one request. */
export const inSyncChangesMax = 1_000;
/** After this timeout a request's outcome is unknown. */
export const inSyncAnswerMsMax = 10_000;
/** Bounds of the backoff after a rejected or lost request. It doubles while no response arrives. */
export const inSyncRetryMsMin = 100;
export const inSyncRetryMsMax = 2_000;

export interface InSyncChangesParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly lagTimeMaxMs: number;
  readonly changes: Counter;
  /** The fallback for ISR members that have not reported to the leader. */
  readonly incarnationOf: (node: NodeId) => string | undefined;
  readonly alterInSync: (
    changes: readonly InSyncChange[],
    signal: AbortSignal,
  ) => Promise<readonly Outcome<{ readonly partitionEpoch: number }>[]>;
}

interface Asked {
  readonly partition: Partition;
  readonly leadership: Leadership;
  readonly request: InSyncRequest;
  readonly change: InSyncChange;
}

export class InSyncChanges {
  readonly #parts: InSyncChangesParts;
  /** Partitions led here that have followers. */
  readonly #watched = new PartitionMap<Partition>();
  /** Partitions whose ISR needs evaluating. */
  readonly #due = new Set<Partition>();
  readonly #life = new AbortController();
  #fenced: readonly NodeId[] = [];
  #lagTimer: Timer | undefined;
  #isAsking = false;
  /** Consecutive requests without a response. */
  #unanswered = 0;

  constructor(parts: InSyncChangesParts) {
    this.#parts = parts;
  }

  /** The number of under-replicated partitions led here. */
  get underReplicated(): number {
    let count = 0;
    for (const partition of this.#watched.values()) {
      const led = partition.led(undefined);
      if (led.kind === "leader" && led.leadership.inSyncReplicas.length < led.leadership.replicas.length) count += 1;
    }
    return count;
  }

  /** Monitors a partition led here. Call again whenever its metadata changes. */
  watch(partition: Partition): void {
    this.#watched.set(partition.id, partition);
    this.#lagTimer ??= this.#parts.clock.setTimer(this.#parts.lagTimeMaxMs / lagChecks, () => this.#checkLag());
    this.consider(partition);
  }

  forget(id: PartitionId): void {
    this.#watched.delete(id);
  }

  /** Schedules an evaluation of the partition's ISR. */
  consider(partition: Partition): void {
    this.#due.add(partition);
    if (!this.#isAsking) void this.#askAll();
  }

  /**
   * Re-evaluates all ISRs when a broker is unfenced: it may be caught up and send no further
   * progress.
   */
  setFenced(fenced: readonly NodeId[]): void {
    const isOneBack = this.#fenced.some((node) => !fenced.includes(node));
    this.#fenced = fenced;
    if (isOneBack) this.#considerAll();
  }

  close(): void {
    this.#lagTimer?.cancel();
    this.#life.abort(new ClusterError("BROKER_NOT_AVAILABLE", "the broker shuts down"));
  }

  #checkLag(): void {
    this.#lagTimer = undefined;
    if (this.#watched.size === 0) return;
    for (const partition of this.#watched.values()) {
      const led = partition.led(undefined);
      if (led.kind === "leader") led.leadership.checkLag();
    }
    this.#lagTimer = this.#parts.clock.setTimer(this.#parts.lagTimeMaxMs / lagChecks, () => this.#checkLag());
    this.#considerAll();
  }

  #considerAll(): void {
    for (const partition of this.#watched.values()) this.#due.add(partition);
    if (!this.#isAsking) void this.#askAll();
  }

  async #askAll(): Promise<void> {
    const { clock } = this.#parts;
    const { signal } = this.#life;
    this.#isAsking = true;
    while (this.#due.size > 0 && !signal.aborted) {
      const asked = this.#take();
      if (asked.length === 0 || (await this.#ask(asked))) continue;
      const pauseMs = Math.min(inSyncRetryMsMax, inSyncRetryMsMin * 2 ** Math.min(this.#unanswered, 10));
      await sleep(clock, pauseMs, signal).catch(() => {});
    }
    this.#isAsking = false;
  }

  #take(): readonly Asked[] {
    const asked: Asked[] = [];
    for (const partition of this.#due) {
      if (asked.length === inSyncChangesMax) break;
      this.#due.delete(partition);
      const led = this.#watched.get(partition.id) === partition ? partition.led(undefined) : undefined;
      if (led?.kind !== "leader") continue;
      const { leadership } = led;
      const request = leadership.askForInSync(this.#fenced);
      if (request === undefined) continue;
      const inSyncReplicas = request.members.flatMap((nodeId) => {
        const incarnation = leadership.incarnationOf(nodeId) ?? this.#parts.incarnationOf(nodeId);
        return incarnation === undefined ? [] : [{ nodeId, incarnation }];
      });
      const { leaderEpoch } = leadership;
      const change = { id: partition.id, leaderEpoch, partitionEpoch: request.partitionEpoch, inSyncReplicas };
      asked.push({ partition, leadership, request, change });
    }
    return asked;
  }

  /** @returns whether every change was accepted. */
  async #ask(asked: readonly Asked[]): Promise<boolean> {
    const { clock, logger, changes, alterInSync } = this.#parts;
    const waiting = new AbortController();
    const giveUp = () => waiting.abort(new ClusterError("REQUEST_TIMED_OUT", "the controller did not answer in time"));
    const timer = clock.setTimer(inSyncAnswerMsMax, giveUp);
    this.#life.signal.addEventListener("abort", giveUp, { once: true });
    let answers: readonly InSyncAnswer[];
    try {
      const outcomes = await alterInSync(
        asked.map(({ change }) => change),
        waiting.signal,
      );
      answers = asked.map((_, at) => answerOf(outcomes[at]));
      this.#unanswered = 0;
    } catch (error) {
      const { code, message } = failureOf(error);
      if (this.#unanswered === 0) logger.info("the controller does not answer for in-sync sets", { code, reason: message });
      this.#unanswered += 1;
      answers = asked.map(() => ({ kind: "unknown" }));
    } finally {
      timer.cancel();
      this.#life.signal.removeEventListener("abort", giveUp);
    }
    asked.forEach(({ partition, leadership, request }, at) => {
      const answer = answers[at]!;
      leadership.inSyncAnswered(request, answer);
      if (answer.kind === "changed") changes.add(1);
      if (answer.kind === "unknown") this.#due.add(partition);
    });
    return answers.every(({ kind }) => kind === "changed");
  }
}

/**
 * Only INELIGIBLE_REPLICA is a definite rejection. Requests are retried, so a stale epoch may mean
 * that an earlier attempt succeeded.
 */
function answerOf(outcome: Outcome<{ readonly partitionEpoch: number }> | undefined): InSyncAnswer {
  if (outcome?.kind === "ok") return { kind: "changed", partitionEpoch: outcome.value.partitionEpoch };
  return { kind: outcome?.failure.code === "INELIGIBLE_REPLICA" ? "refused" : "unknown" };
}
