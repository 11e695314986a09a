// Asks the controller for the in-sync sets that this broker's partitions should have: of many partitions in one request, one request at a time.
// What a set should be, and what counts until the answer, each leadership knows.

import type { InSyncChange, Outcome } from "@varve/api";
import { ClusterError, failureOf, type NodeId, type PartitionId } from "@varve/model";
import { type InSyncAnswer, type InSyncRequest, type Leadership, lagChecks, type Partition, PartitionMap } from "@varve/partition";
import { type Clock, type Counter, type Logger, sleep, type Timer } from "@varve/runtime";

/** Partitions in one request. */
export const inSyncChangesMax = 1_000;
/** How long an answer may take; whether the request took effect is unknown then. */
export const inSyncAnswerMsMax = 10_000;
/** Between a request of which something was refused or lost, and the next; twice as long each time that no answer comes, up to the other. */
export const inSyncRetryMsMin = 100;
export const inSyncRetryMsMax = 2_000;

export interface InSyncChangesParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly lagTimeMaxMs: number;
  readonly changes: Counter;
  /** Of a member of the set in force that the leader has not heard from. */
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
  /** Led here, with other replicas. */
  readonly #watched = new PartitionMap<Partition>();
  /** To be looked at. */
  readonly #due = new Set<Partition>();
  readonly #life = new AbortController();
  #fenced: readonly NodeId[] = [];
  #lagTimer: Timer | undefined;
  #isAsking = false;
  /** Requests without an answer, one after the other. */
  #unanswered = 0;

  constructor(parts: InSyncChangesParts) {
    this.#parts = parts;
  }

  /** Those of them of which some replica is not in sync. */
  get underReplicated(): number {
    let count = 0;
    for (const partition of this.#watched.values()) {
      const led = partition.led(undefined);
      if (led.kind === "leader" && led.leadership.inSyncReplicas.length < led.leadership.replicas.length) count += 1;
    }
    return count;
  }

  /** Looks after a partition that is led here, from now on and again whenever its metadata has changed. */
  watch(partition: Partition): void {
    this.#watched.set(partition.id, partition);
    this.#lagTimer ??= this.#parts.clock.setTimer(this.#parts.lagTimeMaxMs / lagChecks, () => this.#checkLag());
    this.consider(partition);
  }

  forget(id: PartitionId): void {
    this.#watched.delete(id);
  }

  /** Its in-sync set may have to change. */
  consider(partition: Partition): void {
    this.#due.add(partition);
    if (!this.#isAsking) void this.#askAll();
  }

  /** These brokers are fenced, and no others. One that is back may have copied everything meanwhile, and has nothing more to say. */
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

  /** @returns whether all was granted. */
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
 * A request is repeated when no answer comes: that the partition has changed meanwhile may be said of this very change. Only a replica is refused in the
 * epoch that the request names.
 */
function answerOf(outcome: Outcome<{ readonly partitionEpoch: number }> | undefined): InSyncAnswer {
  if (outcome?.kind === "ok") return { kind: "changed", partitionEpoch: outcome.value.partitionEpoch };
  return { kind: outcome?.failure.code === "INELIGIBLE_REPLICA" ? "refused" : "unknown" };
}
