// Reads the settings of the cluster, of brokers and of groups from an image.

import {
  InvariantError,
  isTopicDefaultKey,
  type NodeId,
  parseValue,
  type ServerConfig,
  type ServerConfigKey,
  serverConfigTable,
  topicKeyOfDefault,
} from "@varve/model";
import type { MetadataImage, SettingTexts } from "./image.ts";
import type { SettingResourceType } from "./record.ts";
import { SortedMap } from "./sorted-map.ts";

/**
 * The stored settings of one resource; empty if it has none. The result is the same object until one of them
 * changes.
 * @param name a broker id or a group id.
 */
export function settingsOf(image: MetadataImage, type: SettingResourceType, name: string | NodeId = ""): SettingTexts {
  return image.settings[type].get(String(name)) ?? SortedMap.empty();
}

/**
 * A setting's value in force: that set for the broker, else for the cluster, else the one in `file`. A topic
 * default never comes from `file`, because all brokers must apply the same.
 * @param file the node's own settings, as loaded at its start.
 * @param brokerId omit for the cluster-wide value.
 */
export function effectiveSetting<Key extends ServerConfigKey>(
  image: MetadataImage,
  file: Pick<ServerConfig, Key>,
  key: Key,
  brokerId?: NodeId,
): ServerConfig[Key] {
  if (isTopicDefaultKey(key)) {
    const value: unknown = image.topicDefaults[topicKeyOfDefault[key]];
    return value as ServerConfig[Key];
  }
  const own = brokerId === undefined ? undefined : settingsOf(image, "broker", brokerId).get(key);
  const text = own ?? settingsOf(image, "cluster").get(key);
  return text === undefined ? file[key] : parseStoredSetting(key, text);
}

/** Whether a node can have settings of its own: it is a registered broker, or a voter. */
export function hasNode({ brokers, controllers }: MetadataImage, id: NodeId): boolean {
  return brokers.has(id) || controllers.some(({ nodeId }) => nodeId === id);
}

/**
 * Parses the stored text of a setting.
 * @throws {InvariantError} for a value that no controller would have stored.
 */
export function parseStoredSetting<Key extends ServerConfigKey>(key: Key, text: string): ServerConfig[Key] {
  const parsed = parseValue(key, serverConfigTable[key], text);
  if ("problem" in parsed) throw new InvariantError(`stored setting: ${parsed.problem}`);
  return parsed.value as ServerConfig[Key];
}
