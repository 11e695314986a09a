// Publishes the voter set, so that brokers find controllers missing from their settings.

import type { ControllerEndpoint, MetadataImage } from "@varve/metadata";
import type { Decision } from "./decision.ts";

/**
 * Stores the quorum's voters in the metadata, so that brokers can find them.
 * @param controllers an empty address keeps the one already published.
 */
export function setControllers(image: MetadataImage, controllers: readonly ControllerEndpoint[]): Decision<void> {
  const known = new Map(image.controllers.map(({ nodeId, address }) => [nodeId, address]));
  const endpoints = controllers.map(({ nodeId, address }) => ({
    nodeId,
    address: address || (known.get(nodeId) ?? ""),
  }));
  if (isPublished(image, endpoints)) return { records: [], response: undefined };
  return { records: [{ kind: "controllers", controllers: endpoints }], response: undefined };
}

/** Whether the image already lists these voters. An empty address matches any. */
export function isPublished({ controllers }: MetadataImage, endpoints: readonly ControllerEndpoint[]): boolean {
  const isSame = ({ nodeId, address }: ControllerEndpoint, at: number) =>
    nodeId === controllers[at]!.nodeId && (address === "" || address === controllers[at]!.address);
  return endpoints.length === controllers.length && endpoints.every(isSame);
}
