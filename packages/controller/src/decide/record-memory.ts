// Stores a node's memory figures, from which brokers estimate what it would have to load while it is down.

import { hasNode, type MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId } from "@varve/model";
import type { Decision } from "./decision.ts";
import { replaceNodeSettings } from "./node-settings.ts";

const figuresMax = 100;
const keyPattern = /^[ -~]{1,128}$/;
const valuePattern = /^\d{1,16} \d{1,16}$/;

/**
 * Stores a node's memory figures, and drops those of controllers that have left the quorum.
 * @throws {ClusterError} as `ControllerApi.recordMemory`.
 */
export function recordMemory(
  image: MetadataImage,
  nodeId: NodeId,
  figures: ReadonlyMap<string, string>,
): Decision<void> {
  if (!hasNode(image, nodeId))
    throw new ClusterError("BROKER_ID_NOT_REGISTERED", `node ${nodeId} is neither a registered broker nor a voter`);
  if (
    figures.size > figuresMax ||
    [...figures].some(([key, text]) => !keyPattern.test(key) || !valuePattern.test(text))
  )
    throw new ClusterError(
      "INVALID_REQUEST",
      `a node has at most ${figuresMax} memory figures, each of two byte counts`,
    );
  const removedIds = Array.from(image.settings["node-memory"].keys(), (name) => Number(name) as NodeId).filter(
    (id) => !hasNode(image, id),
  );
  const records = [
    ...removedIds.flatMap((id) => replaceNodeSettings(image, "node-memory", id, new Map())),
    ...replaceNodeSettings(image, "node-memory", nodeId, figures),
  ];
  return { records, response: undefined };
}
