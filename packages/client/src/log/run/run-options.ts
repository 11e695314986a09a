// The public types of `varve.run`.

import type { CallOptions } from "../../base/options/call-options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { GroupOptions } from "../group/group-options.ts";

/** How a record is retried when its handler throws. Defaults and bounds are in `retryBounds`. */
export interface RetryOptions {
  /** The most handler calls for one record, including the first. May be `Infinity`. */
  readonly attempts?: number | undefined;
  /** Delay before the first retry; it doubles each time, ± 20 %. Default 200. */
  readonly backoffMs?: number | undefined;
  /** Longest delay between two attempts. Default 30,000. */
  readonly backoffMsMax?: number | undefined;
  /** Decides whether an error is retried. Return false for an error that no retry can fix. */
  readonly when?: ((error: unknown) => boolean) | undefined;
}

/** What happens when a handler throws. */
export interface FailureOptions {
  /** How often, and with what backoff, the handler is called again for a record that has failed. */
  readonly retry?: RetryOptions | undefined;
  /**
   * The topic for records whose last attempt failed. Without it, such a record stops the consumer or pipeline with
   * a `HandlerError`.
   */
  readonly deadLetter?: string | undefined;
  /** Called after every failed attempt. Without it, the first failure causes a warning. */
  readonly onError?: ((error: unknown, record: ConsumerRecord, attempt: number) => void) | undefined;
}

/** The options of `varve.run`. The ranges of the numeric options are in `runBounds`. */
export interface RunOptions extends GroupOptions, FailureOptions {
  /** The most records handled at once, over all partitions. Default 1. */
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
  /** The number of this attempt at the record, counted from 1. */
  readonly attempt: number;
}

/**
 * Handles one record of `varve.run`. Returning finishes the record, and throwing fails the attempt.
 * See `HandlerContext.signal` for what happens after an abort.
 */
export type RecordHandler = (record: ConsumerRecord, context: HandlerContext) => unknown;

/**
 * A running `varve.run`. As a promise, it settles after the member has committed and left its
 * group.
 */
export interface GroupRun extends Promise<void> {
  /** Resolves when the member has joined its group, and knows where its first partitions start. */
  ready(options?: CallOptions): Promise<void>;
  /** Stops the consumer or pipeline after the records in progress. It returns at once, so a handler may call it. */
  close(): void;
}
