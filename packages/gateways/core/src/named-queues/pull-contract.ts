// How a gateway pulls and settles the jobs of a named queue.

import type { ConsumerRecord } from "@varve/client";
import type { ClusterError } from "@varve/model";
import type { BusCaller } from "../bus/contract.ts";
import type { Named } from "./named-entity.ts";

export interface PullOptions {
  /** The most jobs to receive; at least 1. */
  readonly limit: number;
  /**
   * How long the jobs stay locked, up to `jobLockMsMax`. With 0 the jobs are ready again at once, and the
   * delivery counts.
   */
  readonly lockMs: number;
  /**
   * The most consecutive jobs of one key to receive with `share.order=key`; 1 by default. They all go to one
   * caller.
   */
  readonly jobsPerKey?: number | undefined;
  /** Whether a key's first unfinished job may be redelivered while later jobs of that key are still locked. */
  readonly ignoresLaterLocks?: boolean | undefined;
  /** How long to wait if no job is ready. With Infinity, only the signal ends the wait. */
  readonly waitMs: number;
  /**
   * Abort this signal when the client leaves. The call then resolves with no jobs, and requeues any that it
   * has locked.
   */
  readonly signal: AbortSignal;
}

export interface PulledJob {
  /** The job's record, with its partition, offset and timestamp. */
  readonly record: ConsumerRecord;
  /** How often the job has been delivered: 1 for the first delivery. */
  readonly deliveryCount: number;
  /**
   * The token with which any node can acknowledge this delivery: about 50 characters of base64url. It grants
   * no permission.
   */
  readonly receipt: string;
}

export type Settlement =
  /**
   * Finishes the job. With `isInOrder`, it first waits for the earlier locked jobs with the same key. If
   * one of those is requeued, this job is requeued too, so that the key's jobs take effect in order.
   */
  | { readonly kind: "accept"; readonly isInOrder?: boolean | undefined }
  /** Requeues the job, and counts as a failed delivery. Without `delayMs`, the group's backoff applies. */
  | { readonly kind: "release"; readonly delayMs?: number | undefined }
  /**
   * Makes the lock end `lockMs` from now. `mayRelock` also restores an expired lock, unless the job was
   * delivered since.
   */
  | { readonly kind: "renew"; readonly lockMs: number; readonly mayRelock?: boolean | undefined }
  /** Requeues a job that the client never saw, without counting the delivery. */
  | { readonly kind: "return" };

/**
 * The outcome of acknowledging one receipt.
 * - "done": the ack is durable. That includes a repeated accept, and a late accept while no other caller has
 *   the job.
 * - "stale": the delivery is over, or the receipt is another queue's.
 * - "malformed": the text is not a receipt.
 * - An error: the ack may or may not be stored, and can be retried.
 */
export type SettleResult = "done" | "stale" | "malformed" | ClusterError;

export interface JobCounts {
  readonly ready: number;
  readonly locked: number;
  readonly delayed: number;
}

/**
 * Where a queue restarts after a reset. `timeMs` (Unix) selects the first record at or after it. `offsets` is
 * indexed by partition, and a missing partition restarts at its earliest record.
 */
export type ResetTarget = "earliest" | "latest" | { readonly timeMs: number } | { readonly offsets: readonly number[] };

/** The operations on the jobs of a named queue. `counts` needs "describe" access, and all others "read". */
export interface NamedPulls {
  /**
   * Locks jobs, in order for each key, and charges the caller's fetch quota. The node renews no lock.
   * Resolves as soon as it has any job, or with none after the wait. Waiting callers are served in turn.
   */
  receive(caller: BusCaller, queue: Named<unknown>, options: PullOptions): Promise<readonly PulledJob[]>;
  /**
   * Acknowledges deliveries by their receipts. It throws only if access is denied.
   * @returns one result per receipt.
   */
  settle(
    caller: BusCaller,
    queue: Named<unknown>,
    receipts: readonly string[],
    settlement: Settlement,
  ): Promise<readonly SettleResult[]>;
  counts(caller: BusCaller, queue: Named<unknown>, signal: AbortSignal): Promise<JobCounts>;
  /**
   * Drops every unfinished job of the queue, including locked and delayed jobs. The queue still
   * remembers their deduplication ids, so a new job with such an id counts as a duplicate.
   * @returns each partition's end offset.
   */
  purge(caller: BusCaller, queue: Named<unknown>, signal: AbortSignal): Promise<readonly number[]>;
  /**
   * Moves the queue to a position, and drops all locks and delivery counts. Every record from the target on is
   * a job again.
   */
  reset(caller: BusCaller, queue: Named<unknown>, target: ResetTarget, signal: AbortSignal): Promise<void>;
  /**
   * For each partition, the offset below which every job is finished. Pass the offsets to `reset` to return to
   * this position.
   */
  startOffsets(caller: BusCaller, queue: Named<unknown>, signal: AbortSignal): Promise<readonly number[]>;
}
