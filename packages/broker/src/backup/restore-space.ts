// Rejects a restore that cannot fit on the brokers' disks. Brokers that share a disk each count its free space,
// so a restore that passes may still fill one.

import { ClusterError, failureOf } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { logSizes } from "../local-logs/log-sizes.ts";

/**
 * Checks that the brokers have enough free disk space for a restore.
 * @param neededBytes the total size of all replicas.
 * @throws {ClusterError} INVALID_REPLICA_ASSIGNMENT
 */
export async function requireSpace(context: BrokerContext, neededBytes: number, signal: AbortSignal): Promise<void> {
  const brokers = [...context.metadata.image.brokers.values()];
  const responses = brokers.map(async ({ id }) => {
    try {
      const sizes = id === context.nodeId ? logSizes(context, []) : context.peers.node(id).logSizes([], signal);
      return (await sizes).spareBytes;
    } catch (error) {
      signal.throwIfAborted();
      failureOf(error);
      // A broker that is down may have enough.
      return Number.POSITIVE_INFINITY;
    }
  });
  const spareBytes = (await Promise.all(responses)).reduce((sum, bytes) => sum + bytes, 0);
  if (neededBytes <= spareBytes) return;
  throw new ClusterError(
    "INVALID_REPLICA_ASSIGNMENT",
    `the restored replicas need ${neededBytes} bytes, but the brokers can spare only ${spareBytes}; tiered topics ` +
      "are first restored to the disks too. Add disk space or nodes, or lower --replication-factor",
  );
}
