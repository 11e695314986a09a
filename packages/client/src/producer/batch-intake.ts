// For how long a batch takes records. All of them fail when the first one's time is over, so none may join much later than that one came.
// No clock is read for a record: batch-queue.ts is woken when the time has come, and seals the batch.

import type { PendingBatch } from "./pending-batch.ts";
import type { QueueOptions } from "./queue-owner.ts";

/** The part of its delivery time-out that a record may lose by joining a batch. */
const lostShareMax = 0.1;

/**
 * Whether a record would fail much too early with the batch.
 * @param deadlineMs of a record that has waited. A new one counts as of the batch's beginning: `intakeEndMs` sees to the time since.
 */
export function endsTooSoon(batch: PendingBatch, deadlineMs: number | undefined, { deliveryTimeoutMs }: QueueOptions): boolean {
  return (deadlineMs ?? batch.createdMs + deliveryTimeoutMs) - batch.deadlineMs > deliveryTimeoutMs * lostShareMax;
}

/** When the batch is to be sealed though it cannot be sent, never within its linger; infinite when it takes no new record anyway. */
export function intakeEndMs(batch: PendingBatch | undefined, options: QueueOptions): number {
  if (batch?.builder === undefined || endsTooSoon(batch, undefined, options)) return Number.POSITIVE_INFINITY;
  return Math.max(batch.deadlineMs - options.deliveryTimeoutMs * (1 - lostShareMax), batch.createdMs + options.lingerMs);
}
