// `work` with a handler: `concurrency` loops that each run one job at a time and acknowledge it.

import type { JobAction } from "@varve/api";
import { acceptWith, keepsResult } from "../jobs/job-values.ts";
import type { CallOptions } from "../options/call-options.ts";
import { accept, failureOf, type Job } from "./job.ts";
import type { Lease } from "./lease.ts";
import type { QueueWorker } from "./queue-worker.ts";
import type { JobHandler, QueueRun } from "./work-options.ts";

export function runHandlers(worker: QueueWorker, handler: JobHandler): QueueRun {
  const lanes = Array.from({ length: worker.limits.concurrency }, () =>
    runLane(worker, handler).catch((error) => worker.fail(error)),
  );
  worker.handlers = Promise.all(lanes);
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

async function runLane(worker: QueueWorker, handler: JobHandler): Promise<void> {
  const { buffer, slicer } = worker;
  const { clock } = worker.context.ports;
  for (;;) {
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
    try {
      const returned = await worker.context.tracing.handle(handler, job, worker.options.group, job.deliveryCount);
      const action = actionOnReturn(worker, lease);
      finish(worker, lease, reported, hasResult && action === accept ? acceptWith(returned) : action);
    } catch (thrown) {
      // A handler often throws a bare AbortError, which hides why its signal aborted.
      const error = lease.hasTimedOut ? lease.signal.reason : thrown;
      finish(worker, lease, reported, { kind: "release", delayMs: undefined, ...failureOf(error) });
      if (!lease.isInterrupted && !lease.isRevoked) worker.warnings.handlerThrew();
      void report(worker, error, lease, job);
    }
    buffer.measure(clock.monotonicMs() - startMs);
  }
}

/** A handler that watches its signal may have returned without finishing its job. */
function actionOnReturn(worker: QueueWorker, lease: Lease): JobAction {
  if (!lease.isWatched || !lease.isAborted || lease.state !== "running") return accept;
  if (!lease.hasTimedOut) return { kind: "release", delayMs: undefined, ...failureOf(lease.signal.reason) };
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
