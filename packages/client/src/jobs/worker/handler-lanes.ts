// `work` with a handler: `concurrency` loops that each run one job at a time and acknowledge it.

import type { JobAction } from "@varve/api";
import type { CallOptions } from "../../base/options/call-options.ts";
import { accept, failureOf, type Job } from "../../log/job-records/job.ts";
import { acceptWith, keepsResult } from "../../log/job-records/job-values.ts";
import type { JobHandler, QueueRun } from "../settings/work-options.ts";
import type { Lease } from "./lease.ts";
import type { QueueWorker } from "./queue-worker.ts";

/** How long a stuck handler counts against the queue's limits. One that never ends must not stop its queue for good. */
const stuckHoldMs = 300_000;

interface Lane {
  /** The job whose handler is running. */
  lease: Lease | undefined;
  job: Job | undefined;
  /** The job's handler has outlasted the timeout, so the attempt fails whatever the handler does. */
  isStuck: boolean;
  /** Fails the attempt of a stuck handler whose lock is still held. */
  release?: () => void;
}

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

class HandlerLanes {
  readonly #worker: QueueWorker;
  readonly #handler: JobHandler;
  /** Without the stuck ones. */
  readonly #lanes = new Set<Lane>();
  readonly #ended = Promise.withResolvers<void>();

  constructor(worker: QueueWorker, handler: JobHandler) {
    this.#worker = worker;
    this.#handler = handler;
    for (let at = 0; at < worker.limits.concurrency; at += 1) this.#start();
  }

  /** Resolves when the worker is closing, and no handler runs but the stuck ones. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /** Fails the attempt of a job whose handler does not stop. The worker fails only once it has no lane left. */
  giveUp(lease: Lease, error: unknown): void {
    const worker = this.#worker;
    const lane = [...this.#lanes].find((each) => each.lease === lease);
    const job = lane?.job;
    const release = () => finish(worker, lease, job, { kind: "release", delayMs: undefined, ...failureOf(error) });
    if (lane === undefined) {
      if (worker.isLimited !== undefined) worker.warnings.holdEnded(lease);
      return release();
    }
    if (worker.isLimited === undefined) release();
    else {
      // The lock keeps the job's key and its share of the limits taken. The next timeout calls this method again.
      lease.timeoutAtMs = worker.context.ports.clock.monotonicMs() + stuckHoldMs;
      lane.release = release;
      void worker.isLimited(job!).then((isLimited) => isLimited || release());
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

/** A handler that watches its signal may have returned without finishing its job. */
function actionOnReturn(worker: QueueWorker, lease: Lease): JobAction {
  if (!lease.isWatched || !lease.isAborted || lease.state !== "running") return accept;
  if (!lease.hasTimedOut || worker.isStrictOnTimeouts)
    return { kind: "release", delayMs: undefined, ...failureOf(lease.signal.reason) };
  // The application set this limit, and may use it to cut optional work short.
  worker.warnings.returnedAfterTimeout(lease);
  return accept;
}

function finish(worker: QueueWorker, lease: Lease, job: Job | undefined, action: JobAction): void {
  lease.isLeft = true;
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
