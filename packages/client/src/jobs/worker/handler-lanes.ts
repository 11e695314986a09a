// `work` with a handler: `concurrency` loops that each run one job or batch at a time and acknowledge it.

import type { JobAction } from "@varve/api";
import { OutageError } from "../../base/errors/errors.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import { accept, failureOf, Job } from "../../log/job-records/job.ts";
import { acceptWith, keepsResult } from "../../log/job-records/job-values.ts";
import { OutageWaits } from "../../log/run/outage-waits.ts";
import type { JobHandler, QueueRun } from "../settings/work-options.ts";
import { type BatchOutcomes, type BatchWork, callBatch } from "./batch-call.ts";
import { type AckCallback, type Batch, Ending, type Lease } from "./lease.ts";
import type { QueueWorker } from "./queue-worker.ts";

/**
 * How long a handler that ignores its timeout keeps its job's lock, and so counts against the queue's
 * concurrency limits. Without this bound, a hung handler could block its queue forever.
 */
const stuckHoldMs = 300_000;

const noJobs: readonly Job[] = [];

/** One of a worker's `concurrency` loops, each of which runs one job or batch at a time. */
interface Lane {
  /**
   * The job, or batch of jobs, that the handler is running in this one of the worker's concurrent
   * loops. Empty between handler calls.
   */
  jobs: readonly Job[];
  /**
   * Whether the worker has given up on this loop's handler call, because the call kept running after
   * its timeout. The job's attempt then fails, whatever the handler does later.
   */
  isStuck: boolean;
  /**
   * Fails and unlocks the jobs of a handler that has kept running after its timeout. Set only while the
   * worker keeps such jobs locked, so that they still count against the queue's concurrency limits.
   */
  release?: (() => void) | undefined;
}

/** Starts calling `handler` for the worker's jobs, and returns the promise and controls that `work` returns. */
export function runHandlers(worker: QueueWorker, handler: JobHandler | BatchWork): QueueRun {
  const lanes = new HandlerLanes(worker, handler);
  worker.handlers = lanes.ended;
  worker.onStuck = (lease, error) => lanes.giveUp(lease, error);
  worker.onStepFailure = (job, error) => void report(worker, error, leaseOf(job), job);
  // A promise of its own, so that a failure that the application ignores is an unhandled rejection.
  const run = worker.closed.then();
  const ready = (options?: CallOptions) =>
    worker.ready(options).catch((error: unknown) => {
      // The application learns of the failure here.
      if (worker.hasFailed) run.catch(() => {});
      throw error;
    });
  return Object.assign(run, { ready, close: () => worker.close() });
}

/**
 * Runs a worker's handler in `concurrency` loops, called lanes.
 *
 * If a handler ignores its timeout, its lane is abandoned, so that closing never waits for it. A new
 * lane takes its place: immediately for `queue.work`, and for `varve.work` when that handler ends.
 */
class HandlerLanes {
  readonly #worker: QueueWorker;
  readonly #handler: JobHandler | BatchWork;
  /** The handler loops that are not stuck in a handler which ignores its timeout. */
  readonly #lanes = new Set<Lane>();
  /**
   * Warns when an ack that the worker sent on a handler's behalf has failed. Used if the application
   * gave no `onError`.
   */
  readonly #warnOfFailedAck = this.#ackReporter(undefined);
  readonly #outages: OutageWaits;
  readonly #ended = Promise.withResolvers<void>();

  constructor(worker: QueueWorker, handler: JobHandler | BatchWork) {
    this.#worker = worker;
    this.#handler = handler;
    this.#outages = new OutageWaits(worker.context, "queue", worker.options.group, worker.waits);
    for (let at = 0; at < worker.limits.concurrency; at += 1) this.#start();
  }

  /**
   * Resolves when the worker is closing and all its handler calls have ended. It does not wait for calls that keep
   * running after their timeout.
   */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /**
   * Fails the attempt of a job whose handler has ignored its timeout, and of the rest of its batch. A
   * worker of `varve.work` fails too once all of its handlers are stuck.
   */
  giveUp(lease: Lease, error: unknown): void {
    const worker = this.#worker;
    const lane = [...this.#lanes].find(({ jobs }) => jobs.some((job) => leaseOf(job) === lease));
    const action = releaseFor(error);
    if (lane === undefined) {
      if (worker.blocksOtherJobs !== undefined) worker.warnings.holdEnded(lease);
      return this.#finish(lease, undefined, action);
    }
    const jobs = lane.jobs.filter((job) => leaseOf(job).state === "running");
    const release = (job: Job) => this.#finish(leaseOf(job), job, action);
    if (worker.blocksOtherJobs === undefined) jobs.forEach(release);
    else {
      lane.release = () => {
        lane.release = undefined;
        jobs.forEach(release);
      };
      for (const job of jobs) {
        // The lock keeps the job's key and its share of the limits taken. The next timeout calls this method again.
        leaseOf(job).timeoutAtMs = worker.context.ports.clock.monotonicMs() + stuckHoldMs;
        void worker.blocksOtherJobs(job).then((blocksOtherJobs) => blocksOtherJobs || release(job));
      }
    }
    lane.isStuck = true;
    if (worker.isStrictOnTimeouts) this.#start();
    else if (this.#lanes.size === 1) return worker.abandon(error);
    worker.warnings.stuck(lease);
    for (const job of jobs) void report(worker, error, leaseOf(job), job);
    this.#remove(lane);
  }

  #start(): void {
    const lane: Lane = { jobs: noJobs, isStuck: false };
    this.#lanes.add(lane);
    const handler = this.#handler;
    void (typeof handler === "function" ? this.#runJobs(lane, handler) : this.#runBatches(lane, handler))
      .catch((error) => this.#worker.fail(error))
      .then(() => {
        if (lane.isStuck && !this.#worker.isStrictOnTimeouts && !this.#worker.closing.aborted) this.#start();
        this.#remove(lane);
      });
  }

  #remove(lane: Lane): void {
    this.#lanes.delete(lane);
    if (this.#lanes.size === 0) this.#ended.resolve();
  }

  async #runJobs(lane: Lane, handler: JobHandler): Promise<void> {
    const worker = this.#worker;
    const { buffer, slicer } = worker;
    const { clock } = worker.context.ports;
    /**
     * The monotonic time at which the previous job ended, if no application code has run since. Reusing it as the
     * next job's start saves a reading of the clock.
     */
    let recentMs: number | undefined;
    while (!lane.isStuck) {
      const next = buffer.take();
      const lease = next instanceof Promise ? await next : next;
      if (lease === undefined) return;
      if (next !== lease) worker.context.tracing.refresh();
      let startMs = next === lease && recentMs !== undefined ? recentMs : clock.monotonicMs();
      recentMs = undefined;
      while (slicer.shouldYieldAt(startMs)) {
        await slicer.yieldNow();
        startMs = clock.monotonicMs();
      }
      if (!worker.start(lease, startMs)) continue;
      const job = lease.handOver();
      const hasResult = keepsResult(job);
      lane.jobs = [job];
      let endMs: number | undefined;
      try {
        const returned = await worker.context.tracing.handle(handler, job, worker.options.group, job.deliveryCount);
        endMs = clock.monotonicMs();
        this.#returned(lane, job, hasResult, returned, endMs);
        if (!hasResult && !lease.isAborted) recentMs = endMs;
      } catch (thrown) {
        this.#threw(lane, job, thrown);
      }
      lane.jobs = noJobs;
      buffer.measure((endMs ?? clock.monotonicMs()) - startMs);
    }
  }

  async #runBatches(lane: Lane, work: BatchWork): Promise<void> {
    const worker = this.#worker;
    const { buffer, slicer } = worker;
    const { ports, tracing } = worker.context;
    let endMs: number | undefined;
    const outcomes: BatchOutcomes = {
      isUnacknowledged: (at) => leaseOf(lane.jobs[at]!).state === "running",
      returned: (at, result) => {
        const job = lane.jobs[at]!;
        // Jobs that need no decoding all end at once, and share one reading of the clock.
        if (endMs === undefined || work.decode !== undefined) endMs = ports.clock.monotonicMs();
        this.#returned(lane, job, result !== undefined && keepsResult(job), result, endMs);
      },
      threw: (at, error) => {
        tracing.fail(lane.jobs[at]!, error);
        this.#threw(lane, lane.jobs[at]!, error);
      },
    };
    while (!lane.isStuck) {
      const taken = await buffer.takeBatch(work.isByName ?? false);
      if (taken.length === 0) return;
      while (slicer.shouldYield) await slicer.yieldNow();
      const startMs = ports.clock.monotonicMs();
      const leases = taken.filter((lease) => worker.start(lease, startMs));
      if (leases.length === 0) continue;
      const batch: Batch = { leases, controller: undefined, wasSignalRead: false };
      for (const lease of leases) lease.batch = batch;
      lane.jobs = leases.map((lease) => lease.handOver());
      endMs = undefined;
      await tracing.handleBatch(lane.jobs, worker.options.group, () => callBatch(work, lane.jobs, outcomes));
      lane.jobs = noJobs;
      buffer.measure(ports.clock.monotonicMs() - startMs);
    }
  }

  /** Acknowledges a job whose handler has returned, unless the handler has done so itself. */
  #returned(lane: Lane, job: Job, hasResult: boolean, result: unknown, nowMs: number): void {
    const lease = leaseOf(job);
    lane.release?.();
    this.#outages.succeeded(job);
    if (result instanceof Ending) {
      this.#finish(lease, job, result.action, nowMs);
      if (result.error !== undefined) void report(this.#worker, result.error, lease, job);
      return;
    }
    const action = actionOnReturn(this.#worker, lease);
    this.#finish(lease, job, hasResult && action === accept ? acceptWith(result) : action, nowMs);
  }

  /** Fails the attempt of a job whose handler has thrown, and reports the error. An outage only postpones the job. */
  #threw(lane: Lane, job: Job, thrown: unknown): void {
    if (lane.isStuck) return lane.release?.();
    const worker = this.#worker;
    const lease = leaseOf(job);
    // A handler often throws a bare AbortError, which hides why its signal aborted.
    const error = lease.hasTimedOut ? lease.signal.reason : thrown;
    if (error instanceof OutageError)
      return this.#finish(lease, job, { kind: "postpone", delayMs: this.#outages.report(error, job) });
    this.#finish(lease, job, releaseFor(error));
    if (!lease.isInterrupted && !lease.isRevoked) worker.warnings.handlerThrew();
    void report(worker, error, lease, job);
  }

  /** Sends a job's automatic ack, unless the handler has acknowledged the job. */
  #finish(lease: Lease, job: Job | undefined, action: JobAction, nowMs?: number): void {
    const { leases, options } = this.#worker;
    lease.isApplicationDone = true;
    if (lease.state !== "running") return;
    // Only `onError` needs the job after the handler, and a job keeps its whole response in memory.
    leases.finish(lease, action, options.onError === undefined ? this.#warnOfFailedAck : this.#ackReporter(job), nowMs);
  }

  #ackReporter(job: Job | undefined): AckCallback {
    return (error, lease) => {
      if (error !== undefined) void report(this.#worker, error, lease, job);
    };
  }
}

function leaseOf(job: Job): Lease {
  return Job.lockOf(job) as Lease;
}

function releaseFor(error: unknown): JobAction {
  return { kind: "release", delayMs: undefined, ...failureOf(error) };
}

/**
 * Chooses the ack for a handler that has returned, normally "accept". If the handler has read
 * `job.signal` and the signal has aborted, it may have stopped early, so the job is released for a
 * retry. The exception is a timeout of a single-job `varve.work` handler: that job is accepted, with a
 * warning.
 */
function actionOnReturn(worker: QueueWorker, lease: Lease): JobAction {
  if (!(lease.batch ?? lease).wasSignalRead || !lease.signal.aborted || lease.state !== "running") return accept;
  if (!lease.hasTimedOut || worker.isStrictOnTimeouts || lease.batch !== undefined)
    return releaseFor(lease.signal.reason);
  // The application set this limit, and may use it to cut optional work short.
  worker.warnings.returnedAfterTimeout(lease);
  return accept;
}

async function report(worker: QueueWorker, error: unknown, lease: Lease, job: Job | undefined): Promise<void> {
  const { onError } = worker.options;
  try {
    if (onError !== undefined && job !== undefined)
      await worker.context.tracing.within(job, () => onError.call(worker.options, error, job));
    else if (!lease.isInterrupted && !lease.isRevoked) worker.warnings.jobFailed(lease, error, job);
  } catch (thrown) {
    worker.fail(thrown);
  }
}
