// Divides an acquire request's budget among its partitions.

import type { Task } from "@varve/runtime";
import { type AcquireBudget, bulkRecordsMin, type PartitionAcquire } from "./partition-acquire.ts";

/**
 * The fewest jobs that a large acquire request tries to take from one partition before it turns to the
 * next. Using few partitions is cheaper, since each needs its own write to store its locks.
 */
const bulkShareMin = 1_024;

/**
 * Locks jobs from an acquire request's partitions, highest priority first. Within one priority each
 * partition gets an equal share, beginning with the partition served longest ago. A second pass spends
 * the rest of the budget.
 *
 * Each partition in a response needs one write to store its locks, and another for the acks. So a large
 * request takes many jobs from few partitions, and later requests start with the partitions that it
 * left out.
 */
export function* acquireFairly(acquires: readonly PartitionAcquire[], budget: AcquireBudget): Task<void> {
  const isBulk = budget.records >= bulkRecordsMin;
  for (let at = 0; at < acquires.length; at += 1)
    acquires[at]!.logEnd = acquires[at]!.queue.place.leadership.highWatermark;
  let level = Number.POSITIVE_INFINITY;
  for (let passes = 0, acquired = -1; budget.records > 0; passes += 1) {
    const open =
      acquires.length === 1 && mayYield(acquires[0]!) ? acquires : acquires.filter(mayYield).sort(byLastService);
    let priority = Number.NEGATIVE_INFINITY;
    let sharers = 0;
    for (let at = 0; at < open.length; at += 1) {
      yield* open[at]!.lookAhead(budget);
      const own = open[at]!.priority;
      if (own >= priority) sharers = own > priority ? 1 : sharers + 1;
      priority = Math.max(priority, own);
    }
    if (priority === Number.NEGATIVE_INFINITY) return;
    if (priority < level) passes = 0;
    else if (passes === 2 || acquired === budget.acquired) return;
    level = Math.min(level, priority);
    acquired = budget.acquired;
    for (let at = 0; at < open.length && budget.records > 0; at += 1) {
      if (open[at]!.priority !== priority) continue;
      try {
        const share = Math.ceil(budget.records / sharers--);
        yield* open[at]!.lockJobs(isBulk ? Math.max(share, bulkShareMin) : share, priority, budget);
      } catch (error) {
        open[at]!.fail(error);
      }
    }
  }
}

function byLastService(one: PartitionAcquire, other: PartitionAcquire): number {
  return one.queue.lastServedMs - other.queue.lastServedMs;
}

/** Whether acquiring from this partition may yield a job, or a new error, without waiting. */
export function mayYield(acquire: PartitionAcquire): boolean {
  return acquire.error === undefined && (acquire.queue.place.signal.aborted || acquire.hasWork);
}
