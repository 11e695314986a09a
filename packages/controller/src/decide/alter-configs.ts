// Alters a topic's config incrementally: keys absent from the request are unchanged.

import type { ConfigChange } from "@varve/api";
import { type MetadataImage, type MetadataRecord, replayAll, type TopicImage } from "@varve/metadata";
import type { TopicConfigKey } from "@varve/model";
import { isManagedTopicKey, managedKeyProblem, throttledReplicasTable, topicConfigTable } from "@varve/model";
import type { Decision } from "./decision.ts";
import { findTopic, rejectMirrored } from "./find-topic.ts";
import { checkKeyIndexOptIn, keyIndexOverrides } from "./key-index-config.ts";
import { changedPartition, rulesFor } from "./partition-change.ts";
import { checkTieredConfig } from "./tiered-config.ts";
import { checkTopicConfig } from "./topic-config.ts";

/**
 * Sets and unsets keys of a topic's config.
 * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION; INVALID_CONFIG with all problems: unknown keys, bad values,
 * keys both set and unset.
 */
export function alterConfigs(image: MetadataImage, change: ConfigChange): Decision<void> {
  const topic = findTopic(image, { name: change.topicName });
  const { name, configTexts } = topic;
  // Throttles name this cluster's brokers.
  if (![...change.set.keys(), ...change.unset].every((key) => key in throttledReplicasTable)) rejectMirrored(topic);
  const problems: string[] = [];
  for (const key of change.unset) {
    if (change.set.has(key)) problems.push(`${JSON.stringify(key)} is both set and unset`);
    else if (isManagedTopicKey(key) && configTexts.has(key as TopicConfigKey)) problems.push(managedKeyProblem(key));
    else if (!Object.hasOwn(topicConfigTable, key))
      problems.push(`${JSON.stringify(key)} is not a topic configuration`);
  }
  const texts = checkTopicConfig(image, name, change.set, problems);
  checkKeyIndexOptIn(topic, texts);
  const kept = [...configTexts].filter(([key]) => !change.unset.includes(key));
  const added = keyIndexOverrides(name, [...kept, ...texts], topic.growingTo ?? topic.partitions.size);
  const unset = change.unset.filter((key) => !added.some(([other]) => other === key));
  const records = configChanges(image, topic, [...texts, ...added], unset);
  return { records: change.validateOnly ? [] : records, response: undefined };
}

/**
 * Returns the records that change a topic's config.
 * @param texts from `checkTopicConfig`.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function configChanges(
  image: MetadataImage,
  { topicId, name, configTexts }: TopicImage,
  texts: Iterable<readonly [key: string, value: string]>,
  unset: readonly string[],
): MetadataRecord[] {
  const records: MetadataRecord[] = [];
  for (const [key, value] of texts) {
    if (configTexts.get(key as TopicConfigKey) !== value) records.push({ kind: "topic-config", topicId, key, value });
  }
  for (const key of new Set(unset)) {
    if (configTexts.has(key as TopicConfigKey)) records.push({ kind: "topic-config", topicId, key, value: undefined });
  }
  if (records.length === 0) return records;
  const after = replayAll(image, records).topics.get(topicId)!;
  checkTieredConfig(image, name, configTexts, after.configTexts);
  // A lower min ISR can clear the ELR, and an unclean election may now be allowed. Update
  // partitions in the same entry: under the new config a leader can commit records that the ELR
  // lacks.
  const rules = rulesFor(image, after);
  for (const [partition, state] of after.partitions) {
    const next = changedPartition(state, {}, rules);
    if (next !== undefined) records.push({ kind: "partition-change", topicId, partition, ...next });
  }
  return records;
}
