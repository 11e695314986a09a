// The send options that tell queues how to treat a record as a job: its delay, id, priority, expiry and result.

import type { DateLike } from "../errors/describe-value.ts";

/**
 * Delays a job, with either `delayMs` or `deliverAt`. Only queues wait; other consumers see the
 * record at once.
 */
export interface DelayOptions {
  /** No queue delivers the record for this long. A fraction is rounded up. */
  readonly delayMs?: number | undefined;
  /** No queue delivers the record before this time: a `Date`, or milliseconds since the Unix epoch. */
  readonly deliverAt?: number | DateLike | undefined;
}

/**
 * How queues treat a record as a job. Passed to a call, these options apply to each record; a
 * record's own `jobOptions` override them.
 */
export interface JobOptions extends DelayOptions {
  /**
   * The job's id for deduplication and lookups, 1 to 255 bytes. A queue skips the job if another
   * with this id is unfinished, or still within the deduplication window.
   */
  readonly jobId?: string | undefined;
  /**
   * The job's priority, a whole number from -255 to 255. Higher priorities are delivered first.
   * Default 0.
   */
  readonly priority?: number | undefined;
  /** No queue delivers the record once this long has passed since the call. */
  readonly expiresInMs?: number | undefined;
  /** No queue delivers the record from this time on: a `Date`, or milliseconds since the Unix epoch. */
  readonly expiresAt?: number | DateLike | undefined;
  /**
   * Whether the queue stores the return value of the job's handler, so that `varve.job(...).result()` can read it.
   * Generates a `jobId` if there is none.
   */
  readonly keepResult?: boolean | undefined;
}

export const jobOptionNames: Readonly<Record<keyof JobOptions, undefined>> = {
  delayMs: undefined,
  deliverAt: undefined,
  jobId: undefined,
  priority: undefined,
  expiresInMs: undefined,
  expiresAt: undefined,
  keepResult: undefined,
};

export function hasJobOptions(options: JobOptions): boolean {
  return (
    options.delayMs !== undefined ||
    options.deliverAt !== undefined ||
    options.jobId !== undefined ||
    options.priority !== undefined ||
    options.expiresInMs !== undefined ||
    options.expiresAt !== undefined ||
    options.keepResult !== undefined
  );
}

/**
 * Whether a record has `jobOptions`. Null, as in a database row, counts as absent. An untyped caller may pass
 * anything as the record.
 */
export function hasOwnJobOptions(record: { readonly jobOptions?: JobOptions | undefined }): boolean {
  return (record?.jobOptions ?? null) !== null;
}
