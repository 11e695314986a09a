// The public types of `varve.work`, and the defaults and bounds of its numeric options.

import type { JobFilter } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { BoundsTable } from "../../base/options/options.ts";
import type { Job } from "../../log/job-records/job.ts";

export const workBounds = {
  concurrency: { default: 1, min: 1, max: 10_000, about: "Jobs in progress at once." },
  prefetch: {
    default: 2_000,
    min: 0,
    max: 10_000,
    about: "The most jobs that are locked before a handler is free for them.",
  },
  processingTimeoutMs: {
    default: 300_000,
    min: 1,
    max: 86_400_000,
    about: "A job's signal aborts when it has run this long.",
  },
  closeTimeoutMs: { default: 30_000, min: 0, max: 3_600_000, about: "How long closing waits for jobs in progress." },
} as const;
workBounds satisfies BoundsTable;

export const batchBounds = {
  batchSize: { default: 100, min: 1, max: 1_000, about: "The most jobs in one call of a batch handler." },
} as const;
batchBounds satisfies BoundsTable;

/** The end of the error or warning for an application that passes `batchSize` to `work`. */
export const batchSizeAdvice = "for batches of jobs, use workBatches";

/**
 * How often and how soon failed jobs are retried. Given to `work` or `varve.queue`, these options are
 * stored with the queue and apply to all its workers.
 */
export interface JobRetryOptions {
  /**
   * The most attempts at one job, including the first. An attempt does not count if it is interrupted
   * by the worker's shutdown or by another job, such as one that times out in the same batch.
   * `Infinity` is no limit. Default 5.
   */
  readonly attempts?: number | undefined;
  /** Delay before the first retry; it doubles each time. Default 1,000 for a new group. */
  readonly backoffMs?: number | undefined;
  /** The longest backoff between two attempts at a job. Default 300,000. */
  readonly backoffMsMax?: number | undefined;
}

/** At most `jobs` deliveries in any `intervalMs`, for all workers of a queue together. */
export interface RateLimit {
  /** The most jobs that are delivered within one interval. */
  readonly jobs: number;
  /** The length of the interval to which the rate limit applies. Default 1,000. */
  readonly intervalMs?: number | undefined;
}

/**
 * The options of `varve.work`. Options for the whole queue, such as `lockMs`, `retry` and `rateLimit`,
 * are stored with its group, and an omitted one keeps its stored value. The ranges of the worker's own
 * numeric options are in `workBounds`.
 */
export interface WorkOptions {
  /** The share group. Each job goes to one of its workers. */
  readonly group: string;
  /**
   * The most jobs that this worker has in progress at once. The default is 1 with a handler. If the
   * application iterates over the jobs with `for await`, it is 1,000 unacknowledged jobs.
   */
  readonly concurrency?: number | undefined;
  /**
   * The most jobs that the worker locks before a handler is free for them. It prefetches fewer if jobs
   * are slow. Default 2,000.
   */
  readonly prefetch?: number | undefined;
  /** Where the group starts in a topic that is new to it. Default "earliest". */
  readonly from?: "earliest" | "latest" | "start" | "end" | undefined;
  /** How long the jobs of a dead worker stay locked. A live worker renews its locks. Default 30,000. */
  readonly lockMs?: number | undefined;
  /** With "key", the jobs of one key run one at a time, in order. Default "none". */
  readonly orderBy?: "key" | "none" | undefined;
  /** How often and how soon the queue retries a failed job. It applies to all workers of the queue. */
  readonly retry?: JobRetryOptions | undefined;
  /** The topic for jobs that are rejected or out of attempts, or false to drop them. Default `dlq.<group>`. */
  readonly deadLetter?: string | false | undefined;
  /** Whether expired jobs are dead-lettered. Default false: they are only counted. */
  readonly deadLetterExpired?: boolean | undefined;
  /**
   * Limits how many jobs the queue delivers per interval, to all workers together. `false` removes a
   * stored limit.
   */
  readonly rateLimit?: RateLimit | false | undefined;
  /**
   * Selects which records of the topics are jobs of this queue; the queue skips the others. `false`
   * removes a stored filter.
   */
  readonly filter?: JobFilter | false | undefined;
  /**
   * How long a job's id stays taken after its send: a later job with that id is skipped as a duplicate.
   * Default 300,000.
   */
  readonly deduplicationWindowMs?: number | undefined;
  /** How long the result of a job with `keepResult` is kept. Default 3,600,000. */
  readonly resultRetentionMs?: number | undefined;
  /** Aborts the jobs' signals and closes the worker, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called when the handler throws, and with an `AckError` when an automatic ack fails. Without it,
   * the first failure is a process warning.
   */
  readonly onError?: ((error: unknown, job: Job) => void) | undefined;
  /** Names the worker in `varve queue desc`. */
  readonly clientId?: string | undefined;
  /**
   * How long a job may run before its `job.signal` aborts. Default 300,000. After that:
   * - A handler that throws fails the attempt.
   * - A `work` handler that returns still completes its job.
   * - A `workBatches` handler that returns completes its jobs only if it never read `job.signal`.
   *   Otherwise its unacknowledged jobs are released for a retry at once.
   * - If the handler is still running `closeTimeoutMs` later, the attempt fails. Once all of a worker's
   *   handlers hang like this, the worker fails too.
   */
  readonly processingTimeoutMs?: number | undefined;
  /** How long closing waits for jobs in progress. Default 30,000. */
  readonly closeTimeoutMs?: number | undefined;
}

/**
 * Processes one job. Returning completes the job and throwing has it retried, unless the handler has
 * acknowledged the job itself.
 *
 * If a shutdown or a lost lock aborts `job.signal`, a handler that has read the signal may have stopped
 * early. Its job is therefore delivered again even if it returns.
 */
export type JobHandler = (job: Job) => unknown;

/** The options that size the batches of `varve.workBatches` and `queue.workBatches`. */
export interface BatchLimits {
  /**
   * The most jobs in one call of the handler, up to 1,000. The worker never waits for a batch to fill,
   * so a batch may be smaller. Default 100.
   */
  readonly batchSize?: number | undefined;
  /** The most batches that this worker has in progress at once. Default 1. */
  readonly concurrency?: number | undefined;
}

/** The options of `varve.workBatches`: those of `varve.work`, and `batchSize`. */
export interface BatchWorkOptions extends Omit<WorkOptions, "concurrency">, BatchLimits {}

/**
 * The jobs of one call of a batch handler; there is at least one. They share one `signal`, which aborts
 * when an unacknowledged job times out, loses its lock or is cancelled by force, or the worker fails.
 */
export type JobBatch<Item = Job> = readonly [Item, ...Item[]];

export interface WorkControls {
  /**
   * Resolves when the worker has started: the queue's settings are stored, and it has a start offset in
   * every partition.
   */
  ready(options?: CallOptions): Promise<void>;
  /** Ends the worker after the jobs in progress. It returns at once, so a handler may call it. */
  close(): void;
}

/**
 * A running worker. As a promise, it settles once the worker has closed, sent its last acks and returned
 * its unstarted jobs.
 */
export interface QueueRun extends Promise<void>, WorkControls {}

/**
 * A worker's jobs as an async iterable; the application acknowledges each job. Leaving the loop releases
 * the unacknowledged jobs and closes the worker.
 */
export interface JobStream extends AsyncIterable<Job>, AsyncDisposable, WorkControls {}
