// Computes a topic's effective config from its overrides and the cluster's defaults.

import {
  exemptTopicKeys,
  type Heir,
  InvariantError,
  parseTopicConfig,
  printValue,
  type TopicConfig,
  type TopicConfigKey,
} from "@varve/model";
import { defaultTopicConfig, type MetadataImage, type TopicImage } from "./image.ts";

const topicConfigKeys = Object.keys(defaultTopicConfig) as readonly TopicConfigKey[];
/** The settings that apply while a topic is being restored, so that its log loses nothing and needs no coordinator. */
const whileRestoring: Partial<TopicConfig> = {
  durability: "fsync",
  "retention.ms": -1,
  "retention.bytes": -1,
  "remote.storage.enable": false,
};

/** Whether the cluster's default for `key` applies to the topic, unless it overrides the key. */
export function inheritsDefault(topic: Heir, key: TopicConfigKey): boolean {
  return !exemptTopicKeys(topic).includes(key);
}

/** The config that a topic has without its overrides. For most topics it is `defaults` itself. */
export function inheritedConfig(defaults: TopicConfig, topic: Heir): TopicConfig {
  const exempt = exemptTopicKeys(topic).filter((key) => defaults[key] !== defaultTopicConfig[key]);
  if (exempt.length === 0) return defaults;
  return { ...defaults, ...Object.fromEntries(exempt.map((key) => [key, defaultTopicConfig[key]])) };
}

/**
 * Recomputes `config` after a change of the overrides.
 * @throws {InvariantError} if an override is invalid.
 */
export function withEffectiveConfig(image: MetadataImage, topic: TopicImage): TopicImage {
  let config = inheritedConfig(image.topicDefaults, topic);
  if (topic.configTexts.size > 0) {
    const parsed = parseTopicConfig(new Map(topic.configTexts));
    if ("problems" in parsed) throw new InvariantError(`${topic.name}: ${parsed.problems.join("; ")}`);
    config = { ...config, ...parsed.values };
  }
  return withConfig(image, topic, config);
}

/**
 * Returns the topic with a new effective config. If that changes the durability from `replicated` to `fsync`, it
 * also records the last broker epoch in `relaxedUntilEpoch`.
 */
export function withConfig(image: MetadataImage, topic: TopicImage, given: TopicConfig): TopicImage {
  const config = given["restore.id"] === "" ? given : { ...given, ...whileRestoring };
  // A topic gets its first overrides before its partitions, so it has acknowledged nothing by then.
  const isTightened =
    topic.partitions.size > 0 && topic.config.durability === "replicated" && config.durability === "fsync";
  return { ...topic, config, relaxedUntilEpoch: isTightened ? image.lastBrokerEpoch : topic.relaxedUntilEpoch };
}

export function isSameConfig(some: TopicConfig, other: TopicConfig): boolean {
  const isSame = (key: TopicConfigKey) => some[key] === other[key] || printValue(some[key]) === printValue(other[key]);
  return some === other || topicConfigKeys.every(isSame);
}
