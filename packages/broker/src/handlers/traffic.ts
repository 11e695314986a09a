// Handles DescribeTraffic: reports this broker's produce, fetch and CPU counters.

import type { BrokerTraffic } from "@varve/api";
import { ClusterError, type NodeId } from "@varve/model";
import type { BrokerContext } from "../context.ts";

/**
 * Reports this broker's counters.
 * @throws {ClusterError} INVALID_REQUEST for another broker's id.
 */
export function describeTraffic({ nodeId, clock, metrics }: BrokerContext, brokerId: NodeId): BrokerTraffic {
  if (brokerId !== nodeId) throw new ClusterError("INVALID_REQUEST", `this is broker ${nodeId}, not ${brokerId}`);
  const usage = metrics.processUsage?.();
  return {
    timeMs: Math.floor(clock.wallMs()),
    producedRecords: metrics.producedRecords.total,
    producedBytes: metrics.producedBytes.total,
    fetchedBytes: metrics.fetchedBytes.total,
    ...(usage?.busyMs !== undefined && { cpuMs: Math.floor(usage.cpuMs), busyMs: Math.floor(usage.busyMs) }),
  };
}
