// `work` without a handler: an async iterable of jobs, which the application acknowledges.

import { ClusterError } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { Job } from "../../log/job-records/job.ts";
import type { JobStream } from "../settings/work-options.ts";
import type { QueueWorker } from "./queue-worker.ts";

/** The default limit on unacknowledged jobs when the application iterates over `work` without a handler. */
export const loopConcurrency = 1_000;

/**
 * The async iterable of jobs that `work` returns without a handler. Leaving a loop closes the worker
 * and releases its jobs, so it can be iterated only once.
 */
export class JobLoop implements JobStream {
  readonly #worker: QueueWorker;
  #hasLoop = false;
  #hasEnded = false;

  constructor(worker: QueueWorker) {
    this.#worker = worker;
  }

  ready(options?: CallOptions): Promise<void> {
    return this.#worker.ready(options);
  }

  close(): void {
    this.#worker.close();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Job, void> {
    if (this.#hasLoop)
      throw new ClusterError("INVALID_REQUEST", "a worker supports one loop; call work again for another");
    this.#hasLoop = true;
    const worker = this.#worker;
    const { buffer, leases, slicer, limits, closing } = worker;
    const { clock } = worker.context.ports;
    try {
      for (let lease = await buffer.take(); lease !== undefined; lease = await buffer.take()) {
        while (slicer.shouldYield) await slicer.yieldNow();
        const startMs = clock.monotonicMs();
        if (!worker.start(lease, startMs)) continue;
        yield lease.handOver();
        while (leases.running >= limits.concurrency && !closing.aborted)
          await untilAborted(leases.nextFinished(), closing).catch(() => {});
        buffer.measure(clock.monotonicMs() - startMs);
      }
      // After `close`, the application may still be working on its jobs.
      if (!worker.hasFailed) await worker.closed.catch(() => {});
    } finally {
      await this[Symbol.asyncDispose]();
    }
  }

  /**
   * Releases the unacknowledged jobs and closes the worker. If the worker has failed, the first call
   * throws its error.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    // Without a `close`, the loop may have ended because its job failed.
    if (this.#worker.closing.aborted) this.#worker.leases.interruptRunning(this.#worker.closing.reason);
    this.#worker.close();
    this.#worker.leases.releaseRunning("the loop ended before the job was acknowledged");
    await this.#worker.closed;
  }
}
