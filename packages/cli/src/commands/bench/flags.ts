// Flags of `varve bench`.

import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import type { FlagTable } from "../../definition/flags.ts";

export const workloadFlags = {
  size: {
    kind: "bytes",
    short: "s",
    value: "size",
    min: 8,
    max: 4_194_304,
    default: 1_024,
    about: "Size of each record's value",
  },
  keys: { kind: "count", value: "n", min: 1, max: 1e9, about: "Give each record one of this many keys, at random" },
  partitions: {
    kind: "count",
    short: "p",
    value: "n",
    min: 1,
    max: 10_000,
    default: 6,
    about: "Partitions of the temporary topic",
  },
  "replication-factor": { kind: "count", short: "r", value: "n", min: 1, max: 32_767, about: "Replicas per partition" },
  config: {
    kind: "text",
    short: "c",
    value: "key=value",
    many: true,
    about: "A topic setting, as in -c durability=replicated; may be repeated",
  },
  clients: {
    kind: "count",
    value: "n",
    min: 1,
    max: 64,
    default: 1,
    about: "Clients in this process, each with its own connections",
  },
  duration: {
    kind: "ms",
    short: "d",
    value: "duration",
    min: 100,
    max: 86_400_000,
    default: 10_000,
    about: "How long to measure",
  },
  warmup: {
    kind: "ms",
    value: "duration",
    min: 0,
    max: 3_600_000,
    default: 3_000,
    about: "How long to run before measuring",
  },
  compression: {
    kind: "choice",
    choices: ["none", "gzip", "snappy", "lz4", "zstd"],
    default: "none",
    about: "Compression codec",
  },
  "batch-bytes": {
    kind: "bytes",
    value: "size",
    min: 1_024,
    max: 4_194_304,
    default: 131_072,
    about: "Target batch size",
  },
  disk: {
    kind: "bytes",
    value: "size",
    min: 1_048_576,
    max: 1_099_511_627_776,
    default: 2_147_483_648,
    about: "Disk space that one replica of the topic may use",
  },
  quiet: { kind: "switch", short: "q", about: "Show no progress" },
} as const;
workloadFlags satisfies FlagTable;

export const sendFlags = {
  rate: {
    kind: "count",
    value: "n",
    min: 1,
    max: 100_000_000,
    about:
      "Send this many records per second over all clients, and exit with 7 if that is missed. Without it or --p99, produce sends at full speed and e2e at 1000",
  },
  p99: {
    kind: "ms",
    value: "duration",
    min: 1,
    max: 60_000,
    about: "Search for the highest rate that holds this p99 latency; with --rate, exit with 7 if that rate does not",
  },
  acks: {
    kind: "choice",
    choices: ["all", "leader", "none"],
    default: "all",
    about: "Which replicas must acknowledge a record",
  },
  linger: {
    kind: "ms",
    value: "duration",
    min: 0,
    max: 60_000,
    default: 0,
    about: "How long a batch waits for more records",
  },
} as const;
sendFlags satisfies FlagTable;

export const groupFlags = {
  group: { kind: "switch", about: "Read as a temporary consumer group, with one member per client" },
} as const;
groupFlags satisfies FlagTable;

export type ReadFlags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof workloadFlags;
export type WriteFlags = ReadFlags & typeof sendFlags;
export type EndToEndFlags = WriteFlags & typeof groupFlags;
