// The rules for topics with `key.index` (docs/decisions/0076-key-index.md).

import type { TopicImage } from "@varve/metadata";
import { ClusterError, internalTopicNames } from "@varve/model";

type Texts = Iterable<readonly [key: string, value: string]>;

/**
 * Completes the overrides that a topic would have. A history must not lose its start to a default, so a topic with a
 * key index that names no retention keeps its records. A queue's topic does not, since retention waits for its jobs.
 * @returns the overrides to add.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function keyIndexOverrides(
  topicName: string,
  overrides: Texts,
  partitionCount: number,
): (readonly [key: string, value: string])[] {
  const texts = new Map(overrides);
  const hasSteps = texts.get("job.steps") === "true";
  if (texts.get("key.index") !== "true" && !hasSteps) return [];
  if (internalTopicNames.includes(topicName)) throw invalid(topicName, "an internal topic cannot have key.index");
  if (texts.get("remote.storage.enable") === "true")
    throw invalid(topicName, "key.index excludes remote.storage.enable, since each replica indexes its own disk");
  if (!hasSteps) return texts.has("retention.ms") ? [] : [["retention.ms", "-1"]];
  if (partitionCount > 1) throw invalid(topicName, "a queue with steps needs a topic with one partition");
  const needed = [
    ["key.index", "true"],
    ["cleanup.policy", "delete"],
  ] as const;
  for (const [key, value] of needed)
    if ((texts.get(key) ?? value) !== value)
      throw invalid(topicName, `a queue with steps (job.steps) needs ${key}=${value}, or its jobs would lose them`);
  return needed.filter(([key]) => !texts.has(key));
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
