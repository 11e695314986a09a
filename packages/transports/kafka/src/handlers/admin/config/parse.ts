// Validates the topic settings of a request.

import { ClusterError, type Property, parseTopicConfig, printValue, topicConfigTable } from "@varve/model";
import { configEntriesMax } from "../../../limits.ts";

export interface Setting {
  readonly name: string;
  readonly value: string | null;
}

export const topicProperties: ReadonlyMap<string, Property> = new Map(Object.entries(topicConfigTable));

/**
 * Rejects a request with too many settings for one resource.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function checkSettingCount({ length }: readonly Setting[]): void {
  if (length > configEntriesMax)
    throw new ClusterError("INVALID_REQUEST", `${length} settings for one resource, the limit is ${configEntriesMax}`);
}

/** Normalizes a setting's text. As in Kafka, values are trimmed and booleans ignore case. */
export function normalized(property: Property | undefined, value: string): string {
  return (property?.type === "boolean" ? value.toLowerCase() : value).trim();
}

/**
 * Validates settings, and returns the values in their stored form.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function parseSettings(settings: readonly Setting[]): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const { name, value } of settings) {
    if (value === null) throw new ClusterError("INVALID_CONFIG", `${name} must not be null`);
    texts.set(name, normalized(topicProperties.get(name), value));
  }
  const parsed = parseTopicConfig(texts);
  if ("problems" in parsed) throw new ClusterError("INVALID_CONFIG", parsed.problems[0]!);
  return new Map(Object.entries(parsed.values).map(([key, value]) => [key, printValue(value)]));
}
