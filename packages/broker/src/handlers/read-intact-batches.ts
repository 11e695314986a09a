// Serves the batches of a local log to a replica that repairs its own. The caller verifies them.

import type { IntactBatchesQuery, IntactCopies } from "@varve/api";
import type { LogStore, OffsetRange, PartitionLog } from "@varve/log";
import { ClusterError, type Offset, offsetZero } from "@varve/model";
import { baseOffsetOf, batchSize } from "@varve/record";
import { unreadable } from "../local-logs/unreadable.ts";

const readBytes = 1_048_576;
/**
 * The most bytes that one repair response reads from the quarantined (set aside) copies of a log. This keeps the
 * response below the message limit, even if each copy starts with the largest batch.
 */
export const quarantinedBytesMax = 4_194_304;

/** Reads intact batches, with which another replica repairs its log. Implements `NodeApi.readIntactBatches`. */
export async function readIntactBatches(
  logs: Pick<LogStore, "get" | "readQuarantined">,
  { id, fromOffset: from, belowOffset: below, isQuarantined }: IntactBatchesQuery,
): Promise<IntactCopies> {
  const log = isQuarantined ? undefined : logs.get(id);
  const { cleanedOffset, targetOffset } = log?.cleaning ?? { cleanedOffset: offsetZero, targetOffset: offsetZero };
  if (log !== undefined) return { copies: await readLog(log, { from, below }), cleanedOffset, targetOffset };
  const found = isQuarantined ? await logs.readQuarantined(id, { from, below }) : [];
  let bytes = 0;
  const copies = found.filter(({ length }, at) => {
    bytes += length;
    return at === 0 || bytes <= quarantinedBytesMax;
  });
  return { copies, cleanedOffset, targetOffset };
}

async function readLog(log: PartitionLog, { from, below }: OffsetRange): Promise<readonly Uint8Array[]> {
  for (let next = Math.max(from, log.logStart) as Offset; next < Math.min(below, log.logEnd);) {
    const read = await Promise.resolve(log.read(next, readBytes, log.logEnd)).catch(unreadable);
    if ("code" in read) throw new ClusterError(read.code, read.message);
    if (read.kind === "damaged") {
      next = read.resumeAt;
      continue;
    }
    const chunk = read.kind === "batches" ? read.chunks[0] : undefined;
    if (chunk === undefined) break;
    let end = 0;
    while (end < chunk.length && baseOffsetOf(chunk, end) < below) end += batchSize(chunk, end);
    return [chunk.subarray(0, end)];
  }
  return [];
}
