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

/** These are settings of the group, so they apply to all its workers. */
export interface JobRetryOptions {
  /**
   * Attempts at one job, including the first. A delivery that a shutdown or another job cut short
   * is none. `Infinity` is no limit. Default 5.
   */
  readonly attempts?: number | undefined;
  /** Delay before the first retry; it doubles each time. Default 1,000 for a new group. */
  readonly backoffMs?: number | undefined;
  /** Longest delay between two deliveries. Default 300,000. */
  readonly backoffMsMax?: number | undefined;
}

/** At most `jobs` deliveries in any `intervalMs`, for all workers of a queue together. */
export interface RateLimit {
  readonly jobs: number;
  /** Default 1,000. */
  readonly intervalMs?: number | undefined;
}

/**
 * The options from `lockMs` to `resultRetentionMs` are stored with the group, and an omitted one keeps
 * its stored value. The ranges of the other numeric options are in `workBounds`.
 */
export interface WorkOptions {
  /** The share group. Each job goes to one of its workers. */
  readonly group: string;
  /** Jobs in progress at once. Default 1 with a handler, and 1,000 unacknowledged jobs in a loop. */
  readonly concurrency?: number | undefined;
  /** The most jobs that are locked before a handler is free for them. Slow jobs use less. Default 2,000. */
  readonly prefetch?: number | undefined;
  /** Where the group starts in a topic that is new to it. Default "earliest". */
  readonly from?: "earliest" | "latest" | "start" | "end" | undefined;
  /** How long the jobs of a dead worker stay locked. A live worker renews its locks. Default 30,000. */
  readonly lockMs?: number | undefined;
  /** With "key", the jobs of one key run one at a time, in order. Default "none". */
  readonly orderBy?: "key" | "none" | undefined;
  readonly retry?: JobRetryOptions | undefined;
  /** The topic for jobs that are rejected or out of attempts, or false to drop them. Default `dlq.<group>`. */
  readonly deadLetter?: string | false | undefined;
  /** Whether expired jobs are dead-lettered. Default false: they are only counted. */
  readonly deadLetterExpired?: boolean | undefined;
  /** False removes the limit. */
  readonly rateLimit?: RateLimit | false | undefined;
  /** Records that it rejects are no jobs of this queue. False removes the filter. */
  readonly filter?: JobFilter | false | undefined;
  /** A job is skipped if one with its id was sent less than this long before it. Default 300,000. */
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
   * A job's signal aborts when it has run this long. `closeTimeoutMs` later its attempt fails, and a worker
   * whose handlers all hang fails too. Default 300,000.
   */
  readonly processingTimeoutMs?: number | undefined;
  /** How long closing waits for jobs in progress. Default 30,000. */
  readonly closeTimeoutMs?: number | undefined;
}

/**
 * Returning accepts the job and throwing releases it, unless the handler has acknowledged it. A handler that
 * has read `job.signal` and returns after a shutdown or a lost lock aborted it has not finished its job.
 */
export type JobHandler = (job: Job) => unknown;

export interface WorkControls {
  /** Resolves when the group's settings are stored and it has a position in every partition. */
  ready(options?: CallOptions): Promise<void>;
  /** Ends the worker after the jobs in progress. It returns at once, so a handler may call it. */
  close(): void;
}

/** Settles after the worker has sent its last acks and returned its unstarted jobs. */
export interface QueueRun extends Promise<void>, WorkControls {}

/** The application acknowledges each job. Leaving the loop releases those it has not, and closes the worker. */
export interface JobStream extends AsyncIterable<Job>, AsyncDisposable, WorkControls {}
