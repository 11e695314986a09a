// The flags of `varve backup`.

import type { FlagTable } from "../../definition/flags.ts";

export const storeFlags = {
  store: {
    kind: "text",
    value: "key=value",
    many: true,
    about: "A remote.storage.* setting without that prefix, as in --store endpoint=http://minio:9000; may be repeated",
  },
} as const;
storeFlags satisfies FlagTable;

export const sourceFlags = {
  from: { kind: "text", value: "url", about: "Where the backups are: s3://bucket/prefix, or file:///directory" },
} as const;
sourceFlags satisfies FlagTable;

export const throttleFlags = {
  throttle: {
    kind: "bytes",
    value: "rate",
    min: 1_024,
    max: 1_099_511_627_776,
    isRate: true,
    about: "The most to copy per second, as in 50MB/s",
  },
} as const;
throttleFlags satisfies FlagTable;

export const createFlags = {
  to: {
    kind: "text",
    value: "url",
    about: "Where to keep it: s3://bucket/prefix, or file:///directory on this machine",
  },
  topics: {
    kind: "text",
    value: "pattern",
    about: "Take a partial backup, as in 'orders,logs-*,!logs-debug'; by default all topics",
  },
  every: {
    kind: "ms",
    value: "duration",
    min: 1_000,
    max: 2_000_000_000,
    about: "Keep running, and start a backup at this interval",
  },
  keep: {
    kind: "count",
    value: "n",
    min: 1,
    max: 100_000,
    about: "Afterwards, delete all but this many of the cluster's backups with the same --topics",
  },
  full: { kind: "switch", about: "Copy everything again, and reuse no object" },
  "trust-store": { kind: "switch", about: "Reuse objects without reading them back to find corrupt ones" },
} as const;
createFlags satisfies FlagTable;

export const restoreFlags = {
  topic: { kind: "text", value: "name", about: "Restore only this topic's records, into a cluster that is in use" },
  as: { kind: "text", value: "name", about: "With --topic, the name of the new topic" },
  "allow-gaps": { kind: "switch", about: "Leave out missing or corrupt objects instead of failing, and list the gaps" },
  "replication-factor": {
    kind: "count",
    short: "r",
    value: "n",
    min: 1,
    max: 32_767,
    about: "Replicas per partition; defaults to the backup's, or to the number of nodes if that is lower",
  },
  config: {
    kind: "text",
    short: "c",
    value: "key=value",
    many: true,
    about: "Overrides a setting of the topics, as in -c retention.ms=-1; may be repeated",
  },
} as const;
restoreFlags satisfies FlagTable;
