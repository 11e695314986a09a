// Derives the owners of catalog entries from the cluster's metadata.

import type { CatalogOwner } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";

/**
 * The factor that combines a broker's epoch and its count of fencings into an owner's epoch. A broker keeps its
 * own epoch when it returns from fencing.
 */
const fencingsPerEpoch = 2 ** 24;

/** A broker's identity as an owner of catalog entries. Undefined if the broker is fenced or unknown. */
export function catalogOwnerOf(image: MetadataImage, nodeId: NodeId): CatalogOwner | undefined {
  const broker = image.brokers.get(nodeId);
  if (broker === undefined || broker.isFenced) return undefined;
  return { nodeId, epoch: broker.epoch * fencingsPerEpoch + (broker.fencings ?? 0) };
}

export function isLive(image: MetadataImage, { nodeId, epoch }: CatalogOwner): boolean {
  return catalogOwnerOf(image, nodeId)?.epoch === epoch;
}
