// Sends the verdicts on a node's jobs in one queue to their leaders, in batches and until each is stored.

import type { JobSubscription } from "@varve/api";
import { ClusterError, type Failure } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import { gatewayRequestMs } from "../limits.ts";
import { acknowledgeAll, type HeldJob, type HeldList, isRequeued, verdictOf } from "./held-job.ts";
import { errorOf, isOutage, type LeaderLink } from "./leader-link.ts";

export interface VerdictsOptions {
  readonly clock: Clock;
  readonly groupId: string;
  readonly memberId: string;
  readonly jobs: HeldList;
  links(): readonly LeaderLink[];
  /** A request has ended. */
  changed(): void;
}

export class Verdicts {
  /** Jobs that are on their way back to the queue. */
  readonly requeueing: Set<HeldJob> = new Set();
  readonly #options: VerdictsOptions;
  /** Not in a request. */
  #waiting: HeldJob[] = [];
  readonly #sending = new Set<LeaderLink>();
  #unstored = 0;
  /** Calls of `stored`, each with the jobs that it still waits for. */
  #barriers: { jobs: HeldJob[]; readonly resolve: () => void }[] = [];
  #isFlushDue = false;
  /** When a verdict was last stored, or the first began to wait (monotonic). */
  #progressMs = 0;
  #stall: Timer | undefined;

  constructor(options: VerdictsOptions) {
    this.#options = options;
  }

  /** @param job held, and with its verdict. */
  add(job: HeldJob): void {
    const { clock } = this.#options;
    if (isRequeued(job)) this.requeueing.add(job);
    if (this.#unstored++ === 0) this.#progressMs = clock.monotonicMs();
    this.#waiting.push(job);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    clock.defer(() => {
      this.#isFlushDue = false;
      this.flush();
    });
    this.#stall ??= clock.setTimer(gatewayRequestMs, () => this.#checkProgress());
  }

  /** The node no longer holds the job, with or without a verdict. */
  end(job: HeldJob, error: ClusterError | undefined): void {
    if (!job.isHeld) return;
    this.#options.jobs.delete(job);
    if (job.verdict === undefined) return;
    if (job.verdict !== "accept") this.requeueing.delete(job);
    this.#unstored -= 1;
    job.stored?.(error);
  }

  /** Resolves once the verdicts so far are stored, or have failed or timed out. */
  stored(): Promise<void> {
    if (this.#unstored === 0) return Promise.resolve();
    const jobs = this.#options.jobs.filter(({ verdict }) => verdict !== undefined);
    return new Promise((resolve) => this.#barriers.push({ jobs, resolve }));
  }

  /** One request per leader at a time, so that verdicts gather while the previous ones are stored. */
  flush(): void {
    if (this.#barriers.length > 0) this.#barriers = this.#barriers.filter(isStillWaiting);
    for (const link of this.#options.links()) {
      if (this.#waiting.length === 0) return;
      if (link.ready.length === 0 || this.#sending.has(link)) continue;
      const isDue = (job: HeldJob) => job.isHeld && link.serves(job.id);
      const all = this.#waiting;
      const jobs = all.every(isDue) ? all : all.filter(isDue);
      this.#waiting = jobs === all ? [] : all.filter((job) => job.isHeld && !isDue(job));
      if (jobs.length > 0) void this.#send(link, link.subscription!, jobs);
    }
  }

  close(): void {
    this.#stall?.cancel();
    this.#stall = undefined;
  }

  async #send(link: LeaderLink, subscription: JobSubscription, jobs: HeldJob[]): Promise<void> {
    const { groupId, memberId, clock, changed } = this.#options;
    const done = (job: HeldJob, failure: Failure | undefined) => {
      const error = failure && errorOf(failure);
      if (error === undefined || !isOutage(error)) this.end(job, error);
      // After any other failure the job may still be locked, and only the next subscription can tell.
      if (error !== undefined && error.code !== "INVALID_RECORD_STATE") link.fail(subscription, error);
    };
    this.#sending.add(link);
    try {
      await acknowledgeAll({ subscription, groupId, memberId, actionOf: verdictOf, done }, jobs);
    } catch (error) {
      link.fail(subscription, error);
    }
    const unstored = jobs.filter(({ isHeld }) => isHeld);
    if (unstored.length < jobs.length) this.#progressMs = clock.monotonicMs();
    if (unstored.length > 0) this.#waiting = unstored.concat(this.#waiting);
    this.#sending.delete(link);
    changed();
  }

  /** Tells those who wait that the verdicts are late. They are still sent, unless a client now expects the job again. */
  #checkProgress(): void {
    const { clock, groupId, jobs } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#stall = undefined;
    if (this.#unstored === 0) return;
    if (nowMs - this.#progressMs >= gatewayRequestMs) {
      const cause = `the leader of queue ${groupId} has stored no acknowledgement for ${gatewayRequestMs} ms`;
      const late = new ClusterError("REQUEST_TIMED_OUT", cause);
      this.#progressMs = nowMs;
      for (const job of jobs.filter(({ stored }) => stored !== undefined)) {
        const { stored } = job;
        job.stored = undefined;
        if (!job.isFinal && (job.verdict === "accept" || job.verdict === "reject")) {
          job.verdict = "release";
          this.requeueing.add(job);
        }
        stored!(late);
      }
      for (const { resolve } of this.#barriers.splice(0)) resolve();
      for (const link of [...this.#sending]) if (link.subscription) link.fail(link.subscription, late);
    }
    this.#stall ??= clock.setTimer(this.#progressMs + gatewayRequestMs - nowMs, () => this.#checkProgress());
  }
}

/** Resolves the barrier if none of its jobs is left. */
function isStillWaiting(barrier: { jobs: HeldJob[]; readonly resolve: () => void }): boolean {
  barrier.jobs = barrier.jobs.filter(({ isHeld }) => isHeld);
  if (barrier.jobs.length === 0) barrier.resolve();
  return barrier.jobs.length > 0;
}
