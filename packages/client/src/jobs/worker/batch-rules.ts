// Decides which jobs share a call of a batch handler, and how many.

import type { Lease } from "./lease.ts";

/**
 * The factor by which the batch size shrinks with each retry of a job, so that a bad job fails fewer
 * and fewer others with it.
 */
const narrowing = 4;

/**
 * The size of the largest batch in which a job may run. One bad job fails its whole batch, so retries run
 * in ever smaller batches, and a last attempt runs alone. Then only the bad job is dead-lettered. Jobs
 * with a single attempt are exempt, or they would never be batched.
 */
export function batchSizeMaxOf(lease: Lease, batchSize: number): number {
  const { deliveryCount } = lease;
  if (deliveryCount <= 1) return batchSize;
  // Without a known limit, any retry may be the last.
  const { attempts = deliveryCount } = lease;
  if (attempts === 1) return batchSize;
  if (deliveryCount >= attempts) return 1;
  return Math.max(1, Math.ceil(batchSize / narrowing ** (deliveryCount - 1)));
}

/**
 * Whether two jobs may be in one call of a batch handler. They need the same timeout and the same
 * delivery count, so that a job that keeps failing does not use up the attempts of newer jobs. Retried
 * jobs also need the same attempt limit.
 * @param isByName whether the jobs must also have the same name.
 */
export function canShareBatch(first: Lease, other: Lease, isByName: boolean): boolean {
  return (
    first.ownTimeoutMs === other.ownTimeoutMs &&
    first.deliveryCount === other.deliveryCount &&
    (first.deliveryCount <= 1 || first.attempts === other.attempts) &&
    (!isByName || first.jobName === other.jobName)
  );
}
