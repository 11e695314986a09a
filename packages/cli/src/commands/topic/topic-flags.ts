// The flags of `varve topic`.

import type { FlagTable } from "../../definition/flags.ts";

export const topicCreateFlags = {
  partitions: {
    kind: "count",
    short: "p",
    value: "n",
    min: 1,
    max: 10_000,
    about: "Partition count; defaults to the broker's num.partitions",
  },
  "replication-factor": { kind: "count", short: "r", value: "n", min: 1, max: 32_767, about: "Replicas per partition" },
  config: {
    kind: "text",
    short: "c",
    value: "key=value",
    many: true,
    about: "A topic setting, as in -c retention.ms=7d; may be repeated",
  },
  "if-not-exists": { kind: "switch", about: "Succeed if the topic already exists" },
  "dry-run": { kind: "switch", about: "Validate without creating the topic" },
} as const;
topicCreateFlags satisfies FlagTable;

export const topicAlterFlags = {
  partitions: {
    kind: "count",
    short: "p",
    value: "n",
    min: 1,
    max: 10_000,
    about: "Add partitions up to this total; the SDK keeps each key in order",
  },
  force: {
    kind: "switch",
    about: "Add partitions even to a compacted topic, or to the input of a pipeline with state",
  },
  set: {
    kind: "text",
    short: "s",
    value: "key=value",
    many: true,
    about: "A topic setting, as in --set retention.ms=1d; may be repeated",
  },
  unset: {
    kind: "text",
    short: "u",
    value: "key",
    many: true,
    about: "A topic setting to reset to its default; may be repeated",
  },
  "dry-run": { kind: "switch", about: "Validate without changing anything" },
} as const;
topicAlterFlags satisfies FlagTable;

export const topicRestoreFlags = {
  as: { kind: "text", value: "name", about: "Name of the new topic; defaults to the archived one's" },
  "replication-factor": { kind: "count", short: "r", value: "n", min: 1, max: 32_767, about: "Replicas per partition" },
  config: {
    kind: "text",
    short: "c",
    value: "key=value",
    many: true,
    about: "Overrides an archived setting, as in -c retention.ms=-1; may be repeated",
  },
  "allow-gaps": { kind: "switch", about: "Leave out missing or corrupt segments instead of failing" },
  "dry-run": { kind: "switch", about: "Print the archived offsets and settings" },
} as const;
topicRestoreFlags satisfies FlagTable;

export const topicRemoveFlags = {
  yes: { kind: "switch", short: "y", about: "Delete; without it the plan is printed" },
  "dry-run": { kind: "switch", about: "Print the plan, also with --yes" },
} as const;
topicRemoveFlags satisfies FlagTable;
