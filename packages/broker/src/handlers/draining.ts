// Handles an operator's request to start or stop draining. The state does not survive a restart.

import { brokerAddress } from "@varve/metadata";
import { ClusterError, type ListenerId, type NodeId } from "@varve/model";
import type { BrokerContext } from "../context.ts";

/**
 * Starts or stops moving leaderships off this broker, and resolves once the controller acknowledges.
 * @throws {ClusterError} INVALID_REQUEST for another broker's id; NOT_CONTROLLER if no controller responds.
 */
export async function setDraining(
  { membership, metadata, nodeId }: BrokerContext,
  listener: ListenerId,
  brokerId: NodeId,
  isDraining: boolean,
): Promise<void> {
  if (brokerId !== nodeId) {
    const address = brokerAddress(metadata.image.brokers.get(brokerId), listener);
    const where = address === undefined ? "no such broker is registered" : `ask it at ${address}`;
    throw new ClusterError("INVALID_REQUEST", `this is broker ${nodeId}, not ${brokerId}: ${where}`);
  }
  const isAcknowledged = await membership.setDraining(isDraining);
  if (!isAcknowledged)
    throw new ClusterError(
      "NOT_CONTROLLER",
      "no controller responded; the change will be sent with the next heartbeat",
    );
}
