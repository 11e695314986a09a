// Describes the settings of a topic.

import type { InspectionApi, TopicView } from "@varve/api";
import { isManagedTopicKey, type TopicConfigKey, topicConfigTable } from "@varve/model";
import { type ConfigEntry, configSources, defaultEntry, layered, overridden } from "./entries.ts";
import { brokerSynonyms } from "./synonyms.ts";

/**
 * The topic settings that Kafka 4 has removed. They are listed only if set, so that tools do not copy them to such
 * a cluster.
 */
const removedFromKafka: ReadonlySet<string> = new Set([
  "message.format.version",
  "message.downconversion.enable",
  "message.timestamp.difference.max.ms",
]);

const defaultEntries = Object.entries(topicConfigTable).map(([key, property]) => ({
  ...defaultEntry(key, property, brokerSynonyms.get(key)),
  readOnly: isManagedTopicKey(key),
}));

function isListedOnlyIfSet(name: string): boolean {
  return removedFromKafka.has(name) || isManagedTopicKey(name) || name.startsWith("queue.start.");
}

export function topicEntries(
  api: Pick<InspectionApi, "inheritedValues">,
  topic: Pick<TopicView, "name" | "configTexts">,
  replicationFactor: number,
): readonly ConfigEntry[] {
  const overrides = new Map(topic.configTexts);
  const inherited = api.inheritedValues(topic);
  return defaultEntries
    .filter(({ name }) => overrides.has(name) || !isListedOnlyIfSet(name))
    .map((builtIn) => {
      const { name } = builtIn;
      const entry = layered(builtIn, inherited.get(name as TopicConfigKey) ?? [], brokerSynonyms.get(name));
      if (overrides.has(name)) return overridden(entry, overrides.get(name), configSources.topic);
      // Tools compare this with the size of the ISR, so a default is reported as it is applied.
      const isCapped = name === "min.insync.replicas" && Number(entry.value) > replicationFactor;
      return isCapped ? { ...entry, value: String(replicationFactor) } : entry;
    });
}

/**
 * A topic's replication factor, without the replicas that a reassignment is adding, which do not count towards the
 * min ISR.
 */
export function replicationFactorOf({ partitions }: TopicView): number {
  const first = partitions.get(0);
  return first === undefined ? 1 : first.replicas.length - (first.addingReplicas?.length ?? 0);
}
