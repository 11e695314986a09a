// Keeps a decommissioned broker out of the cluster, until it is readmitted or starts on a new data directory.
// Its process keeps running, since it may be a controller too, and an orchestrator would restart it.

import type { BrokerRegistration } from "@varve/api";
import type { BrokerImage, MetadataImage, MetadataRecord } from "@varve/metadata";
import { ClusterError, featureLevels, type NodeId, nodeOfBroker, requireFeature } from "@varve/model";

/** Returns the record that keeps a broker out after its decommission. */
export function retirement(image: MetadataImage, { id, incarnation, directoryId }: BrokerImage): MetadataRecord {
  const directory = image.featureLevel >= featureLevels.safeDefaults && { directoryId };
  return { kind: "retired-broker", brokerId: id, incarnation, ...directory };
}

/**
 * Handles the registration of a decommissioned broker.
 * @returns the records that keep its restarted process out; undefined if the broker may register.
 * @throws {ClusterError} POLICY_VIOLATION
 */
export function keepOut(image: MetadataImage, registration: BrokerRegistration): readonly MetadataRecord[] | undefined {
  const { brokerId, incarnation, directoryId } = registration;
  const retired = image.retiredBrokers.get(brokerId);
  if (retired?.directoryId !== directoryId && retired?.incarnation !== incarnation) return undefined;
  if (retired.directoryId === undefined || image.brokers.has(brokerId)) throw retiredError(image, brokerId);
  return retired.incarnation === incarnation ? [] : [{ kind: "retired-broker", brokerId, incarnation, directoryId }];
}

/**
 * Rejects the heartbeat of a decommissioned broker.
 * @throws {ClusterError} POLICY_VIOLATION, on which a broker does not register again.
 */
export function rejectIfRetired(image: MetadataImage, brokerId: NodeId): void {
  if (isRetired(image, brokerId)) throw retiredError(image, brokerId);
}

export function isRetired({ brokers, retiredBrokers }: MetadataImage, brokerId: NodeId): boolean {
  return retiredBrokers.has(brokerId) && !brokers.has(brokerId);
}

/**
 * Returns the records that let a decommissioned broker register again. A node's id stands for all its brokers.
 * @throws {ClusterError} UNSUPPORTED_VERSION
 */
export function readmission(image: MetadataImage, nodeId: NodeId): readonly MetadataRecord[] {
  requireFeature("readmitting a decommissioned node", featureLevels.safeDefaults, image.featureLevel);
  return [...image.retiredBrokers.keys()]
    .filter((id) => (id === nodeId || nodeOfBroker(id) === nodeId) && isRetired(image, id))
    .map((brokerId) => ({ kind: "retired-broker", brokerId }));
}

function retiredError(image: MetadataImage, brokerId: NodeId): ClusterError {
  const advice = image.controllers.some(({ nodeId }) => nodeId === brokerId)
    ? "the node is still a controller, so keep it running, and set `roles: controller`"
    : "stop this process";
  const isKeptOut = image.retiredBrokers.get(brokerId)?.directoryId !== undefined;
  const rejoin = isKeptOut
    ? `To add the broker again, run \`varve cluster readmit ${brokerId}\``
    : "If it restarts as a broker, it joins again";
  const next = image.brokers.has(brokerId) ? "Another broker has taken its id" : rejoin;
  return new ClusterError("POLICY_VIOLATION", `broker ${brokerId} was decommissioned; ${advice}. ${next}`);
}
