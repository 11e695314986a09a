// The public types of `varve.run`.

import type { CallOptions } from "../../base/options/call-options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { GroupOptions } from "../group/group-options.ts";

/** Defaults and bounds are in `retryBounds`. */
export interface RetryOptions {
  /** Handler calls for one record, including the first. May be `Infinity`. */
  readonly attempts?: number | undefined;
  /** Delay before the first retry; it doubles each time, ± 20 %. Default 200. */
  readonly backoffMs?: number | undefined;
  /** Longest delay between two attempts. Default 30,000. */
  readonly backoffMsMax?: number | undefined;
  /** Return false for an error that no retry can fix. */
  readonly when?: ((error: unknown) => boolean) | undefined;
}

/** What happens when a handler throws. */
export interface FailureOptions {
  readonly retry?: RetryOptions | undefined;
  /** The topic for records whose last attempt failed. Without it such a record ends the run with a `HandlerError`. */
  readonly deadLetter?: string | undefined;
  /** Called after every failed attempt. Without it, the first failure causes a warning. */
  readonly onError?: ((error: unknown, record: ConsumerRecord, attempt: number) => void) | undefined;
}

/** The ranges of the numeric options are in `runBounds`. */
export interface RunOptions extends GroupOptions, FailureOptions {
  /** Records handled at once, over all partitions. Default 1. */
  readonly concurrency?: number | undefined;
  /** Which records are handled one at a time and in order. Default "partition". */
  readonly orderBy?: "partition" | "key" | undefined;
  /** Limit for fetched batches that wait for a handler, and again for decoded records. Default 32 MiB. */
  readonly bufferBytes?: number | undefined;
}

export interface HandlerContext {
  /**
   * Aborts when the partition is revoked or lost, the run fails, or `processingTimeoutMs` passes.
   * If a handler that has read it returns after an abort, the record is delivered again, unless the
   * cause was the timeout.
   */
  readonly signal: AbortSignal;
  /** Counts from 1. */
  readonly attempt: number;
}

/** Returning finishes the record, even after the signal has aborted. Throw to leave it unfinished. */
export type RecordHandler = (record: ConsumerRecord, context: HandlerContext) => unknown;

/** Settles after the member has committed and left its group. */
export interface GroupRun extends Promise<void> {
  /** As `GroupConsumer.ready`. */
  ready(options?: CallOptions): Promise<void>;
  /** Ends the run after the records in progress. It returns at once, so a handler may call it. */
  close(): void;
}
