// Unregisters a decommissioned node as both broker and controller.

import type { NodeId } from "@varve/model";
import type { BrokerContext } from "../context.ts";

/**
 * Removes a node from the cluster. Its broker goes first, since that step fails if it has replicas. A retry
 * finishes a partial removal.
 * @throws {ClusterError} as `ClusterApi.removeBroker`.
 */
export async function removeBroker(
  { link, metadata }: BrokerContext,
  brokerId: NodeId,
  signal: AbortSignal,
): Promise<void> {
  const isBroker = metadata.image.brokers.has(brokerId);
  if (isBroker) await link.removeBroker(brokerId, signal);
  // Always ask: a controller that is still joining is known only to the quorum.
  const wasController = await link.removeController(brokerId, signal);
  // The node is unknown; let the controller raise the error.
  if (!isBroker && !wasController) await link.removeBroker(brokerId, signal);
}
