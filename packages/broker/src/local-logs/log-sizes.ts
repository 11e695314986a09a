// Tells the controller's planner how large the local logs are, and how much more fits.

import type { LogSizes } from "@varve/api";
import type { PartitionId } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { diskSpace } from "./inspection.ts";

/**
 * Returns the sizes of local logs, and how many more bytes the disk can take.
 * @throws {ClusterError} KAFKA_STORAGE_ERROR
 */
export async function logSizes(context: BrokerContext, ids: readonly PartitionId[]): Promise<LogSizes> {
  const { partitions, settings } = context;
  const { freeBytes } = await diskSpace(context);
  return {
    // A broker that fell below the limit accepts writes again at 1.5 times that.
    spareBytes: Math.max(0, Math.floor(freeBytes - 1.5 * settings["disk.free.bytes"])),
    sizes: ids.map((id) => partitions.get(id)?.log.byteLength ?? 0),
  };
}
