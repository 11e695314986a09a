// Tells the controller how far local logs reach, so that it can elect the most complete one.

import type { LogPosition, LogPositionQuery } from "@varve/api";
import type { LogStore } from "@varve/log";
import { offsetZero } from "@varve/model";

export function logPositions(logs: LogStore, incarnation: string, queries: readonly LogPositionQuery[]): readonly LogPosition[] {
  return queries.flatMap(({ id, epoch }) => {
    const log = logs.get(id);
    if (log === undefined || log.offline !== undefined || logs.isCorrupt(id)) return [];
    const { logStart, logEnd, durableEnd, latestEpoch } = log;
    const lastEpoch = logStart === logEnd ? -1 : (latestEpoch?.epoch ?? -1);
    const end = log.endOfEpoch(epoch);
    return { id, incarnation, logStart, logEnd, durableEnd, lastEpoch, epochEnd: end?.epoch === epoch ? end.endOffset : offsetZero };
  });
}
