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
 * Finds the job that crashes a consumer which works in batches. The jobs that were unacknowledged in one
 * crash are redelivered in different batches, so that only the job at fault is in a crash again. At first
 * one job per crash may run, and the node withholds the others. That limit doubles whenever a consumer
 * waits too long for more jobs, so that a consumer that needs a full batch does not stall.
 */
export class Separation {
  /**
   * When the node last doubled the number of suspects that a consumer may get together, in monotonic
   * milliseconds. It does so when the consumer seems to be waiting for a fuller batch.
   */
  widenedMs: number = Number.NEGATIVE_INFINITY;
  readonly #clock: Clock;
  /**
   * The queues whose consumer can take no more jobs at the moment. A full consumer is not waiting for
   * withheld jobs, so these queues are no reason to withhold fewer.
   */
  readonly #withoutCredit = new WeakSet<HeldJobs>();
  readonly #waitMs: number;
  /** The delivered, unacknowledged suspects, each with its latest crash. */
  readonly #running = new Map<HeldJob, { readonly suspect: Suspect; readonly crash: Crash }>();
  /**
   * For each earlier consumer crash, how many of the jobs that it interrupted are now running again;
   * never 0. If two jobs from the same crash run together, another crash cannot show which is at
   * fault. So a job is blamed only if every count is 1.
   */
  readonly #counts = new Map<Crash, number>();
  /**
   * The suspects that are withheld while others from the same crash run, so that a new crash points to one
   * job. They stay locked, so that the node can acquire the jobs behind them.
   */
  readonly #setAside = new Map<HeldJob, { readonly queue: HeldJobs; readonly crash: Crash }>();
  #jobsPerCrashMax = 1;
  #timer: Timer | undefined;

  /**
   * Starts a search for the job that crashes a consumer.
   * @param waitMs how long to wait for the ack of a running suspect before the withheld jobs are requeued.
   */
  constructor(clock: Clock, waitMs: number) {
    this.#clock = clock;
    this.#waitMs = waitMs;
  }

  /**
   * Records whether a queue's consumer can take more jobs (`credit` above 0). If it can, it may be waiting
   * for a full batch, so this object gradually withholds fewer suspects from it.
   */
  noteCredit(queue: HeldJobs, credit: number): void {
    if (credit > 0) this.#withoutCredit.delete(queue);
    else this.#withoutCredit.add(queue);
  }

  /**
   * Withholds a {@link Suspect} if the consumer already has as many jobs from the same crash as are allowed.
   * @returns whether the job was withheld. It then stays locked until this object requeues it.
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

  /**
   * Records the delivery of a {@link Suspect}, so that the other jobs from its crash are kept out of its
   * batch. Call `settle` when the delivery ends.
   */
  deliver(location: HeldJob, suspect: Suspect | undefined): void {
    const crash = unexplainedCrashOf(suspect);
    if (suspect === undefined || crash === undefined) return;
    this.#running.set(location, { suspect, crash });
    this.#counts.set(crash, (this.#counts.get(crash) ?? 0) + 1);
  }

  /**
   * Records that a job's delivery has ended. If it was a {@link Suspect} and other jobs from its crash are
   * withheld, one of them is requeued, to run next.
   */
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
   * Records that the consumer has crashed, and looks for the job at fault. Call before its jobs are
   * released. One crash proves little, since any job in the batch may have caused it. So a job is blamed
   * only when it is in a second crash although it was kept apart from the other jobs of its previous
   * crash.
   * @returns the job to blame, if there is exactly one.
   */
  crashed(crash: Crash): Suspect | undefined {
    if (this.#running.size > this.#counts.size) return undefined;
    const suspects = [...this.#running.values()].map(({ suspect }) => suspect);
    const repeated = suspects.filter(({ separatedCrash }) => separatedCrash?.isExplained === false);
    for (const suspect of suspects) suspect.separatedCrash = crash;
    return repeated.length === 1 ? repeated[0] : undefined;
  }

  /** Requeues all withheld jobs, without counting a delivery. */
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
