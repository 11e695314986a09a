// Tells the controller how far local logs reach, so that it can elect the most complete one.

import type { LogPosition, LogPositionQuery } from "@varve/api";
import type { LogStore, PartitionLog } from "@varve/log";
import { ClusterError, offsetZero } from "@varve/model";
import type { Clock } from "@varve/runtime";

/**
 * How long a request for log positions waits for fsyncs. It is half of the controller's timeout, so that a slow
 * disk does not cost the whole response.
 */
export const syncWaitMsMax = 400;
export const concurrentSyncsMax = 16;

/**
 * Tells the controller how far local logs reach, for an election. Fsyncs them first, since a log cannot win while
 * it holds only in memory what its rival has on disk.
 */
export async function logPositions(
  logs: Pick<LogStore, "get" | "isCorrupt">,
  clock: Clock,
  incarnation: string,
  queries: readonly LogPositionQuery[],
): Promise<readonly LogPosition[]> {
  const unsynced = queries.flatMap(({ id }) => logs.get(id) ?? []).filter((log) => log.durableEnd < log.logEnd);
  await syncWithinTimeout(clock, unsynced);
  return queries.flatMap(({ id, epoch }) => {
    const log = logs.get(id);
    if (log === undefined || log.offline !== undefined || logs.isCorrupt(id)) return [];
    const { logStart, logEnd, durableEnd, latestEpoch } = log;
    const lastEpoch = logStart === logEnd ? -1 : (latestEpoch?.epoch ?? -1);
    const end = log.endOfEpoch(epoch);
    return {
      id,
      incarnation,
      logStart,
      logEnd,
      durableEnd,
      lastEpoch,
      epochEnd: end?.epoch === epoch ? end.endOffset : offsetZero,
    };
  });
}

/**
 * Fsyncs the logs, waiting at most `syncWaitMsMax`. After that no further fsync starts, and the running ones
 * finish in the background.
 */
async function syncWithinTimeout(clock: Clock, queue: PartitionLog[]): Promise<void> {
  if (queue.length === 0) return;
  const syncQueued = async () => {
    for (let log = queue.pop(); log !== undefined; log = queue.pop()) {
      // The log reports its own disk errors, and its durable end stays behind.
      await log.sync().catch((error: unknown) => {
        if (!(error instanceof ClusterError)) throw error;
      });
    }
  };
  const timeout = Promise.withResolvers<void>();
  const timer = clock.setTimer(syncWaitMsMax, timeout.resolve);
  try {
    await Promise.race([Promise.all(Array.from({ length: concurrentSyncsMax }, syncQueued)), timeout.promise]);
  } finally {
    timer.cancel();
    queue.length = 0;
  }
}
