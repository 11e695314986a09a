// Describes the settings of a share group.

import type { QueueConfig } from "@varve/api";
import { queueConfigTable } from "@varve/model";
import { type ConfigEntry, configSources, defaultEntry, overridden } from "./entries.ts";

const defaultEntries = Object.entries(queueConfigTable).map(([key, property]) =>
  defaultEntry(key, property, undefined),
);

export function groupEntries(overrides: QueueConfig): readonly ConfigEntry[] {
  return defaultEntries.map((entry) =>
    overrides.has(entry.name) ? overridden(entry, overrides.get(entry.name), configSources.group) : entry,
  );
}
