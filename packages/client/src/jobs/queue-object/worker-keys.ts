// Pauses record keys on behalf of a `queue.work` worker's handlers, and tells whether a running job blocks others.

import { ClusterError, exactTextOf, queueHeaders } from "@varve/model";
import { Job } from "../../log/job-records/job.ts";
import { textOf } from "../../log/job-records/job-fields.ts";
import type { QueueHost } from "./queue-host.ts";

/**
 * After a handler has paused the delivery of jobs with some key, its worker may still have prefetched
 * jobs with that key. For up to this long, the worker requeues such jobs instead of running them. By
 * then none is left in its prefetch buffer.
 */
const prefetchedMs = 500;

/**
 * Pauses keys on behalf of one worker's handlers. The broker cannot stop jobs that the worker has
 * already prefetched. So while a pause is being requested, and briefly afterwards, the worker returns
 * that key's jobs itself.
 */
export class WorkerKeys {
  readonly #host: QueueHost;
  /**
   * The record keys whose delivery this worker has just asked the broker to pause. Until `untilMs`
   * (monotonic), it requeues their prefetched jobs instead of running them. `requested` resolves when
   * the request ends.
   */
  readonly #pausing = new Map<string | undefined, { readonly requested: Promise<unknown>; untilMs: number }>();
  /** The request for the queue's settings that is in flight. Concurrent callers share it. */
  #config: ReturnType<QueueHost["admin"]["queues"]["config"]> | undefined;

  constructor(host: QueueHost) {
    this.#host = host;
  }

  /**
   * Stops the delivery of all jobs with this key for `delayMs`, and requeues the running `job` without
   * using up an attempt.
   */
  async pause(job: Job, key: string, delayMs: number): Promise<void> {
    const { admin, context } = this.#host;
    const request = admin.queues.pauseKey(job.topic, key, { delayMs });
    const pause = { requested: request.catch(() => {}), untilMs: Number.POSITIVE_INFINITY };
    this.#pausing.set(key, pause);
    try {
      await request;
    } catch (error) {
      // The job itself can still wait, and the error then costs it no attempt.
      await job.postpone({ delayMs });
      throw error;
    } finally {
      pause.untilMs = context.ports.clock.monotonicMs() + Math.min(delayMs, prefetchedMs);
    }
    // The job waits for its key alone, so that resuming the key runs it too.
    await job.postpone({ delayMs: 0 });
  }

  /**
   * Requeues a prefetched job if this worker has just paused the delivery of its key. Returns undefined
   * if the job may run.
   */
  giveBackIfPaused(job: Job): Promise<void> | undefined {
    if (this.#pausing.size === 0) return undefined;
    const nowMs = this.#host.context.ports.clock.monotonicMs();
    for (const [key, { untilMs }] of this.#pausing) if (untilMs <= nowMs) this.#pausing.delete(key);
    const giveBack = () => Job.lockOf(job).acknowledge({ kind: "return", isUnstarted: true });
    return this.#pausing.get(keyTextOf(job))?.requested.then(giveBack);
  }

  /** Reads the settings of the job's queue. Undefined if that fails. */
  readonly config = async (job: Job): Promise<Readonly<Record<string, string | undefined>> | undefined> => {
    this.#config ??= this.#host.admin.queues.config(job.topic);
    const config = await this.#config.catch(() => undefined);
    this.#config = undefined;
    return config;
  };

  /**
   * Whether this running job keeps others waiting, through a concurrency limit, key order or a
   * deduplication id. Also true if the queue's settings cannot be read.
   */
  readonly blocksOtherJobs = async (job: Job): Promise<boolean> => {
    if (textOf(job, queueHeaders.deduplicationId) !== undefined) return true;
    const config = await this.config(job);
    if (config === undefined || Number(config["share.partition.concurrency"]) > 0) return true;
    return job.key !== null && (config["share.order"] === "key" || Number(config["share.key.concurrency"]) > 0);
  };
}

/**
 * Returns a job's key as text, for `pauseKey`.
 * @throws {ClusterError} INVALID_CONFIG if the job has no key, or the key is not UTF-8.
 */
export function pausableKeyOf(job: Job): string {
  const key = keyTextOf(job);
  if (key !== undefined) return key;
  throw new ClusterError(
    "INVALID_CONFIG",
    "pauseKey needs a job whose key is text; add it with a key, or use postpone",
  );
}

function keyTextOf({ key }: Job): string | undefined {
  return key === null ? undefined : exactTextOf(key);
}
