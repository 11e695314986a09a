// Tells a backup's topics apart by their names and settings, and lists them in messages.

import type { ExportedTopic } from "@varve/api";
import { internalTopicNames } from "@varve/model";

type Topic = Pick<ExportedTopic, "name" | "config" | "inherited">;

export function settingOf({ config, inherited }: Topic, key: string): string {
  return config.get(key) ?? inherited.get(key) ?? "";
}

export function isCompacted(topic: Topic): boolean {
  return settingOf(topic, "cleanup.policy").includes("compact");
}

/**
 * Whether the topic is an internal topic of the cluster. False for an uncompacted topic with an internal topic's
 * name, which a user could create in an older release.
 */
export function isInternalTopic(topic: Topic): boolean {
  return internalTopicNames.includes(topic.name) && isCompacted(topic);
}

/**
 * Whether the topic is still being restored from a backup or from tiered storage, and so cannot be
 * read yet.
 */
export function isBeingRestored({ config }: Topic): boolean {
  return config.has("restore.id") || config.get("remote.storage.restore") === "true";
}
