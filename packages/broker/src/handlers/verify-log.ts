// Reads a local replica from its disk, so that the controller may drop the partition's other replicas.

import type { VerifiedRange, VerifyLogQuery } from "@varve/api";
import { ClusterError, type Offset } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { unreadable } from "../local-logs/unreadable.ts";

const readBytes = 1_048_576;
const readsPerCall = 8;

/** Checks a range of a local log for corruption. Implements `NodeApi.verifyLog`. */
export async function verifyLog(
  { partitions, repairs }: Pick<BrokerContext, "partitions" | "repairs">,
  { id, fromOffset }: VerifyLogQuery,
): Promise<VerifiedRange> {
  const log = partitions.get(id)?.log;
  if (log === undefined) {
    const { code, message } = partitions.missing(id);
    throw new ClusterError(code, message);
  }
  let nextOffset = fromOffset;
  for (let reads = 0; reads < readsPerCall; reads++) {
    nextOffset = Math.max(nextOffset, log.logStart) as Offset;
    if (nextOffset >= log.logEnd) break;
    // The read checks each batch's CRC, and a mismatch starts a repair.
    const read = await log.readStored(nextOffset, readBytes, log.logEnd).catch(unreadable);
    if ("code" in read) throw new ClusterError(read.code, read.message);
    if (read.kind === "batches") nextOffset = read.nextOffset;
    if (read.kind !== "damaged") continue;
    if (repairs?.isLost(id, read.from) !== true) throw new ClusterError("KAFKA_STORAGE_ERROR", read.error.message);
    nextOffset = read.resumeAt;
  }
  // With durability=replicated, a new replica may be only in the page cache while the old ones are on disk.
  if (log.durableEnd < nextOffset) await log.sync();
  return { nextOffset, logEnd: log.logEnd };
}
