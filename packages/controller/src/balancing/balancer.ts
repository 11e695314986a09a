// Implements `BalancingApi` on the active controller, and keeps a runner going for the stored plan.
// Without a running plan or `auto.balance.enable`, it has no timer.

import type { BalanceChange, BalancePreview, BalanceStatus, BalancingApi } from "@varve/api";
import { type BalancePlan, type MetadataImage, replayAll } from "@varve/metadata";
import { ClusterError, errorTable, failureOf } from "@varve/model";
import { type Metrics, sleep } from "@varve/runtime";
import { AutoBalance, type BalanceSettings, isAutoBalanceOn } from "./auto-balance.ts";
import { alterPlan, startPlan } from "./decisions.ts";
import { type PlanRequest, planFor, runningPlan } from "./goal.ts";
import { causeOf, type PlannedMoves, planMoves, totalOf } from "./plan-moves.ts";
import { PlanRunner, type RunnerContext } from "./plan-runner.ts";

const autoCheckIntervalMs = 1_000;
/** The backoff after an automatic balancing plan turned out to be impossible. */
const autoBackoffMs = 30_000;
/** The most balancing requests that may wait for the planner. */
const waitingPlansMax = 16;

const nothingToDo: BalancePreview = {
  planId: undefined,
  moves: 0,
  bytes: 0,
  leaderChanges: 0,
  brokers: [],
  changes: [],
};

export class Balancer {
  readonly api: BalancingApi;
  readonly #context: RunnerContext;
  readonly #settings: BalanceSettings;
  #isActive = false;
  #runner: PlanRunner | undefined;
  #autoChecks: AbortController | undefined;
  /** Why the automatic balancing plan that is due cannot start. */
  #autoObstacle: string | undefined;
  /**
   * Settles when the last queued computation of a balancing plan has ended. Plans are computed one at a time,
   * since each holds a copy of the replica placement.
   */
  #planning: Promise<unknown> = Promise.resolve();
  #waitingPlans = 0;
  /** Whether a request is storing a new balancing plan. That request then also starts running the plan. */
  #isStarting = false;

  /**
   * Creates the controller's service for balancing and decommissioning brokers. It does nothing until `setActive`.
   * @param settings this node's own, which those in the metadata override.
   */
  constructor(context: RunnerContext, metrics: Metrics, settings: BalanceSettings) {
    this.#context = context;
    this.#settings = settings;
    this.api = {
      balanceCluster: (request, signal) => this.#balance(request, signal),
      describeBalance: (signal) =>
        context.loop.submit((image) => {
          return { records: [], response: { status: this.#status(image), autoBalanceObstacle: this.#autoObstacle } };
        }, signal),
      alterBalance: (change, signal) => this.#alter(change, signal),
    };
    const gauge = (name: `varve_${string}`, help: string, read: (status: BalanceStatus) => number) =>
      metrics.gauge({ name, help }, () => {
        const status = this.#isActive ? this.#status(context.image()) : undefined;
        return status?.state === "running" ? read(status) : 0;
      });
    gauge("varve_balance_running", "1 on the active controller while a balance or decommission runs.", () => 1);
    gauge("varve_balance_remaining_moves", "Replicas that the running plan has yet to copy.", (status) => {
      return status.movesTotal - status.movesDone;
    });
    gauge("varve_balance_remaining_bytes", "Bytes that the running plan has yet to copy.", (status) => {
      return status.bytesTotal - status.bytesDone;
    });
    gauge("varve_balance_stalled_seconds", "Time since the running plan made progress.", (status) => {
      return status.stalledMs / 1000;
    });
  }

  /** Starts or stops running balancing plans. Call when this controller gains or loses leadership. */
  setActive(isActive: boolean): void {
    this.#isActive = false;
    this.follow();
    this.#isActive = isActive;
    this.follow();
  }

  /** Makes sure that the balancing plan stored in the metadata is being run. Call after each metadata commit. */
  follow(): void {
    const image = this.#context.image();
    const plan = this.#isActive ? runningPlan(image) : undefined;
    if (this.#runner !== undefined && this.#runner.planId !== plan?.planId) {
      this.#runner.stop();
      this.#runner = undefined;
      if (this.#isActive && plan === undefined) this.#log("plan ended", image.balancePlan!);
    }
    if (plan !== undefined && !this.#isStarting) this.#runner ??= new PlanRunner(this.#context, plan.planId);
    const isAutomatic = this.#isActive && isAutoBalanceOn(image, this.#settings);
    if (isAutomatic === (this.#autoChecks !== undefined)) return;
    this.#autoChecks?.abort();
    this.#autoObstacle = undefined;
    this.#autoChecks = isAutomatic ? new AbortController() : undefined;
    if (this.#autoChecks !== undefined) void this.#checkRegularly(this.#autoChecks.signal);
  }

  async #balance(request: PlanRequest, signal: AbortSignal): Promise<BalancePreview> {
    this.#context.loop.requireActive();
    if (this.#waitingPlans >= waitingPlansMax)
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", `${waitingPlansMax} requests are waiting for the planner`);
    this.#waitingPlans += 1;
    const result = this.#planning.then(() => this.#planAndStart(request, signal));
    this.#planning = Promise.allSettled([result]).then(() => {
      this.#waitingPlans -= 1;
    });
    return result;
  }

  async #planAndStart(request: PlanRequest, signal: AbortSignal): Promise<BalancePreview> {
    const { clock, loop } = this.#context;
    const replaced = request.validateOnly ? undefined : this.#runner;
    if (replaced !== undefined) replaced.isPaused = true;
    try {
      // Through the loop, so that the plan covers every change that was acknowledged before.
      const image = await loop.submit((current) => ({ records: [], response: current }), signal);
      const draft = planFor(image, request, clock.wallMs());
      if (draft === undefined) return nothingToDo;
      const scope = draft.goal === "balance" ? "all" : "leaving";
      const options = { scope, evensBytes: true, pinned: new Set<string>() } as const;
      const started = replayAll(image, startPlan(image, draft));
      const planned = await planMoves(this.#context, started, draft, options, signal);
      const planId = request.validateOnly ? undefined : await this.#start(request, planned, signal);
      return { ...planned.preview, planId };
    } finally {
      if (replaced !== undefined) replaced.isPaused = false;
    }
  }

  /**
   * Stores a balancing plan in the metadata, and runs it.
   * @returns its id.
   */
  async #start(
    request: PlanRequest,
    { moves, preview }: PlannedMoves,
    signal: AbortSignal,
  ): Promise<number | undefined> {
    const { clock, loop } = this.#context;
    const nowMs = clock.wallMs();
    this.#isStarting = true;
    try {
      const plan = await loop.submit((image) => {
        // The running plan may have ended while this one was computed.
        const goal = planFor(image, request, nowMs);
        const next = goal && { ...goal, movesQueued: preview.moves, bytesQueued: preview.bytes };
        return { records: next === undefined ? [] : startPlan(image, next), response: next };
      }, signal);
      if (plan === undefined) return undefined;
      this.#log("plan started", plan);
      this.#runner?.stop();
      this.#runner = new PlanRunner(this.#context, plan.planId, moves);
      return plan.planId;
    } catch (error) {
      // The plan may have been stored all the same, so the old queue may no longer fit it.
      this.#runner?.stop();
      this.#runner = undefined;
      throw error;
    } finally {
      this.#isStarting = false;
      this.follow();
    }
  }

  async #alter(change: BalanceChange, signal: AbortSignal): Promise<BalanceStatus> {
    const { loop, image } = this.#context;
    await loop.submit((current) => alterPlan(current, change), signal);
    return this.#status(image())!;
  }

  #status({ balancePlan: plan }: MetadataImage): BalanceStatus | undefined {
    if (plan === undefined) return undefined;
    const { planId, goal, state, isAutomatic, leaving, throttleBytesPerSecond, startedMs, movesDone } = plan;
    const runner = state === "running" && this.#runner?.planId === planId ? this.#runner : undefined;
    const running = totalOf(plan.running);
    return {
      planId,
      goal,
      state,
      isAutomatic,
      leaving,
      throttleBytesPerSecond,
      startedMs,
      movesDone,
      movesRunning: running.moves,
      movesTotal: movesDone + running.moves + plan.movesQueued,
      bytesDone: plan.running.reduce((sum, move) => sum + (runner?.copiedBytes(move) ?? 0), plan.bytesDone),
      bytesTotal: plan.bytesDone + running.bytes + plan.bytesQueued,
      obstacles: runner?.obstacles ?? [],
      stalledMs: runner?.stalledMs ?? 0,
    };
  }

  async #checkRegularly(signal: AbortSignal): Promise<void> {
    const { clock, image, logger } = this.#context;
    const auto = new AutoBalance(this.#settings);
    let nextAttemptMs = 0;
    try {
      for (; ; await sleep(clock, autoCheckIntervalMs, signal)) {
        const throttleBytesPerSecond = auto.changedThrottle(image());
        const request = auto.check(image(), clock.monotonicMs());
        if (request === undefined) [nextAttemptMs, this.#autoObstacle] = [0, undefined];
        try {
          if (throttleBytesPerSecond !== undefined)
            await this.#alter({ cancel: false, throttleBytesPerSecond }, signal);
          if (request === undefined || clock.monotonicMs() < nextAttemptMs) continue;
          await this.#balance(request, signal);
          this.#autoObstacle = undefined;
        } catch (error) {
          signal.throwIfAborted();
          const { code, message: reason } = failureOf(error);
          // The controller is busy, or the plan ended before its rate could change.
          if (errorTable[code].retriable || code === "NO_REASSIGNMENT_IN_PROGRESS") continue;
          if (causeOf(reason) !== this.#autoObstacle) logger.warn("automatic balancing cannot start", { reason });
          [nextAttemptMs, this.#autoObstacle] = [clock.monotonicMs() + autoBackoffMs, causeOf(reason)];
        }
      }
    } catch (error) {
      if (!signal.aborted || error !== signal.reason) throw error;
    }
  }

  #log(what: string, { planId, goal, state, isAutomatic, leaving, movesDone, movesQueued }: BalancePlan): void {
    const fields = { planId, goal, state, isAutomatic, leaving: leaving.join(","), movesDone, movesQueued };
    this.#context.logger.info(what, fields);
  }
}
