// The settings of a consumer group, which the metadata holds. Keys have Kafka's names.

import { InvariantError } from "../invariant.ts";
import { defaults, parseValue, type Table, type Values } from "./property.ts";

export const groupConfigTable = {
  "consumer.session.timeout.ms": {
    type: "ms",
    default: 45_000,
    min: 1_000,
    max: 1_800_000,
    restart: false,
    about: "A Kafka client with group.protocol=consumer is removed after this long without a heartbeat.",
  },
  "consumer.heartbeat.interval.ms": {
    type: "ms",
    default: 1_000,
    min: 100,
    max: 600_000,
    restart: false,
    about:
      "How often a Kafka client with group.protocol=consumer sends a heartbeat. Must be below the session timeout.",
  },
} as const;
groupConfigTable satisfies Table;

export type GroupConfig = Values<typeof groupConfigTable>;

/**
 * Parses a consumer group's stored settings.
 * @param texts values that the controller has accepted. Other keys have their defaults.
 */
export function groupConfigOf(texts: Iterable<readonly [string, string | undefined]>): GroupConfig {
  const config: Record<string, unknown> = { ...defaults(groupConfigTable) };
  for (const [key, text] of texts) {
    if (text === undefined) continue;
    const parsed = parseValue(key, groupConfigTable[key as keyof GroupConfig], text);
    if ("problem" in parsed) throw new InvariantError(`stored group setting: ${parsed.problem}`);
    config[key] = parsed.value;
  }
  return config as GroupConfig;
}

/** Returns an error message if a group's heartbeat interval is not below its session timeout. */
export function groupConfigProblem(config: GroupConfig): string | undefined {
  const { "consumer.heartbeat.interval.ms": intervalMs, "consumer.session.timeout.ms": timeoutMs } = config;
  if (intervalMs < timeoutMs) return undefined;
  return `consumer.heartbeat.interval.ms (${intervalMs}) must be below consumer.session.timeout.ms (${timeoutMs})`;
}
