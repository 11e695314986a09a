// A node's polls of one queue, whose jobs are acknowledged by receipt. It applies each caller's fetch quota
// and permission. Waiting polls share one acquire, and each costs only its own timer.

import type { FailedAcquires, RawJobs, TakenJob, TakeOptions, TopicPin } from "@varve/client";
import { type ClusterError, invariant } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import { awaitQuota, debtMsMax, throttledMsMax } from "../fairness/quota-wait.ts";
import { consumedBytes } from "../records/record-size.ts";
import { distribute } from "./distribute.ts";
import { jobsPerTakeMax } from "./limits.ts";

export interface PullQueueOptions {
  readonly topic: string;
  /**
   * Ties requests to one topic id, so that they cannot reach a later topic of the same name.
   *
   * Setting it also turns on recovery from lost responses: a failed acquire request is repeated, which
   * makes the leader requeue the jobs that it had locked. Otherwise those jobs are unavailable until
   * their locks expire.
   */
  readonly pin?: TopicPin;
  readonly clock: Clock;
  readonly jobs: RawJobs;
  readonly groupId: string;
  /**
   * The id of the gateway queue to poll. Polls fail with GROUP_ID_NOT_FOUND if the share group's
   * `share.owner` setting differs, as after the queue was deleted and created again.
   */
  readonly ifOwner?: string;
  readonly from: "earliest" | "latest";
  /** Aborts when the node shuts down. */
  readonly closing: AbortSignal;
}

/** The parameters of an acquire request. Polls with equal parameters can share one request. */
interface AcquireParameters {
  readonly lockMs?: number | undefined;
  readonly jobsPerKey?: number | undefined;
  readonly ignoresLaterLocks?: boolean | undefined;
  /** The most bytes to acquire: one second of the caller's fetch quota. Undefined if it has no quota. */
  readonly maxBytes?: number | undefined;
}

export interface Poll extends Omit<AcquireParameters, "maxBytes"> {
  readonly limit: number;
  /** When the poll stops waiting for jobs, in monotonic milliseconds. */
  readonly untilMs: number;
  readonly signal: AbortSignal;
  readonly quota: RateQuota;
  /**
   * Whether the caller may still read the queue. Asked once there are jobs, since a permission may be revoked
   * during the wait.
   */
  isAllowed(): boolean;
}

interface Waiter {
  readonly poll: Poll & AcquireParameters;
  /** Completes the waiting poll with jobs or an error, and removes it from the waiters. */
  end(result: readonly TakenJob[] | Error): void;
}

type Take = AcquireParameters & Pick<TakeOptions, "limit" | "waitMs" | "stopWaiting">;

/** The longest wait of one acquire request. */
const pollMs = 20_000;
/**
 * The most acquire requests that a node sends in parallel for individual clients' polls of one queue.
 * Polls normally share one request. During a backlog, a poll for many jobs gets its own, so that the
 * leader can read records for one request while it stores the locks of another.
 */
const overlappingTakesMax = 3;
const recoveryBackoffMs = 500;
const returningTake: Take = { limit: 0, waitMs: 0 };

/**
 * Serves a node's long polls of one queue. It is idle, serving while polls wait, or closed for good. Jobs that
 * arrive after their poll has left go back to the queue, or they would be unavailable until their locks
 * expire.
 */
export class PullQueue {
  readonly #options: PullQueueOptions;
  /** The polls that wait for jobs, oldest first. */
  readonly #waiters = new Set<Waiter>();
  /**
   * The shared acquire in flight, with the number of waiting polls that it can serve. It is stopped when that
   * reaches 0. Invariant: there is at most one, since a second would lock jobs for the same polls again.
   */
  #current: { readonly parameters: AcquireParameters; readonly stop: AbortController; waiters: number } | undefined;
  /**
   * Failed acquire requests whose lost responses may have held jobs. Retrying such a request makes the
   * leader requeue those jobs. An entry is removed while its retry runs, so that it is not retried
   * twice at once.
   */
  readonly #failed: FailedAcquires[] = [];
  #isRecovering = false;
  #isServing = false;
  /** Whether the last acquire returned at least `jobsPerTakeMax` jobs, which suggests that more are ready. */
  #hasBacklog = false;
  /**
   * The number of acquire requests in flight that serve one client's poll each, instead of all waiting
   * polls.
   */
  #ownTakes = 0;
  #failure: ClusterError | undefined;

  constructor(options: PullQueueOptions) {
    this.#options = options;
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  /**
   * Locks jobs for one caller, and waits until `request.untilMs` if none is ready.
   * @returns no jobs if the signal has aborted, or the caller is over its quota or no longer allowed.
   */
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

  /** Fails all waiting and future polls with this error. */
  close(failure: ClusterError): void {
    this.#failure = failure;
    for (const waiter of this.#waiters) waiter.end(failure);
  }

  async #acquire(poll: Poll & AcquireParameters): Promise<readonly TakenJob[]> {
    const { limit, untilMs, signal } = poll;
    const leftMs = () => untilMs - this.#options.clock.monotonicMs();
    // Without a wait it must see every partition, and cannot wait for the shared acquire to end.
    if (leftMs() <= 0 || (this.#hasBacklog && limit >= jobsPerTakeMax && this.#ownTakes < overlappingTakesMax)) {
      this.#ownTakes += 1;
      const jobs = await this.#take({ ...parametersOf(poll), limit, waitMs: 0, stopWaiting: signal }).finally(() => {
        this.#ownTakes -= 1;
      });
      if (jobs.length > 0 || leftMs() <= 0 || signal.aborted) return jobs;
      if (this.#failure !== undefined) throw this.#failure;
    }
    return this.#wait(poll, leftMs());
  }

  /** Returns jobs to the queue without counting their deliveries. If the request fails, their locks expire. */
  #giveBack(jobs: readonly TakenJob[]): Promise<unknown> {
    const { groupId, pin, closing } = this.#options;
    const locations = jobs.map(({ location }) => location);
    return this.#options.jobs.acknowledge(groupId, locations, { kind: "return" }, { pin, signal: closing });
  }

  #wait(poll: Poll & AcquireParameters, waitMs: number): Promise<readonly TakenJob[]> {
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

  #count(parameters: AcquireParameters, change: number): void {
    const current = this.#current;
    if (current === undefined || !isSame(current.parameters, parameters)) return;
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
    // Polls that arrive together share one acquire.
    await Promise.resolve();
    const [oldest] = this.#waiters;
    if (oldest === undefined) return;
    const parameters = parametersOf(oldest.poll);
    const stop = new AbortController();
    let waiters = 0;
    let wanted = 0;
    for (const { poll } of this.#waiters) {
      if (!isSame(poll, parameters)) continue;
      waiters += 1;
      wanted += poll.limit;
    }
    invariant(this.#current === undefined, "waiting polls share one acquire at a time");
    this.#current = { parameters, stop, waiters };
    const limit = Math.min(wanted, Math.max(jobsPerTakeMax, oldest.poll.limit));
    const take = { ...parameters, limit, waitMs: pollMs, stopWaiting: stop.signal };
    try {
      await this.#acquireAndDistribute(take);
    } finally {
      this.#current = undefined;
    }
  }

  async #acquireAndDistribute(take: Take): Promise<void> {
    const jobs = await this.#take(take);
    const served: Waiter[] = [];
    for (const waiter of this.#waiters) {
      if (served.length === jobs.length) break;
      if (isSame(waiter.poll, take)) served.push(waiter);
    }
    const limits = served.map(({ poll }) => poll.limit);
    const { shares, rest } = distribute(jobs, limits, (take.jobsPerKey ?? 1) > 1);
    for (const [at, share] of shares.entries()) if (share.length > 0) served[at]!.end(share);
    void this.#giveBack(rest);
  }

  /**
   * Acquires jobs from the queue's leaders. Requests that fail are remembered and repeated later,
   * since they may have locked jobs. Each call takes over one earlier call's failed requests, so that
   * their list does not grow during an outage.
   */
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

  /** Requeues the jobs that failed requests may have locked, which could otherwise stay locked for hours. */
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

function parametersOf({ lockMs, jobsPerKey, ignoresLaterLocks, maxBytes }: AcquireParameters): AcquireParameters {
  return { lockMs, jobsPerKey, ignoresLaterLocks, maxBytes };
}

function isSame(one: AcquireParameters, other: AcquireParameters): boolean {
  return (
    one.lockMs === other.lockMs &&
    one.jobsPerKey === other.jobsPerKey &&
    one.ignoresLaterLocks === other.ignoresLaterLocks &&
    one.maxBytes === other.maxBytes
  );
}
