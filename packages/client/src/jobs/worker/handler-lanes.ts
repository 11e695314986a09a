// `work` with a handler: `concurrency` loops that each run one job at a time and acknowledge it.

import type { JobAction } from "@varve/api";
import type { CallOptions } from "../../base/options/call-options.ts";
import { accept, failureOf, type Job } from "../../log/job-records/job.ts";
import { acceptWith, keepsResult } from "../../log/job-records/job-values.ts";
import type { JobHandler, QueueRun } from "../settings/work-options.ts";
import type { Lease } from "./lease.ts";
import type { QueueWorker } from "./queue-worker.ts";

/**
 * How long a handler that ignores its timeout keeps its job's lock, and so counts against the queue's
 * concurrency limits. Without this bound, a hung handler could block its queue forever.
 */
const stuckHoldMs = 300_000;

/** One of a worker's `concurrency` loops, each of which runs one job at a time. */
interface Lane {
  /** The lease of the job whose handler this loop is running. Undefined between jobs. */
  lease: Lease | undefined;
  job: Job | undefined;
  /** Whether the handler has ignored its timeout, so that the attempt fails whatever the handler does later. */
  isStuck: boolean;
  /**
   * Fails the attempt and frees the job's lock. Set if the lock may be kept while a timed-out handler
   * still runs.
   */
  release?: () => void;
}

/** Starts calling `handler` for the worker's jobs, and returns the promise and controls that `work` returns. */
export function runHandlers(worker: QueueWorker, handler: JobHandler): QueueRun {
  const lanes = new HandlerLanes(worker, handler);
  worker.handlers = lanes.ended;
  worker.onStuck = (lease, error) => lanes.giveUp(lease, error);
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
 * A lane is waiting for a job, running one, or stuck in a handler that ignores its timeout. A stuck lane
 * leaves `#lanes`, so that closing never waits for it. It is replaced once: immediately for a queue
 * object, and otherwise when its handler ends.
 */
class HandlerLanes {
  readonly #worker: QueueWorker;
  readonly #handler: JobHandler;
  /** The handler loops that are not stuck in a handler which ignores its timeout. */
  readonly #lanes = new Set<Lane>();
  readonly #ended = Promise.withResolvers<void>();

  constructor(worker: QueueWorker, handler: JobHandler) {
    this.#worker = worker;
    this.#handler = handler;
    for (let at = 0; at < worker.limits.concurrency; at += 1) this.#start();
  }

  /** Resolves when the worker is closing and all handlers have ended, except any that ignore their timeout. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /**
   * Fails the attempt of a job whose handler has ignored its timeout. A worker of `varve.work` fails too
   * once all of its handlers are stuck.
   */
  giveUp(lease: Lease, error: unknown): void {
    const worker = this.#worker;
    const lane = [...this.#lanes].find((each) => each.lease === lease);
    const job = lane?.job;
    const release = () => finish(worker, lease, job, { kind: "release", delayMs: undefined, ...failureOf(error) });
    if (lane === undefined) {
      if (worker.blocksOtherJobs !== undefined) worker.warnings.holdEnded(lease);
      return release();
    }
    if (worker.blocksOtherJobs === undefined) release();
    else {
      // The lock keeps the job's key and its share of the limits taken. The next timeout calls this method again.
      lease.timeoutAtMs = worker.context.ports.clock.monotonicMs() + stuckHoldMs;
      lane.release = release;
      void worker.blocksOtherJobs(job!).then((blocksOtherJobs) => blocksOtherJobs || release());
    }
    lane.isStuck = true;
    if (worker.isStrictOnTimeouts) this.#start();
    else if (this.#lanes.size === 1) return worker.abandon(error);
    worker.warnings.stuck(lease);
    void report(worker, error, lease, lane.job);
    this.#remove(lane);
  }

  #start(): void {
    const lane: Lane = { lease: undefined, job: undefined, isStuck: false };
    this.#lanes.add(lane);
    void this.#run(lane)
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

  async #run(lane: Lane): Promise<void> {
    const worker = this.#worker;
    const { buffer, slicer } = worker;
    const { clock } = worker.context.ports;
    while (!lane.isStuck) {
      const next = buffer.take();
      const lease = next instanceof Promise ? await next : next;
      if (lease === undefined) return;
      if (next !== lease) worker.context.tracing.refresh();
      while (slicer.shouldYield) await slicer.yieldNow();
      const startMs = clock.monotonicMs();
      if (!worker.start(lease, startMs)) continue;
      const job = lease.handOver();
      // Only `onError` needs the job after the handler.
      const reported = worker.options.onError === undefined ? undefined : job;
      const hasResult = keepsResult(job);
      lane.lease = lease;
      lane.job = job;
      try {
        const returned = await worker.context.tracing.handle(
          this.#handler,
          job,
          worker.options.group,
          job.deliveryCount,
        );
        lane.release?.();
        const action = actionOnReturn(worker, lease);
        finish(worker, lease, reported, hasResult && action === accept ? acceptWith(returned) : action);
      } catch (thrown) {
        if (lane.isStuck) return lane.release?.();
        // A handler often throws a bare AbortError, which hides why its signal aborted.
        const error = lease.hasTimedOut ? lease.signal.reason : thrown;
        finish(worker, lease, reported, { kind: "release", delayMs: undefined, ...failureOf(error) });
        if (!lease.isInterrupted && !lease.isRevoked) worker.warnings.handlerThrew();
        void report(worker, error, lease, job);
      }
      lane.lease = lane.job = undefined;
      buffer.measure(clock.monotonicMs() - startMs);
    }
  }
}

/**
 * Chooses the ack for a handler that has returned, normally "accept". A handler that has read
 * `job.signal` may have returned early because of an abort, so its job is then released. The exception
 * is a timeout in `varve.work`, which only warns.
 */
function actionOnReturn(worker: QueueWorker, lease: Lease): JobAction {
  if (!lease.wasSignalRead || !lease.isAborted || lease.state !== "running") return accept;
  if (!lease.hasTimedOut || worker.isStrictOnTimeouts)
    return { kind: "release", delayMs: undefined, ...failureOf(lease.signal.reason) };
  // The application set this limit, and may use it to cut optional work short.
  worker.warnings.returnedAfterTimeout(lease);
  return accept;
}

function finish(worker: QueueWorker, lease: Lease, job: Job | undefined, action: JobAction): void {
  lease.isApplicationDone = true;
  if (lease.state !== "running") return;
  worker.leases.finish(lease, action, (error) => {
    if (error !== undefined) void report(worker, error, lease, job);
  });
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
