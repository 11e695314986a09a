// Finds the job that kills a consumer which starts work only once it has several jobs.
//
// Delivering a suspect alone tells nothing about such a consumer. So the jobs of one crash are delivered apart from
// each other, among other jobs. The innocent ones are acknowledged, and the cause crashes with different neighbours
// each time. If the queue has too few other jobs, more and more jobs of one crash are delivered together.

import { invariant } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import type { HeldJob } from "./held-job.ts";
import type { HeldJobs } from "./held-jobs.ts";
import { separatedJobsMax } from "./limits.ts";
import type { Crash, Suspect } from "./suspects.ts";

/**
 * Finds a poison job by delivering the jobs of one consumer crash in different batches. Each such job is
 * running, set aside, or back in the queue. At first one job per crash may run. That limit doubles whenever a
 * consumer with credit waits too long, so a consumer that needs a full batch does not stall.
 */
export class Separation {
  /** When the limit on jobs of one crash that may run together was last doubled, in monotonic milliseconds. */
  widenedMs: number = Number.NEGATIVE_INFINITY;
  readonly #clock: Clock;
  /**
   * The queues whose consumer last reported no credit. Such a consumer is not stalled by the jobs that are
   * held back.
   */
  readonly #withoutCredit = new WeakSet<HeldJobs>();
  readonly #waitMs: number;
  /** The suspected poison jobs that the consumer holds, each with the crash that it was last in. */
  readonly #running = new Map<HeldJob, { readonly suspect: Suspect; readonly crash: Crash }>();
  /**
   * For each consumer crash, how many of its jobs are running again. Invariant: the crash of every running job
   * has an entry, and no entry is 0. The map's size decides whether a single job can be blamed.
   */
  readonly #counts = new Map<Crash, number>();
  /** Suspected poison jobs that the node keeps locked, so that it can acquire the jobs behind them. */
  readonly #setAside = new Map<HeldJob, { readonly queue: HeldJobs; readonly crash: Crash }>();
  #jobsPerCrashMax = 1;
  #timer: Timer | undefined;

  /** @param waitMs how long a job is held back while the consumer acknowledges no other job from the same crash. */
  constructor(clock: Clock, waitMs: number) {
    this.#clock = clock;
    this.#waitMs = waitMs;
  }

  /** Records whether a queue's consumer has credit, and so may be waiting for the jobs that are held back. */
  noteCredit(queue: HeldJobs, credit: number): void {
    if (credit > 0) this.#withoutCredit.delete(queue);
    else this.#withoutCredit.add(queue);
  }

  /**
   * Holds a job back if the consumer already runs as many jobs from the same crash as are allowed.
   * @returns whether the job was held back.
   */
  setAside(queue: HeldJobs, location: HeldJob, suspect: Suspect | undefined): boolean {
    const crash = unexplainedCrashOf(suspect);
    if (crash === undefined || (this.#counts.get(crash) ?? 0) < this.#jobsPerCrashMax) return false;
    this.#setAside.set(location, { queue, crash });
    if (this.#setAside.size >= separatedJobsMax) {
      this.#jobsPerCrashMax = Number.POSITIVE_INFINITY;
      this.#restartTimer(0);
    } else if (this.#timer === undefined) this.#restartTimer(this.#waitMs);
    return true;
  }

  /** Records that a suspected poison job is running. Call `settle` when its delivery ends. */
  deliver(location: HeldJob, suspect: Suspect | undefined): void {
    const crash = unexplainedCrashOf(suspect);
    if (suspect === undefined || crash === undefined) return;
    this.#running.set(location, { suspect, crash });
    this.#counts.set(crash, (this.#counts.get(crash) ?? 0) + 1);
  }

  /** Records the end of a delivery, and requeues one held-back job from the same crash so that it can run next. */
  settle(location: HeldJob): void {
    const crash = this.#running.get(location)?.crash;
    if (crash === undefined) return;
    this.#running.delete(location);
    invariant(this.#counts.has(crash), "the crash of a running suspect is counted");
    const count = this.#counts.get(crash)! - 1;
    if (count === 0) this.#counts.delete(crash);
    else this.#counts.set(crash, count);
    for (const [next, { queue, crash: nextCrash }] of this.#setAside) {
      if (nextCrash !== crash) continue;
      this.#setAside.delete(next);
      queue.settle(next, "return");
      return this.#restartTimer(this.#waitMs);
    }
  }

  /**
   * Records a consumer crash, before its jobs are released. Any new job in the batch may have caused a single
   * crash, so a suspected job is blamed only for its second crash apart from the other suspects.
   * @returns the suspect to blame, if there is exactly one.
   */
  crashed(crash: Crash): Suspect | undefined {
    if (this.#running.size > this.#counts.size) return undefined;
    const suspects = [...this.#running.values()].map(({ suspect }) => suspect);
    const repeated = suspects.filter(({ separatedCrash }) => separatedCrash?.isExplained === false);
    for (const suspect of suspects) suspect.separatedCrash = crash;
    return repeated.length === 1 ? repeated[0] : undefined;
  }

  /** Requeues all suspected poison jobs that are being held back, without counting a delivery. */
  giveBack(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const [location, { queue }] of this.#setAside) queue.settle(location, "return");
    this.#setAside.clear();
  }

  #restartTimer(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(delayMs, () => {
      if ([...this.#setAside.values()].some(({ queue }) => !this.#withoutCredit.has(queue))) {
        this.#jobsPerCrashMax *= 2;
        this.widenedMs = this.#clock.monotonicMs();
      }
      this.giveBack();
    });
  }
}

function unexplainedCrashOf(suspect: Suspect | undefined): Crash | undefined {
  const crash = suspect?.crashes[0];
  return crash?.isExplained ? undefined : crash;
}
