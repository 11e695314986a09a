// Describes the settings of a topic.

import { topicConfigTable } from "@varve/model";
import { type ConfigEntry, configSources, defaultEntry, overridden } from "./entries.ts";
import { brokerSynonyms } from "./synonyms.ts";

/** Listed only if set, so that tools do not copy them to a Kafka 4 cluster. */
const removedFromKafka: ReadonlySet<string> = new Set([
  "message.format.version",
  "message.downconversion.enable",
  "message.timestamp.difference.max.ms",
]);

const defaultEntries = Object.entries(topicConfigTable).map(([key, property]) =>
  defaultEntry(key, property, brokerSynonyms.get(key)),
);

export function topicEntries(overrides: ReadonlyMap<string, string>): readonly ConfigEntry[] {
  return defaultEntries
    .filter(({ name }) => overrides.has(name) || !removedFromKafka.has(name))
    .map((entry) =>
      overrides.has(entry.name) ? overridden(entry, overrides.get(entry.name), configSources.topic) : entry,
    );
}
