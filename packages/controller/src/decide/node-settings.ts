// Builds the metadata records that replace the settings of one node.

import { type MetadataImage, type SettingRecord, settingsOf } from "@varve/metadata";
import type { NodeId } from "@varve/model";

/** Returns the records that make `texts` a node's only settings of one type. */
export function replaceNodeSettings(
  image: MetadataImage,
  resourceType: "broker" | "broker-file" | "node-memory",
  nodeId: NodeId,
  texts: ReadonlyMap<string, string>,
): readonly SettingRecord[] {
  const stored = settingsOf(image, resourceType, nodeId);
  return [...new Set([...stored.keys(), ...texts.keys()])]
    .filter((key) => stored.get(key) !== texts.get(key))
    .map((key) => ({ kind: "setting", resourceType, resourceName: String(nodeId), key, value: texts.get(key) }));
}
