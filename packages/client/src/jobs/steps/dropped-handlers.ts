// Frees a limiter, lock or connection that a dropped handler still holds, once other handlers stall on it.
// docs/decisions/0077-durable-steps.md has the reasons.

import { type Clock, sleep, turn } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";
import { Job } from "../../log/job-records/job.ts";
import type { Lease } from "../worker/lease.ts";
import type { DroppedHandler, PendingCall, Reach } from "./dropped-handler.ts";

/** How long a handler may await something outside its steps, besides twice the longest such wait that has ended. */
const patienceMs = 10_000;
const patienceMsMax = 120_000;
const checkMs = 1_000;
const probeMsMax = 600_000;
/** A stalled handler that goes on this soon after an unwinding was waiting for the unwound handlers. */
const proofMs = 250;
/** For each {@link Reach}. */
const keptBytesMax = 32 * 1_048_576;

/** A handler that awaits something other than its steps. */
export interface OutsideWait {
  readonly job: Job;
  readonly jobName: string;
  /** The keys of the calls that it has made. */
  readonly called: ReadonlySet<string>;
  sinceMs: number;
}

/** One for each worker. It unwinds no handler unless another has stalled outside its steps. */
export class DroppedHandlers {
  readonly #context: ClientContext;
  readonly #clock: Clock;
  /** The latest dropped handlers, oldest first, by the reach that would unwind them. */
  readonly #kept: Record<Reach, Set<DroppedHandler>> = { steps: new Set(), all: new Set() };
  readonly #keptBytes: Record<Reach, number> = { steps: 0, all: 0 };
  /** Oldest first. */
  readonly #waits = new Set<OutsideWait>();
  /** The names of the jobs that have had steps. Any other handler may take as long as it likes. */
  readonly #names = new Set<string>();
  #longestWaitMs = 0;
  /** The reach that has ended a stall. Each handler is then unwound as it is dropped. */
  #reach: Reach | undefined;
  /** How many probes in a row have freed nothing. */
  #misses = 0;
  #nextProbeMs = 0;
  #wasProved = false;
  #isWatching = false;

  constructor(context: ClientContext) {
    this.#context = context;
    this.#clock = context.ports.clock;
  }

  noteSteps(jobName: string): void {
    this.#names.add(jobName);
  }

  add(handler: DroppedHandler, calls: readonly PendingCall[]): void {
    for (const call of calls) handler.calls.push(call);
    const reach = this.#reach === "all" ? "all" : (handler.reach ?? this.#reach);
    if (reach === "all" || (reach !== undefined && calls.some(({ isStep }) => isStep)))
      handler.unwind(this.#clock, reach);
    for (const { isStep } of handler.calls) this.#keep(handler, isStep ? "steps" : "all");
    this.#watch();
  }

  beginWait(job: Job, jobName: string, called: ReadonlySet<string>): OutsideWait {
    const wait = { job, jobName, called, sinceMs: this.#clock.monotonicMs() };
    this.#waits.add(wait);
    this.#watch();
    return wait;
  }

  endWait(wait: OutsideWait, nowMs: number): void {
    if (this.#waits.delete(wait) && this.#names.has(wait.jobName))
      this.#longestWaitMs = Math.max(this.#longestWaitMs, nowMs - wait.sinceMs);
  }

  #keep(handler: DroppedHandler, reach: Reach): void {
    const kept = this.#kept[reach];
    if (kept.has(handler)) return;
    for (const oldest of kept) {
      if (this.#keptBytes[reach] + handler.bytes <= keptBytesMax) break;
      this.#forget(oldest, reach);
    }
    kept.add(handler);
    this.#keptBytes[reach] += handler.bytes;
  }

  #forget(handler: DroppedHandler, reach: Reach): void {
    if (this.#kept[reach].delete(handler)) this.#keptBytes[reach] -= handler.bytes;
  }

  #unwind(handlers: Iterable<DroppedHandler>, reach: Reach): void {
    for (const handler of handlers) {
      this.#forget(handler, reach);
      handler.unwind(this.#clock, reach);
    }
  }

  #watch(): void {
    if (this.#isWatching || this.#waits.size === 0 || this.#context.brokers.signal.aborted) return;
    this.#isWatching = true;
    void sleep(this.#clock, checkMs, this.#context.brokers.signal)
      .then(() => this.#check())
      .catch(() => {})
      .then(() => {
        this.#isWatching = false;
        this.#watch();
      });
  }

  async #check(): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    const beforeMs = nowMs - Math.min(patienceMs + 2 * this.#longestWaitMs, patienceMsMax);
    const overdue = [...this.#waits].filter(({ sinceMs }) => sinceMs <= beforeMs);
    const stalled = overdue.find(({ jobName }) => this.#names.has(jobName));
    if (stalled !== undefined && nowMs >= this.#nextProbeMs) await this.#probe(stalled, nowMs);
    // The worker has given up on these handlers, which may never end.
    for (const wait of overdue) if ((Job.lockOf(wait.job) as Lease).state !== "running") this.#waits.delete(wait);
  }

  /**
   * Unwinds one handler, to find out whether it holds what the stalled one waits for. The cause may as well be a slow
   * query, and a `catch` that is not a step would then run for nothing.
   */
  async #probe(stalled: OutsideWait, nowMs: number): Promise<void> {
    // What a handler holds during a wait, it has acquired before that wait.
    const isAhead = ({ key, isStep }: PendingCall) => !isStep && key !== undefined && !stalled.called.has(key);
    const inStep = [...this.#kept.steps].at(-1);
    const inWait = [...this.#kept.all].findLast(({ calls }) => calls.some(isAhead));
    const suspect = this.#misses % 2 === 0 ? (inStep ?? inWait) : (inWait ?? inStep);
    if (suspect === undefined) return;
    const reach = suspect === inStep ? "steps" : "all";
    const problem = `a handler has waited for ${Math.floor((nowMs - stalled.sinceMs) / 1_000)} s outside its steps`;
    const action = `An earlier handler of job ${JSON.stringify(suspect.job)} gets an AbortError, in case it holds what that one needs`;
    this.#warn(stalled, `${problem}. ${action}. Move queries, limiters, locks and connections into job.step`);
    this.#unwind([suspect], reach);
    const longestWaitMs = this.#longestWaitMs;
    await turn(this.#clock);
    const isImmediate = !this.#waits.has(stalled);
    if (!isImmediate) await sleep(this.#clock, proofMs, this.#context.brokers.signal);
    if (this.#waits.has(stalled)) {
      this.#wasProved = false;
      this.#nextProbeMs = nowMs + Math.min(patienceMs * 2 ** this.#misses++, probeMsMax);
      return;
    }
    this.#misses = 0;
    // A stall says nothing about how long the handlers' own work takes.
    this.#longestWaitMs = longestWaitMs;
    for (const wait of this.#waits) wait.sinceMs = nowMs;
    // A slow query can end just then, but hardly twice in a row.
    if (isImmediate || this.#wasProved) this.#unwindFromNowOn(stalled, reach);
    this.#wasProved = true;
  }

  #unwindFromNowOn(stalled: OutsideWait, reach: Reach): void {
    if (this.#reach === "all" || this.#reach === reach) return;
    this.#reach = reach;
    this.#unwind(this.#kept.steps, reach);
    if (reach === "all") this.#unwind(this.#kept.all, reach);
    const call = reach === "steps" ? "step" : "step, sleep or wait";
    const change = `each ${call} that is pending when its job leaves this worker now throws an AbortError`;
    this.#warn(stalled, `handlers hold a limiter, lock or connection around a ${call}. To release it, ${change}`);
  }

  #warn({ job: { topic } }: OutsideWait, text: string): void {
    this.#context.warn(`queue ${topic}: ${text}`, { group: topic });
  }
}
