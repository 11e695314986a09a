// Kafka topic settings that Varve validates, stores and reports, but does not act on. Tools such as
// MirrorMaker 2 send them, and ignoring them changes no record.

import type { Table } from "./property.ts";

export const inertTopicConfigTable = {
  "compression.gzip.level": {
    type: "count",
    default: -1,
    min: -1,
    max: 9,
    restart: false,
    about: "No effect: batches keep the producer's compression.",
  },
  "compression.lz4.level": {
    type: "count",
    default: 9,
    min: 1,
    max: 17,
    restart: false,
    about: "No effect: batches keep the producer's compression.",
  },
  "compression.zstd.level": {
    type: "count",
    default: 3,
    min: -131_072,
    max: 22,
    restart: false,
    about: "No effect: batches keep the producer's compression.",
  },
  "file.delete.delay.ms": {
    type: "ms",
    default: 60_000,
    min: 0,
    max: 9_007_199_254_740_991,
    restart: false,
    about: "No effect: segment files are deleted without a delay.",
  },
  preallocate: {
    type: "boolean",
    default: false,
    restart: false,
    about: "No effect: segment files grow as they are written.",
  },
  "remote.log.copy.disable": {
    type: "boolean",
    default: false,
    restart: false,
    about: "No effect, and must be false in a tiered topic.",
  },
  "remote.log.delete.on.disable": {
    type: "boolean",
    default: false,
    restart: false,
    about: "No effect: tiered storage cannot be turned off.",
  },
  "message.format.version": {
    type: "text",
    default: "3.0-IV1",
    restart: false,
    about: "No effect: batches always have format 2. Removed in Kafka 4.",
  },
  "message.downconversion.enable": {
    type: "boolean",
    default: true,
    restart: false,
    about: "No effect: batches are never converted. Removed in Kafka 4.",
  },
  "message.timestamp.difference.max.ms": {
    type: "ms",
    default: 9_007_199_254_740_991,
    min: 0,
    max: 9_007_199_254_740_991,
    restart: false,
    about:
      "Must be unlimited: use message.timestamp.before.max.ms and message.timestamp.after.max.ms. Removed in Kafka 4.",
  },
} as const;
inertTopicConfigTable satisfies Table;

/**
 * Returns an error message if a Kafka topic setting that Varve does not act on has a value that is unsafe to
 * ignore.
 */
export function inertValueProblem(key: string, value: unknown): string | undefined {
  if (key === "message.timestamp.difference.max.ms" && value !== Number.MAX_SAFE_INTEGER) {
    return `${key} is not supported; use message.timestamp.before.max.ms and message.timestamp.after.max.ms`;
  }
  return undefined;
}
