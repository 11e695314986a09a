// One setting as Kafka describes it.

import type { SettingLayer, SettingSource } from "@varve/api";
import { type Property, printValue } from "@varve/model";
import type { DescribeConfigs } from "../../../schemas/index.ts";
import type { Decoded } from "../../../wire/schema.ts";

export type ConfigEntry = Decoded<typeof DescribeConfigs.response>["results"][number]["configs"][number];

export const configSources = {
  topic: 1,
  broker: 2,
  cluster: 3,
  file: 4,
  default: 5,
  brokerLogger: 6,
  group: 8,
} as const;
configSources satisfies Record<SettingSource, number>;

const configTypes = { boolean: 1, text: 2, choice: 2, int: 3, long: 5, ratio: 6, list: 7 } as const;

/**
 * Describes a setting at its default value.
 * @param synonym the name under which the default is listed; undefined lists none.
 */
export function defaultEntry(name: string, property: Property, synonym: string | undefined): ConfigEntry {
  const value = kafkaText(property.default);
  return {
    name,
    value,
    readOnly: false,
    configSource: configSources.default,
    isSensitive: false,
    synonyms: synonym === undefined ? [] : [{ name: synonym, value, source: configSources.default }],
    configType: configTypeOf(property),
    documentation: property.about,
  };
}

/**
 * Describes a setting whose value is overridden.
 * @param name the setting that holds the override.
 */
export function overridden(
  entry: ConfigEntry,
  override: unknown,
  source: number,
  name: string = entry.name,
): ConfigEntry {
  const value = kafkaText(override);
  return { ...entry, value, configSource: source, synonyms: [{ name, value, source }, ...entry.synonyms] };
}

/**
 * Describes a setting for DescribeConfigs, with the overrides in `layers` applied to its default in `entry`.
 * @param layers by precedence, the highest first.
 */
export function layered(entry: ConfigEntry, layers: readonly SettingLayer[], name: string = entry.name): ConfigEntry {
  return layers
    .filter(({ source }) => source !== "default")
    .reduceRight((below, { value, source }) => overridden(below, value, configSources[source], name), entry);
}

/**
 * Formats a setting's value as Kafka does. Kafka writes "unlimited" as Long.MAX_VALUE, and tools compare what they
 * read with what they set.
 */
function kafkaText(value: unknown): string {
  const text = printValue(value);
  return text === String(Number.MAX_SAFE_INTEGER) ? "9223372036854775807" : text;
}

function configTypeOf(property: Property): number {
  switch (property.type) {
    case "ms":
      return configTypes.long;
    case "bytes":
    case "count":
      return property.max < 2 ** 31 ? configTypes.int : configTypes.long;
    default:
      return configTypes[property.type];
  }
}
