// The rules for topics with `key.index` (docs/decisions/0076-key-index.md).

import type { TopicImage } from "@varve/metadata";
import { ClusterError, internalTopicNames } from "@varve/model";

type Texts = Iterable<readonly [key: string, value: string]>;

/**
 * Completes the overrides that a topic would have. A history must not lose its start to a default, so a topic with a
 * key index that names no retention keeps its records.
 * @returns the overrides to add.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function keyIndexOverrides(topicName: string, overrides: Texts): (readonly [key: string, value: string])[] {
  const texts = new Map(overrides);
  if (texts.get("key.index") !== "true") return [];
  if (internalTopicNames.includes(topicName)) throw invalid(topicName, "an internal topic cannot have key.index");
  if (texts.get("remote.storage.enable") === "true")
    throw invalid(topicName, "key.index excludes remote.storage.enable, since each replica indexes its own disk");
  return texts.has("retention.ms") ? [] : [["retention.ms", "-1"]];
}

/** Checks that an existing topic may get these settings. @throws {ClusterError} INVALID_CONFIG */
export function checkKeyIndexOptIn({ name, config, partitions, growingTo }: TopicImage, set: Texts): void {
  if (config["key.index"] || new Map(set).get("key.index") !== "true") return;
  if (partitions.size === 1 && growingTo === undefined) return;
  const problem = "key.index needs a new topic, or one with one partition, since a key's records may be in several";
  throw invalid(name, `${problem}; create a topic with key.index, and copy the records with \`varve replay\``);
}

function invalid(topicName: string, problem: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", `${topicName}: ${problem}`);
}
