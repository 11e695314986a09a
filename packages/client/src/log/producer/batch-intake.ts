// Limits how long a batch accepts records, since they all share its first record's deadline. A
// timer seals the batch, which avoids reading the clock for each record.

import type { PendingBatch } from "./pending-batch.ts";
import type { QueueOptions } from "./queue-owner.ts";

/**
 * All records of a batch share its first record's deadline, so a record that joins later has less time. This is
 * the largest fraction of its delivery timeout that it may lose that way.
 */
const lostShareMax = 0.1;

/**
 * Whether a record needs a new batch, because this batch's deadline would cut its delivery timeout too short.
 * @param deadlineMs the record's deadline, if it has already waited elsewhere. A new record counts as sent at the
 * batch's creation, which saves reading the clock; `intakeEndMs` bounds the error.
 */
export function endsTooSoon(
  batch: PendingBatch,
  deadlineMs: number | undefined,
  { deliveryTimeoutMs }: QueueOptions,
): boolean {
  return (deadlineMs ?? batch.createdMs + deliveryTimeoutMs) - batch.deadlineMs > deliveryTimeoutMs * lostShareMax;
}

/**
 * Returns the monotonic time at which an unsent batch must stop accepting records, since they would share a
 * deadline that is too close. Never before its linger ends. Infinite if it already accepts no new records.
 */
export function intakeEndMs(batch: PendingBatch | undefined, options: QueueOptions): number {
  if (batch?.builder === undefined || endsTooSoon(batch, undefined, options)) return Number.POSITIVE_INFINITY;
  return Math.max(
    batch.deadlineMs - options.deliveryTimeoutMs * (1 - lostShareMax),
    batch.createdMs + options.lingerMs,
  );
}
