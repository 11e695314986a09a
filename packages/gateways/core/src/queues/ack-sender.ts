// Sends the acks of a node's jobs in one queue to their leaders, in batches, and retries until each is stored.

import type { JobSubscription } from "@varve/api";
import { ClusterError, errorOf, type Failure, invariant } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import { gatewayRequestMs } from "../limits.ts";
import { ackActionOf, acknowledgeAll, type HeldJob, type HeldList, isRequeued } from "./held-job.ts";
import { isOutage, type LeaderLink } from "./leader-link.ts";

export interface AckSenderOptions {
  readonly clock: Clock;
  readonly groupId: string;
  readonly memberId: string;
  readonly jobs: HeldList;
  links(): readonly LeaderLink[];
  /** Called when an acknowledge request has succeeded or failed. */
  changed(): void;
}

/**
 * Sends this node's job acknowledgements for one queue to the partition leaders. Each ack waits for a
 * batch, is sent, and then succeeds or fails. After a retriable failure it is sent again, since a
 * dropped ack would leave its job locked or have it run twice.
 */
export class AckSender {
  /**
   * The jobs that this node is putting back into the queue, until the leader confirms it. Meanwhile the
   * node asks that leader for no new jobs, which would be delivered out of order.
   */
  readonly requeueing: Set<HeldJob> = new Set();
  readonly #options: AckSenderOptions;
  /** The acknowledged jobs whose acks are waiting to be sent. */
  #waiting: HeldJob[] = [];
  readonly #sending = new Set<LeaderLink>();
  /**
   * The number of acks that are waiting or in flight. Invariant: every acknowledged job whose ack has not
   * completed is counted. Otherwise `stored` would resolve early, and a client would be told that a
   * pending ack is durable.
   */
  #unstored = 0;
  /**
   * The callers of `stored()` that wait for acks to become durable, each with the jobs whose acks are
   * still pending.
   */
  #barriers: { jobs: HeldJob[]; readonly resolve: () => void }[] = [];
  #isFlushDue = false;
  /**
   * The monotonic time from which the timeout for pending acks counts. Reset when an ack is stored,
   * when the first ack becomes pending, and after a timeout.
   */
  #progressMs = 0;
  #stall: Timer | undefined;

  constructor(options: AckSenderOptions) {
    this.#options = options;
  }

  /**
   * Queues a job's ack for the next batch. The job must still be locked for this node, and have its
   * `ackType` set.
   */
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

  /**
   * Removes a job from the list of jobs that this node has locked, and passes `error` to the callback
   * that waits for its ack, if any. Does nothing if the job was already removed.
   */
  end(job: HeldJob, error: ClusterError | undefined): void {
    if (!job.isHeld) return;
    this.#options.jobs.delete(job);
    if (job.ackType === undefined) return;
    if (job.ackType !== "accept") this.requeueing.delete(job);
    invariant(this.#unstored > 0, "every pending ack is counted");
    this.#unstored -= 1;
    job.stored?.(error);
  }

  /** Resolves once the acks so far are stored, or have failed or timed out. */
  stored(): Promise<void> {
    if (this.#unstored === 0) return Promise.resolve();
    const jobs = this.#options.jobs.filter(({ ackType }) => ackType !== undefined);
    return new Promise((resolve) => this.#barriers.push({ jobs, resolve }));
  }

  /**
   * Sends the waiting acks. Each leader has one request in flight at most, so that later acks gather into a
   * batch.
   */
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
      await acknowledgeAll({ subscription, groupId, memberId, actionOf: ackActionOf, done }, jobs);
    } catch (error) {
      link.fail(subscription, error);
    }
    const unstored = jobs.filter(({ isHeld }) => isHeld);
    if (unstored.length < jobs.length) this.#progressMs = clock.monotonicMs();
    if (unstored.length > 0) this.#waiting = unstored.concat(this.#waiting);
    this.#sending.delete(link);
    changed();
  }

  /**
   * Reports a timeout to all callers that wait for acks, if no ack was stored for `gatewayRequestMs`. The
   * acks are still sent. But a client that is told of the timeout expects its job to be delivered again,
   * so its accept or reject is changed into a release, which requeues the job.
   */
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
        if (!job.isFinal && (job.ackType === "accept" || job.ackType === "reject")) {
          job.ackType = "release";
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

/**
 * Whether a caller of `AckSender.stored` must go on waiting, because the ack of one of `barrier.jobs` is
 * still pending. If none is, this resolves the caller's promise.
 */
function isStillWaiting(barrier: { jobs: HeldJob[]; readonly resolve: () => void }): boolean {
  barrier.jobs = barrier.jobs.filter(({ isHeld }) => isHeld);
  if (barrier.jobs.length === 0) barrier.resolve();
  return barrier.jobs.length > 0;
}
