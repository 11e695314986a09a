// The defaults that changed with feature level 5. A cluster that ran below it keeps the former
// values as cluster settings, until its operator unsets them.

import { featureLevels, type ServerConfig } from "@varve/model";
import type { MetadataImage } from "./image.ts";
import type { SettingRecord } from "./record.ts";
import { effectiveSetting, parseStoredSetting } from "./settings.ts";

type Key = "kafka.list.internal.topics" | "log.retention.strict" | "group.share.lock.expiry";

/**
 * The former defaults of the settings whose default has changed. `since` is the feature level from which programs
 * could rely on the former value.
 */
const formerDefaults: Readonly<Record<Key, { readonly value: string; readonly since: number }>> = {
  "kafka.list.internal.topics": { value: "false", since: featureLevels.namedListeners },
  "log.retention.strict": { value: "true", since: featureLevels.queues },
  "group.share.lock.expiry": { value: "count", since: featureLevels.queues },
};

/**
 * The records that keep the former defaults as cluster settings. They belong in the same entry as the raise of the
 * feature level.
 */
export function formerDefaultRecords(fromLevel: number, toLevel: number): readonly SettingRecord[] {
  if (fromLevel >= featureLevels.settings || toLevel < featureLevels.settings) return [];
  return Object.entries(formerDefaults)
    .filter(([, { since }]) => since <= fromLevel)
    .map(([key, { value }]) => ({ kind: "setting", resourceType: "cluster", resourceName: "", key, value }));
}

/**
 * Returns the value in force of a setting whose default has changed, as `effectiveSetting` does. While the
 * cluster's feature level is too low to store settings, it returns the former default.
 */
export function settingAcrossUpgrade<K extends Key>(
  image: MetadataImage,
  file: Pick<ServerConfig, K>,
  key: K,
): ServerConfig[K] {
  return image.featureLevel < featureLevels.settings
    ? parseStoredSetting(key, formerDefaults[key].value)
    : effectiveSetting(image, file, key);
}
