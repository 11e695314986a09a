// Unregisters a decommissioned broker.

import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId } from "@varve/model";
import type { Decision } from "./decision.ts";
import { removalRecords } from "./file-settings.ts";

/**
 * Unregisters a broker.
 * @throws {ClusterError} BROKER_ID_NOT_REGISTERED; INVALID_REQUEST if it is unfenced or has replicas.
 */
export function removeBroker(image: MetadataImage, brokerId: NodeId): Decision<void> {
  const broker = image.brokers.get(brokerId);
  if (broker === undefined) throw new ClusterError("BROKER_ID_NOT_REGISTERED", `no broker ${brokerId} is registered`);
  if (!broker.isFenced) throw new ClusterError("INVALID_REQUEST", `broker ${brokerId} is up; stop it first`);
  let count = 0;
  let example = "";
  for (const { name, partitions } of image.topics.values()) {
    for (const [partition, { replicas }] of partitions) {
      if (!replicas.includes(brokerId)) continue;
      count += 1;
      example ||= `${name}-${partition}`;
    }
  }
  if (count > 0) {
    throw new ClusterError(
      "INVALID_REQUEST",
      `broker ${brokerId} has replicas of ${count} partitions, ${example} among them; move them first`,
    );
  }
  return { records: removalRecords(image, brokerId), response: undefined };
}
