// The server settings that give topic settings their defaults, under Kafka's broker names.

import { internalTopicNames, offsetsTopicName } from "../internal-topics.ts";
import type { Table } from "./property.ts";
import { type TopicConfigKey, topicConfigTable } from "./topic-config.ts";

/** Maps each server setting to the topic setting whose default it is. */
export const topicKeyOfDefault = {
  "log.retention.ms": "retention.ms",
  "log.retention.bytes": "retention.bytes",
  "log.retention.strict": "retention.strict",
  "log.cleanup.policy": "cleanup.policy",
  "log.durability": "durability",
  "min.insync.replicas": "min.insync.replicas",
  "unclean.leader.election.enable": "unclean.leader.election.enable",
  "message.max.bytes": "max.message.bytes",
  "log.message.timestamp.type": "message.timestamp.type",
  "log.message.timestamp.after.max.ms": "message.timestamp.after.max.ms",
  "log.message.timestamp.before.max.ms": "message.timestamp.before.max.ms",
  "log.segment.bytes": "segment.bytes",
  "log.roll.ms": "segment.ms",
  "log.roll.jitter.ms": "segment.jitter.ms",
  "log.index.interval.bytes": "index.interval.bytes",
  "log.index.size.max.bytes": "segment.index.bytes",
  "log.cleaner.delete.retention.ms": "delete.retention.ms",
  "log.cleaner.min.compaction.lag.ms": "min.compaction.lag.ms",
  "log.cleaner.max.compaction.lag.ms": "max.compaction.lag.ms",
  "log.cleaner.min.cleanable.ratio": "min.cleanable.dirty.ratio",
  "log.flush.interval.ms": "flush.ms",
  "log.flush.interval.messages": "flush.messages",
  "compression.type": "compression.type",
} as const;
topicKeyOfDefault satisfies Record<string, TopicConfigKey>;

export type TopicDefaultKey = keyof typeof topicKeyOfDefault;

export const topicDefaultKeys = Object.keys(topicKeyOfDefault) as readonly TopicDefaultKey[];

/** Maps each topic setting to the server setting that gives its default. */
export const defaultKeyOfTopicKey: ReadonlyMap<string, TopicDefaultKey> = new Map(
  topicDefaultKeys.map((key) => [topicKeyOfDefault[key], key]),
);

type TopicDefaultsTable = {
  readonly [K in TopicDefaultKey]: (typeof topicConfigTable)[(typeof topicKeyOfDefault)[K]];
};

/**
 * Defines the server settings that are topic defaults. Each has the type, range and built-in default of its topic
 * setting.
 */
export const topicDefaultsTable = Object.fromEntries(
  topicDefaultKeys.map((key) => {
    const topicKey = topicKeyOfDefault[key];
    return [key, { ...topicConfigTable[topicKey], about: `Default of the topic setting ${topicKey}.` }];
  }),
) as unknown as TopicDefaultsTable;

export function isTopicDefaultKey(key: string): key is TopicDefaultKey {
  return Object.hasOwn(topicKeyOfDefault, key);
}

export interface Heir {
  readonly name: string;
  readonly configTexts: { get(key: TopicConfigKey): string | undefined };
}

const topicConfigKeys = Object.keys(topicConfigTable) as readonly TopicConfigKey[];
const offsetsKeys = topicConfigKeys.filter((key) => key !== "min.insync.replicas");
const deletingKeys: readonly TopicConfigKey[] = ["retention.bytes", "cleanup.policy"];

/** Returns the settings for which this topic ignores the cluster's topic defaults, and keeps the built-in ones. */
export function exemptTopicKeys({ name, configTexts }: Heir): readonly TopicConfigKey[] {
  // Coordinators depend on their topics' config. As in Kafka, only offsets follow the default min ISR.
  if (internalTopicNames.includes(name)) return name === offsetsTopicName ? offsetsKeys : topicConfigKeys;
  // Its owner asked to keep records for good, as clients do for every dead-letter topic.
  if (configTexts.get("retention.ms") === "-1") return deletingKeys;
  // A default of `compact` must not reach a tiered topic.
  return configTexts.get("remote.storage.enable") === "true" ? ["cleanup.policy"] : [];
}

/**
 * Kafka's server settings that give the default retention and segment age in minutes or hours. They are read only
 * at startup.
 */
export const coarseDurationsTable = {
  "log.retention.minutes": {
    type: "count",
    default: 10_080,
    min: -1,
    max: 2_147_483_647,
    restart: true,
    about: "Sets log.retention.ms, unless that is given.",
  },
  "log.retention.hours": {
    type: "count",
    default: 168,
    min: -1,
    max: 2_147_483_647,
    restart: true,
    about: "Sets log.retention.ms, unless that or log.retention.minutes is given.",
  },
  "log.roll.hours": {
    type: "count",
    default: 168,
    min: 1,
    max: 2_147_483_647,
    restart: true,
    about: "Sets log.roll.ms, unless that is given.",
  },
} as const;
coarseDurationsTable satisfies Table;

interface CoarseDuration {
  readonly key: keyof typeof coarseDurationsTable;
  readonly msKey: "log.retention.ms" | "log.roll.ms";
  readonly unitMs: number;
}

/** The settings in minutes or hours, each with the millisecond setting that it stands for, in order of precedence. */
export const coarseDurations: readonly CoarseDuration[] = [
  { key: "log.retention.minutes", msKey: "log.retention.ms", unitMs: 60_000 },
  { key: "log.retention.hours", msKey: "log.retention.ms", unitMs: 3_600_000 },
  { key: "log.roll.hours", msKey: "log.roll.ms", unitMs: 3_600_000 },
];

/** Converts settings in minutes or hours to their millisecond settings, unless those are given too. -1 stays -1. */
export function durationsInMs(
  given: Readonly<Partial<Record<CoarseDuration["key" | "msKey"], number>>>,
): Partial<Record<CoarseDuration["msKey"], number>> {
  const durations: Partial<Record<CoarseDuration["msKey"], number>> = {};
  for (const { key, msKey, unitMs } of coarseDurations) {
    const count = given[key];
    if (count !== undefined && given[msKey] === undefined) durations[msKey] ??= Math.max(-1, count * unitMs);
  }
  return durations;
}
