// Keeps a broker from deleting records that its own settings file retains, while that file's defaults
// are not in force, which lasts until the other brokers' files agree.

import { inheritsDefault, type MetadataImage, settingsOf, type TopicImage } from "@varve/metadata";
import { type ServerConfig, serverConfigTable, type TopicConfig, topicKeyOfDefault } from "@varve/model";

/**
 * The retention limits from this broker's settings file that keep more than the cluster's defaults. Each replaces
 * those of a topic that inherits `key`. Empty in a cluster whose files agree.
 */
export type RetentionFloor = readonly (readonly [key: FloorKey, limits: Partial<TopicConfig>])[];

type FloorKey = "retention.ms" | "retention.bytes" | "cleanup.policy";

export function retentionFloor(image: MetadataImage, file: ServerConfig): RetentionFloor {
  const { topicDefaults } = image;
  const set = settingsOf(image, "cluster");
  const floor: RetentionFloor[number][] = [];
  for (const key of ["log.retention.ms", "log.retention.bytes"] as const) {
    const topicKey = topicKeyOfDefault[key];
    const isGiven = file[key] !== serverConfigTable[key].default;
    if (isGiven && !set.has(key) && asLimit(file[key]) > asLimit(topicDefaults[topicKey]))
      floor.push([topicKey, { [topicKey]: file[key] }]);
  }
  const deletes = (policy: readonly string[]) => policy.includes("delete");
  if (
    !set.has("log.cleanup.policy") &&
    !deletes(file["log.cleanup.policy"]) &&
    deletes(topicDefaults["cleanup.policy"])
  )
    floor.push(["cleanup.policy", { "retention.ms": -1, "retention.bytes": -1 }]);
  return floor;
}

/**
 * Returns the config for a topic's local logs. Retention that the topic inherits is raised to what this broker's
 * settings file asks for (`floor`), while the topic's own settings stay.
 */
export function localConfig(topic: TopicImage, floor: RetentionFloor): TopicConfig {
  let { config } = topic;
  for (const [key, limits] of floor)
    if (!topic.configTexts.has(key) && inheritsDefault(topic, key)) config = { ...config, ...limits };
  return config;
}

function asLimit(value: number): number {
  return value < 0 ? Number.POSITIVE_INFINITY : value;
}
