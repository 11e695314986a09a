// Limits how long a batch accepts records, since they all share its first record's deadline. A
// timer seals the batch, which avoids reading the clock for each record.

import type { PendingBatch } from "./pending-batch.ts";
import type { QueueOptions } from "./queue-owner.ts";

/** The fraction of its delivery timeout that a record may lose by joining a batch. */
const lostShareMax = 0.1;

/**
 * Whether the batch's deadline is too early for a record to join it.
 * @param deadlineMs set for a record that has waited. A new record is dated to the batch's
 * creation, and `intakeEndMs` bounds the error.
 */
export function endsTooSoon(
  batch: PendingBatch,
  deadlineMs: number | undefined,
  { deliveryTimeoutMs }: QueueOptions,
): boolean {
  return (deadlineMs ?? batch.createdMs + deliveryTimeoutMs) - batch.deadlineMs > deliveryTimeoutMs * lostShareMax;
}

/**
 * When to seal an unsent batch; never before its linger ends. Infinite if it accepts no new
 * records.
 */
export function intakeEndMs(batch: PendingBatch | undefined, options: QueueOptions): number {
  if (batch?.builder === undefined || endsTooSoon(batch, undefined, options)) return Number.POSITIVE_INFINITY;
  return Math.max(
    batch.deadlineMs - options.deliveryTimeoutMs * (1 - lostShareMax),
    batch.createdMs + options.lingerMs,
  );
}
