// A node's polls of one queue, whose jobs are acknowledged by receipt. It applies each caller's fetch quota and
// permission. Waiting polls share one take, and each costs only its own timer.

import type { FailedAcquires, RawJobs, TakenJob, TakeOptions, TopicPin } from "@varve/client";
import type { ClusterError } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import { awaitQuota, debtMsMax, throttledMsMax } from "../fairness/quota-wait.ts";
import { consumedBytes } from "../records/record-size.ts";
import { deal } from "./deal.ts";
import { jobsPerTakeMax } from "./limits.ts";

export interface PullQueueOptions {
  readonly topic: string;
  /** With it, the jobs of a lost response return at once. Without it, their locks expire. */
  readonly pin?: TopicPin;
  readonly clock: Clock;
  readonly jobs: RawJobs;
  readonly groupId: string;
  /** The polls fail with GROUP_ID_NOT_FOUND while the group lacks this `share.owner`. */
  readonly ifOwner?: string;
  readonly from: "earliest" | "latest";
  /** Aborts at shutdown. */
  readonly closing: AbortSignal;
}

/** Polls with equal terms can share a take. */
interface Terms {
  readonly lockMs?: number | undefined;
  readonly jobsPerKey?: number | undefined;
  readonly ignoresLaterLocks?: boolean | undefined;
  /** Set for a caller with a quota. */
  readonly maxBytes?: number | undefined;
}

export interface Poll extends Omit<Terms, "maxBytes"> {
  readonly limit: number;
  /** The end of the wait (monotonic). */
  readonly untilMs: number;
  readonly signal: AbortSignal;
  readonly quota: RateQuota;
  /** Asked once there are jobs, since a permission may be revoked during the wait. */
  isAllowed(): boolean;
}

interface Waiter {
  readonly poll: Poll & Terms;
  /** Removes the waiter. */
  end(result: readonly TakenJob[] | Error): void;
}

type Take = Terms & Pick<TakeOptions, "limit" | "waitMs" | "stopWaiting">;

/** Of one request. An added partition is noticed after it. */
const pollMs = 20_000;
/** With a backlog, this many large polls have takes of their own, so that reads and writes overlap with other work. */
const overlappingTakesMax = 3;
const recoveryBackoffMs = 500;
const returningTake: Take = { limit: 0, waitMs: 0 };

export class PullQueue {
  readonly #options: PullQueueOptions;
  /** Oldest first. */
  readonly #waiters = new Set<Waiter>();
  /** The take for the waiters, with the number of those that have its terms. */
  #current: { readonly terms: Terms; readonly stop: AbortController; waiters: number } | undefined;
  /** Of ended takes. A take owns the one that it repeats, since two repeats would cancel each other. */
  readonly #failed: FailedAcquires[] = [];
  #isRecovering = false;
  #isServing = false;
  /** The last take was large. */
  #hasBacklog = false;
  /** Takes in flight that serve only one poll. */
  #ownTakes = 0;
  #failure: ClusterError | undefined;

  constructor(options: PullQueueOptions) {
    this.#options = options;
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  /** @returns no jobs if the signal has aborted, or the caller is over its quota or no longer allowed. */
  async poll(request: Poll): Promise<readonly TakenJob[]> {
    const { clock } = this.#options;
    const { untilMs, signal, quota } = request;
    if (!(await awaitQuota(clock, quota, untilMs + throttledMsMax, signal).catch(() => false))) return [];
    if (this.#failure !== undefined) throw this.#failure;
    if (signal.aborted) return [];
    const poll = { ...request, maxBytes: Number.isFinite(quota.bytesPerSecond) ? quota.bytesPerSecond : undefined };
    const jobs = await this.#acquire(poll);
    if (jobs.length > 0 && (signal.aborted || !poll.isAllowed() || quota.delayMs() > debtMsMax)) {
      await this.#giveBack(jobs);
      return [];
    }
    if (poll.maxBytes !== undefined) quota.charge(jobs.reduce((bytes, job) => bytes + consumedBytes(job.record), 0));
    return jobs;
  }

  /** Fails all polls, also later ones. */
  close(failure: ClusterError): void {
    this.#failure = failure;
    for (const waiter of this.#waiters) waiter.end(failure);
  }

  async #acquire(poll: Poll & Terms): Promise<readonly TakenJob[]> {
    const { limit, untilMs, signal } = poll;
    const leftMs = () => untilMs - this.#options.clock.monotonicMs();
    // Without a wait it must see every partition, and cannot wait for the shared take to end.
    if (leftMs() <= 0 || (this.#hasBacklog && limit >= jobsPerTakeMax && this.#ownTakes < overlappingTakesMax)) {
      this.#ownTakes += 1;
      const jobs = await this.#take({ ...termsOf(poll), limit, waitMs: 0, stopWaiting: signal }).finally(() => {
        this.#ownTakes -= 1;
      });
      if (jobs.length > 0 || leftMs() <= 0 || signal.aborted) return jobs;
      if (this.#failure !== undefined) throw this.#failure;
    }
    return this.#wait(poll, leftMs());
  }

  /** The deliveries do not count. If that fails, the locks expire. */
  #giveBack(jobs: readonly TakenJob[]): Promise<unknown> {
    const { groupId, pin, closing } = this.#options;
    const locations = jobs.map(({ location }) => location);
    return this.#options.jobs.acknowledge(groupId, locations, { kind: "return" }, { pin, signal: closing });
  }

  #wait(poll: Poll & Terms, waitMs: number): Promise<readonly TakenJob[]> {
    return new Promise((resolve, reject) => {
      const leave = () => waiter.end([]);
      const timer = Number.isFinite(waitMs) ? this.#options.clock.setTimer(waitMs, leave) : undefined;
      const waiter: Waiter = {
        poll,
        end: (result) => {
          timer?.cancel();
          poll.signal.removeEventListener("abort", leave);
          this.#waiters.delete(waiter);
          this.#count(poll, -1);
          if (result instanceof Error) reject(result);
          else resolve(result);
        },
      };
      poll.signal.addEventListener("abort", leave);
      this.#waiters.add(waiter);
      this.#count(poll, 1);
      if (!this.#isServing) void this.#serve();
    });
  }

  #count(terms: Terms, change: number): void {
    const current = this.#current;
    if (current === undefined || !isSame(current.terms, terms)) return;
    current.waiters += change;
    if (current.waiters === 0) current.stop.abort();
  }

  async #serve(): Promise<void> {
    this.#isServing = true;
    while (this.#waiters.size > 0) {
      try {
        await this.#serveOldest();
      } catch (error) {
        this.#current = undefined;
        for (const waiter of this.#waiters) waiter.end(error as Error);
      }
    }
    this.#isServing = false;
  }

  async #serveOldest(): Promise<void> {
    // Polls that arrive together share the take.
    await Promise.resolve();
    const [oldest] = this.#waiters;
    if (oldest === undefined) return;
    const terms = termsOf(oldest.poll);
    const stop = new AbortController();
    let waiters = 0;
    let wanted = 0;
    for (const { poll } of this.#waiters) {
      if (!isSame(poll, terms)) continue;
      waiters += 1;
      wanted += poll.limit;
    }
    this.#current = { terms, stop, waiters };
    const limit = Math.min(wanted, Math.max(jobsPerTakeMax, oldest.poll.limit));
    const take = { ...terms, limit, waitMs: pollMs, stopWaiting: stop.signal };
    try {
      await this.#takeAndDeal(take);
    } finally {
      this.#current = undefined;
    }
  }

  async #takeAndDeal(take: Take): Promise<void> {
    const jobs = await this.#take(take);
    const served: Waiter[] = [];
    for (const waiter of this.#waiters) {
      if (served.length === jobs.length) break;
      if (isSame(waiter.poll, take)) served.push(waiter);
    }
    const limits = served.map(({ poll }) => poll.limit);
    const { hands, rest } = deal(jobs, limits, (take.jobsPerKey ?? 1) > 1);
    for (const [at, hand] of hands.entries()) if (hand.length > 0) served[at]!.end(hand);
    void this.#giveBack(rest);
  }

  /** It repeats an earlier take's failed requests, so that an outage does not pile them up. */
  async #take(take: Take): Promise<readonly TakenJob[]> {
    const { jobs, groupId, topic, pin, ifOwner, from, closing } = this.#options;
    const failed: FailedAcquires | undefined = pin && (this.#failed.shift() ?? new Map());
    // Only a shutdown cancels it, since that could strand the jobs in its response.
    const options = { ...take, pin, ifOwner, from, pollMs, failed, isPrepared: true, signal: closing };
    const taken = await jobs.take(groupId, topic, options).finally(() => {
      if (!failed?.size) return;
      this.#failed.push(failed);
      if (!this.#isRecovering) void this.#recover();
    });
    this.#hasBacklog = taken.length >= jobsPerTakeMax;
    return taken;
  }

  /** Returns the jobs that failed requests may have locked, which could otherwise wait for hours. */
  async #recover(): Promise<void> {
    const { clock, pin, closing } = this.#options;
    this.#isRecovering = true;
    while (this.#failed.length > 0 && this.#failure === undefined && pin!.exists()) {
      const takes = this.#failed.slice().map(() => this.#take(returningTake));
      await Promise.allSettled(takes);
      if (this.#failed.length > 0) await sleep(clock, recoveryBackoffMs, closing).catch(() => {});
    }
    this.#isRecovering = false;
  }
}

function termsOf({ lockMs, jobsPerKey, ignoresLaterLocks, maxBytes }: Terms): Terms {
  return { lockMs, jobsPerKey, ignoresLaterLocks, maxBytes };
}

function isSame(one: Terms, other: Terms): boolean {
  return (
    one.lockMs === other.lockMs &&
    one.jobsPerKey === other.jobsPerKey &&
    one.ignoresLaterLocks === other.ignoresLaterLocks &&
    one.maxBytes === other.maxBytes
  );
}
