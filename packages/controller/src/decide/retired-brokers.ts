// Keeps the process of a decommissioned broker out of the cluster.

import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId } from "@varve/model";

/**
 * Rejects a request from the process of a decommissioned broker.
 * @param incarnation undefined for a heartbeat, which has none.
 * @throws {ClusterError} POLICY_VIOLATION, on which a broker does not register again.
 */
export function rejectIfRetired(image: MetadataImage, brokerId: NodeId, incarnation?: string): void {
  const retired = image.retiredBrokers.get(brokerId);
  if (retired === undefined) return;
  if (incarnation === undefined ? image.brokers.has(brokerId) : incarnation !== retired) return;
  const advice = image.controllers.some(({ nodeId }) => nodeId === brokerId)
    ? "the node is still a controller, so keep it running. Set `roles: controller` before its next restart, or it joins as a new broker"
    : "stop this process. If it restarts, it joins as a new broker";
  throw new ClusterError("POLICY_VIOLATION", `broker ${brokerId} was decommissioned; ${advice}`);
}
