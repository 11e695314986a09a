// Handles DescribeReplicas: reports the size of this broker's logs.

import type { Outcome, ReplicaSize } from "@varve/api";
import { ClusterError, type NodeId, type PartitionId } from "@varve/model";
import type { BrokerContext } from "../context.ts";

/**
 * Reports the sizes of this broker's logs.
 * @throws {ClusterError} INVALID_REQUEST for another broker's id.
 */
export function describeReplicas(
  { nodeId, partitions, tiering }: BrokerContext,
  brokerId: NodeId,
  ids: readonly PartitionId[],
): readonly Outcome<ReplicaSize>[] {
  if (brokerId !== nodeId) throw new ClusterError("INVALID_REQUEST", `this is broker ${nodeId}, not ${brokerId}`);
  return ids.map((id) => {
    const partition = partitions.get(id);
    if (partition === undefined) return { kind: "failed", failure: partitions.missing(id) };
    const { log, history, highWatermark } = partition;
    const tier = tiering.leaderOf(id)?.sizes;
    const size = { bytes: log.byteLength, records: Math.max(0, highWatermark - (tier ? history : log).logStart) };
    return { kind: "ok", value: tier === undefined ? size : { ...size, tier } };
  });
}
