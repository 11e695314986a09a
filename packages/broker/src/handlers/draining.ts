// Handles an operator's request to start or stop draining. The state does not survive a restart.

import { ClusterError, type NodeId } from "@varve/model";
import type { BrokerContext } from "../context.ts";

/**
 * Resolves once the controller acknowledges.
 * @throws {ClusterError} INVALID_REQUEST for another broker's id; NOT_CONTROLLER if no controller
 * responds.
 */
export async function setDraining(
  { membership, metadata, nodeId }: BrokerContext,
  listener: number,
  brokerId: NodeId,
  isDraining: boolean,
): Promise<void> {
  if (brokerId !== nodeId) {
    const address = metadata.image.brokers.get(brokerId)?.addresses[listener];
    const where = address === undefined ? "there is no such broker here" : `ask it at ${address}`;
    throw new ClusterError("INVALID_REQUEST", `this is broker ${nodeId}, not ${brokerId}: ${where}`);
  }
  const isHeard = await membership.setDraining(isDraining);
  if (!isHeard) throw new ClusterError("NOT_CONTROLLER", "no controller answers; it is told as soon as one does");
}
