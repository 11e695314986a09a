// Applies a setting record to an image, and a changed topic default to the topics that inherit it.

import {
  featureLevels,
  invariant,
  isTopicDefaultKey,
  type Steps,
  type TopicDefaultKey,
  topicKeyOfDefault,
} from "@varve/model";
import { defaultTopicConfig, type MetadataImage } from "./image.ts";
import type { MetadataRecord, SettingRecord } from "./record.ts";
import { parseStoredSetting, settingsOf } from "./settings.ts";
import { inheritsDefault, isSameConfig, withConfig } from "./topic-inheritance.ts";

/**
 * The most topics for which a changed default is replayed in one step. It visits every topic, and more would take
 * longer than a time slice.
 */
const topicsInOneStepMax = 1_000;

/**
 * Whether applying a metadata record would block the event loop, so that it needs `replaySteps` rather than
 * `replay`. That is so for a change of a topic default in a cluster with many topics.
 */
export function isSlowToReplay(image: MetadataImage, record: MetadataRecord): boolean {
  return hasManyTopics(image) && record.kind === "setting" && isClusterWide(record) && isTopicDefaultKey(record.key);
}

/** Whether the image has so many topics that a record may be slow to replay (see `isSlowToReplay`). */
export function hasManyTopics({ topics }: MetadataImage): boolean {
  return topics.size > topicsInOneStepMax;
}

/**
 * Applies a setting's record to an image, in steps.
 * @throws {InvariantError} below `featureLevels.settings`, or for an invalid topic default.
 */
export function* replaySetting(image: MetadataImage, record: SettingRecord): Steps<MetadataImage> {
  const { resourceType, resourceName, key, value } = record;
  const { featureLevel } = image;
  invariant(featureLevel >= featureLevels.settings, () => `setting record at feature level ${featureLevel}`);
  const before = settingsOf(image, resourceType, resourceName);
  const texts = value === undefined ? before.delete(key) : before.set(key, value);
  if (texts === before) return image;
  const ofType = image.settings[resourceType];
  const resources = texts.size === 0 ? ofType.delete(resourceName) : ofType.set(resourceName, texts);
  const after = { ...image, settings: { ...image.settings, [resourceType]: resources } };
  return isClusterWide(record) && isTopicDefaultKey(key) ? yield* withTopicDefault(after, key) : after;
}

function isClusterWide({ resourceType }: SettingRecord): boolean {
  return resourceType === "cluster" || resourceType === "cluster-file";
}

function* withTopicDefault(image: MetadataImage, key: TopicDefaultKey): Steps<MetadataImage> {
  const topicKey = topicKeyOfDefault[key];
  const text = settingsOf(image, "cluster").get(key) ?? settingsOf(image, "cluster-file").get(key);
  const value = text === undefined ? defaultTopicConfig[topicKey] : parseStoredSetting(key, text);
  const topicDefaults = Object.freeze({ ...image.topicDefaults, [topicKey]: value });
  if (isSameConfig(topicDefaults, image.topicDefaults)) return image;
  const topics = yield* image.topics.withValuesInSteps((topic) => {
    if (topic.configTexts.has(topicKey) || !inheritsDefault(topic, topicKey)) return topic;
    const config = topic.config === image.topicDefaults ? topicDefaults : { ...topic.config, [topicKey]: value };
    return withConfig(image, topic, config);
  });
  return { ...image, topicDefaults, topics };
}
