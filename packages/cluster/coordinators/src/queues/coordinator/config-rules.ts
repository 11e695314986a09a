// The rules for a change of a queue's settings that depend on who makes it, and on the cluster's topics.

import type { QueueConfig, QueueConfigChange } from "@varve/api";
import { type MetadataImage, topicByName } from "@varve/metadata";
import {
  ClusterError,
  featureLevels,
  newQueueObject,
  newWorkGroup,
  pinnedQueueKeys,
  queueOptionNames,
  requireFeature,
  type TopicId,
} from "@varve/model";

const pinnedKey = "share.pinned";
const deadLetterKey = "errors.deadletterqueue.topic.name";

/**
 * Adds to a change the new list of the settings that an operator has set. A declared policy needs none, since no
 * worker changes it. A key that is both set and unset gets its value, but is not listed.
 * @throws {ClusterError} UNSUPPORTED_VERSION
 */
export function withPins(change: QueueConfigChange, config: QueueConfig, image: MetadataImage): QueueConfigChange {
  const { set, unset, pins } = change;
  if (set.has(pinnedKey)) requireFeature(pinnedKey, featureLevels.safeDefaults, image.featureLevel);
  if (image.featureLevel < featureLevels.safeDefaults || set.has(pinnedKey)) return change;
  const isDeclared = (set.get("share.policy") ?? config.get("share.policy")) === "declared";
  const kept = unset.includes(pinnedKey) ? [] : pinnedQueueKeys(config);
  const added = pins ? [...set.keys()].filter((key) => Object.hasOwn(queueOptionNames, key)) : [];
  const text = isDeclared
    ? ""
    : [...new Set([...kept, ...added])]
        .filter((key) => !unset.includes(key))
        .sort()
        .join();
  if (text === "") return { ...change, unset: [...unset, pinnedKey] };
  return { ...change, set: new Map([...set, [pinnedKey, text]]) };
}

/**
 * Makes an operator's unset restore the value with which the SDK has created the queue. The table's defaults are
 * Kafka's, which retry at once and drop a failed job.
 */
export function withInitialValues(change: QueueConfigChange, config: QueueConfig): QueueConfigChange {
  const isSdks = !config.get("share.owner") && config.has(deadLetterKey) && config.has("share.retry.backoff.ms");
  if (!change.pins || !isSdks) return change;
  const initial = {
    ...(config.has("share.policy") ? newQueueObject : newWorkGroup),
    [deadLetterKey]: `dlq.${change.groupId}`,
  };
  const restored = Object.entries(initial).filter(([key]) => change.unset.includes(key));
  return { ...change, set: new Map([...restored, ...change.set]) };
}

/**
 * Rejects a dead-letter topic that can only lose jobs.
 * @param read the topics in which the queue has state, and those that its workers name.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function checkDeadLetterTopic(
  { groupId, set }: QueueConfigChange,
  read: { readonly topicIds: readonly TopicId[]; readonly topicNames: readonly string[] },
  image: MetadataImage,
): void {
  const name = set.get(deadLetterKey)?.trim();
  const topic = name ? topicByName(image, name) : undefined;
  if (topic === undefined) return;
  const reject = (problem: string) => new ClusterError("INVALID_CONFIG", `${deadLetterKey}: ${problem}`);
  if (read.topicIds.includes(topic.topicId) || read.topicNames.includes(topic.name))
    throw reject(`queue ${groupId} reads ${topic.name}, so it cannot keep its failed jobs there`);
  if (topic.configTexts.get("cleanup.policy")?.includes("compact"))
    throw reject(`${topic.name} is compacted, so a dead letter would delete the earlier ones of its key`);
}
