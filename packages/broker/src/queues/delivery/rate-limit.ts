// Applies a queue's rate limit to the jobs that one acquire request has locked.

import { addUnused, noUnusedPermits } from "../loaded/throttle.ts";
import { instant, type QueueContext } from "../queue-context.ts";
import { type PartitionAcquire, rangeOf } from "./partition-acquire.ts";

/**
 * The queue's rate limit in jobs per interval, or -1 for none. If the partitions disagree because the
 * setting has just changed, returns the highest value.
 */
export function rateLimitOf(acquires: readonly PartitionAcquire[]): number {
  let limit = -1;
  for (let at = 0; at < acquires.length; at += 1)
    limit = Math.max(limit, acquires[at]!.queue.jobs.settings["share.rate.limit.jobs"]);
  return limit;
}

/**
 * Asks the coordinator for one rate-limit permit per locked job, and returns the jobs that get none to
 * the queue.
 */
export async function applyRateLimit(
  { router, broker: { clock } }: QueueContext,
  acquires: readonly PartitionAcquire[],
  wanted: number,
  signal: AbortSignal,
): Promise<void> {
  const { groupId } = acquires[0]!.queue.place;
  const askedMs = clock.monotonicMs();
  try {
    const permits = await router.toShard(router.shardOf(groupId), signal, (peer, within) => {
      const unused = acquires.map(({ queue }) => queue.throttle.takeUnused()).reduce(addUnused, noUnusedPermits);
      return peer.takeQueuePermits(groupId, wanted, unused, within);
    });
    for (const acquire of acquires) {
      const { throttle, jobs } = acquire.queue;
      acquire.returnJobs(permits.granted);
      const intervalMs = jobs.settings["share.rate.limit.interval.ms"];
      throttle.update(permits, acquire.acquired.map(rangeOf), intervalMs, askedMs, instant(clock));
    }
  } catch (error) {
    for (const acquire of acquires) {
      acquire.returnJobs();
      acquire.error ??= error;
    }
  }
}
