// Runs the stored plan on the active controller. The queue of moves is only in memory: a new
// controller computes it again, as this one does when the queue is empty, until no move is left.

import type { BalancePlan, MetadataImage, RunningMove } from "@varve/metadata";
import { failureOf, type NodeId, partitionKey } from "@varve/model";
import { type Logger, sleep } from "@varve/runtime";
import type { Decision } from "../decide/decision.ts";
import type { DecisionLoop } from "../decision-loop.ts";
import type { PreferredLeaders } from "../preferred-leaders.ts";
import { advancePlan, finishPlan } from "./decisions.ts";
import { runningPlan } from "./goal.ts";
import { causeOf, planMoves, type QueuedMove, totalOf } from "./plan-moves.ts";
import { querySizes, type SurveyPorts } from "./survey.ts";

/** How often the controller checks a running balancing plan for metadata changes, such as a finished replica move. */
const pollIntervalMs = 25;
const surveyIntervalMs = 1_000;
/** The backoff after a balancing plan's remaining moves could not be computed, or the plan could not be ended. */
const planningBackoffMs = 3_000;
/** The most queued replica moves that the controller considers each time it starts more of a balancing plan's moves. */
const candidatesMax = 1_000;
/**
 * How many times one balancing plan may compute new moves for the whole cluster. The limit lets a plan end in a
 * cluster whose topics keep changing.
 */
const roundsMax = 4;
const obstaclesMax = 10;
const electionIntervalMs = 250;
/**
 * How long a balancing plan whose moves are done waits for its preferred leader elections to make progress. This
 * covers the time for which a broker gets no leaderships after a restart or a drain. A broker that keeps failing
 * gets its leaderships later.
 */
const electionWaitMsMax = 12_000;

export interface RunnerContext extends SurveyPorts {
  readonly logger: Logger;
  readonly loop: DecisionLoop;
  /** Returns the committed metadata image. */
  readonly image: () => MetadataImage;
  /** Returns the task that elects preferred leaders, or undefined unless this controller is active. */
  readonly preferredLeaders: () => Pick<PreferredLeaders, "electForPlan"> | undefined;
  /**
   * Returns when a broker last made progress in verifying a moved log. This counts as progress of the balancing
   * plan, since a move copies nothing while a large log is verified.
   */
  readonly lastVerifiedMs: () => number;
}

export class PlanRunner {
  readonly planId: number;
  /**
   * Whether starting replica moves is suspended while a new balancing plan is computed, so that it is not outdated
   * before it is stored.
   */
  isPaused = false;
  readonly #context: RunnerContext;
  readonly #lifetime = new AbortController();
  /** The moves that have not started, by `partitionKey`. Moves that have to wait go to the back. */
  readonly #queue = new Map<string, QueuedMove>();
  #queued = totalOf([]);
  readonly #pinned = new Set<string>();
  /** How many times this runner has computed the balancing plan's remaining moves and queued them. */
  #rounds = 0;
  #nextPlanningMs = 0;
  #nextSurveyMs = 0;
  #spareBytes = new Map<NodeId, number>();
  /** By `partitionKey`, the bytes that a running move's new replicas have. */
  #copied = new Map<string, number>();
  #planningObstacle: string | undefined;
  #moveObstacles: ReadonlySet<string> = new Set();
  #lastProgressMs: number;

  /**
   * Starts running the balancing plan that is stored in the metadata.
   * @param moves the plan's replica moves, if they have just been computed.
   */
  constructor(context: RunnerContext, planId: number, moves?: readonly QueuedMove[]) {
    this.#context = context;
    this.planId = planId;
    this.#lastProgressMs = context.clock.monotonicMs();
    if (moves !== undefined) this.#fillQueue(moves);
    void this.#run();
  }

  get obstacles(): readonly string[] {
    const planning = this.#planningObstacle === undefined ? [] : [this.#planningObstacle];
    return [...planning, ...this.#moveObstacles].slice(0, obstaclesMax);
  }

  get stalledMs(): number {
    const { clock, lastVerifiedMs } = this.#context;
    return Math.round(clock.monotonicMs() - Math.max(this.#lastProgressMs, lastVerifiedMs()));
  }

  /**
   * How many bytes a running move had copied when the brokers were last asked for their log sizes, at most its
   * planned size.
   */
  copiedBytes({ id, added, bytes }: RunningMove): number {
    return Math.min(this.#copied.get(partitionKey(id)) ?? 0, added.length * bytes);
  }

  stop(): void {
    this.#lifetime.abort();
  }

  async #run(): Promise<void> {
    const { clock, image } = this.#context;
    const { signal } = this.#lifetime;
    let seen: MetadataImage | undefined;
    try {
      for (; ; await sleep(clock, pollIntervalMs, signal)) {
        const plan = runningPlan(image());
        if (plan?.planId !== this.planId) return;
        if (image() === seen && clock.monotonicMs() < this.#nextSurveyMs) continue;
        seen = image();
        await this.#step(plan).catch((error: unknown) => {
          signal.throwIfAborted();
          // The controller is busy, or about to lose leadership. A move that did start is dropped later.
          failureOf(error);
        });
      }
    } catch (error) {
      if (!signal.aborted || error !== signal.reason) throw error;
    }
  }

  async #step(plan: BalancePlan): Promise<void> {
    const { clock } = this.#context;
    const isIdle = this.#queue.size === 0 && plan.running.length === 0;
    if ((isIdle || this.#rounds === 0) && clock.monotonicMs() >= this.#nextPlanningMs) {
      this.#planningObstacle = await this.#planAgain(plan);
      if (this.#planningObstacle === undefined && isIdle && this.#queue.size === 0)
        this.#planningObstacle = await this.#finish(plan);
      if (this.#planningObstacle !== undefined) this.#nextPlanningMs = clock.monotonicMs() + planningBackoffMs;
    }
    if (clock.monotonicMs() >= this.#nextSurveyMs) await this.#survey(plan);
    await this.#advance(plan);
  }

  /**
   * Computes the balancing plan's remaining moves again.
   * @returns the reason, as text for an operator, if that fails.
   */
  async #planAgain(plan: BalancePlan): Promise<string | undefined> {
    const { image, logger } = this.#context;
    const { signal } = this.#lifetime;
    const scope = plan.goal === "balance" && this.#rounds < roundsMax ? "all" : "leaving";
    // Sizes never stop changing, so they count only once.
    const options = { scope, evensBytes: this.#rounds === 0 || scope === "leaving", pinned: this.#pinned } as const;
    try {
      this.#fillQueue((await planMoves(this.#context, image(), plan, options, signal)).moves);
      return undefined;
    } catch (error) {
      signal.throwIfAborted();
      const { message } = failureOf(error);
      if (this.#planningObstacle === undefined) logger.warn("the plan cannot go on", { reason: message });
      return `${causeOf(message)} (a new preview of the plan has the details)`;
    }
  }

  #fillQueue(moves: readonly QueuedMove[]): void {
    if (moves.length > 0 || this.#rounds === 0) this.#rounds += 1;
    for (const move of moves) this.#queue.set(partitionKey(move.id), move);
    this.#queued = totalOf(moves);
  }

  async #survey({ members, running }: BalancePlan): Promise<void> {
    const { clock, image } = this.#context;
    const spareBytes = new Map<NodeId, number>();
    const copied = new Map<string, number>();
    const brokers = members.flatMap((id) => image().brokers.get(id) ?? []);
    const surveyed = brokers.map(async (broker) => {
      const incoming = running.filter(({ added }) => added.includes(broker.id));
      const ids = incoming.map(({ id }) => id);
      const response = await querySizes(this.#context, broker, ids, this.#lifetime.signal);
      if (response === undefined) return;
      let spare = response.spareBytes;
      for (const [at, size] of response.sizes.entries()) {
        const key = partitionKey(ids[at]!);
        copied.set(key, (copied.get(key) ?? 0) + size);
        spare -= Math.max(0, incoming[at]!.bytes - size);
      }
      spareBytes.set(broker.id, spare);
    });
    await Promise.all(surveyed);
    const nowMs = clock.monotonicMs();
    for (const [key, size] of copied) if (size !== (this.#copied.get(key) ?? 0)) this.#lastProgressMs = nowMs;
    [this.#spareBytes, this.#copied, this.#nextSurveyMs] = [spareBytes, copied, nowMs + surveyIntervalMs];
  }

  async #advance(before: BalancePlan): Promise<void> {
    const { clock, image } = this.#context;
    const moves: QueuedMove[] = [];
    for (const move of this.#queue.values()) if (moves.push(move) === candidatesMax) break;
    const advance = await this.#decide((current, plan) => {
      // Until there is a queue, the previous controller's figures are the best.
      const queued = this.#rounds === 0 ? { moves: plan.movesQueued, bytes: plan.bytesQueued } : this.#queued;
      return advancePlan(current, plan, { moves: this.isPaused ? [] : moves, queued, spareBytes: this.#spareBytes });
    });
    if (advance === undefined) return;
    const { started, dropped, obstacles } = advance;
    const taken = new Set<RunningMove>([...started, ...dropped]);
    for (const move of moves) {
      const key = partitionKey(move.id);
      this.#queue.delete(key);
      if (!taken.has(move)) this.#queue.set(key, move);
    }
    const total = totalOf(moves.filter((move) => taken.has(move)));
    this.#queued = { moves: this.#queued.moves - total.moves, bytes: this.#queued.bytes - total.bytes };
    for (const { id } of dropped) this.#pinned.add(partitionKey(id));
    for (const { added, bytes } of started)
      for (const id of added) this.#spareBytes.set(id, (this.#spareBytes.get(id) ?? 0) - bytes);
    this.#moveObstacles = obstacles;
    if (started.length > 0 || image().balancePlan?.movesDone !== before.movesDone)
      this.#lastProgressMs = clock.monotonicMs();
  }

  /**
   * Elects the preferred leaders, and ends the balancing plan.
   * @returns the reason, as text for an operator, if the plan cannot end yet.
   */
  async #finish({ goal }: BalancePlan): Promise<string | undefined> {
    const { clock, preferredLeaders } = this.#context;
    const scope = goal === "balance" ? "all" : "reassigned";
    let [fewestOwed, giveUpMs] = [Number.POSITIVE_INFINITY, 0];
    for (; ; await sleep(clock, electionIntervalMs, this.#lifetime.signal)) {
      const owed = (await preferredLeaders()?.electForPlan(scope)) ?? 0;
      if (owed < fewestOwed) [fewestOwed, giveUpMs] = [owed, clock.monotonicMs() + electionWaitMsMax];
      if (owed === 0 || clock.monotonicMs() >= giveUpMs) break;
    }
    return this.#decide(finishPlan);
  }

  /**
   * Submits a controller decision about this runner's balancing plan.
   * @returns undefined if the plan has ended, or was replaced.
   */
  #decide<Response>(
    decide: (image: MetadataImage, plan: BalancePlan) => Decision<Response>,
  ): Promise<Response | undefined> {
    return this.#context.loop.readOrSubmit<Response | undefined>((image) => {
      const plan = runningPlan(image);
      return plan?.planId === this.planId ? decide(image, plan) : { records: [], response: undefined };
    }, this.#lifetime.signal);
  }
}
