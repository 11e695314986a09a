// Flag tables of the replay commands.

import type { connectionFlags, formatFlags, isolationFlags } from "../../definition/flag-tables.ts";

export const selectionFlags = {
  from: {
    kind: "text",
    value: "position",
    default: "start",
    about: "Start of the range: start, @offset, offsets as in 0:17,2:40, a time, -2h or group:NAME",
  },
  until: {
    kind: "text",
    value: "position",
    default: "end",
    about: "End of the range, exclusive, in the same forms as --from",
  },
  "handled-by": {
    kind: "text",
    value: "group",
    about: "Select the records that this group handled between the times --from and --until",
  },
  partition: { kind: "text", short: "p", value: "n,…", many: true, about: "Only these partitions" },
  key: { kind: "text", short: "k", value: "key", about: "Only the records with this key" },
  where: {
    kind: "text",
    value: "expression",
    about: "Only records that match this CEL filter, such as 'value.total > 100'",
  },
  "skip-expired": { kind: "switch", about: "Skip offsets that retention has deleted instead of failing" },
  timeout: {
    kind: "ms",
    value: "duration",
    min: 1,
    max: 600_000,
    default: 30_000,
    about: "Give up when the cluster is unavailable for this long",
  },
} as const;

export const diffFlags = {
  "target-from": {
    kind: "text",
    value: "position",
    about: "Start of the range in the target; --from if that is a time, else start",
  },
  "target-until": {
    kind: "text",
    value: "position",
    about: "End of the range in the target; --until if that is a time, else end",
  },
  "target-where": {
    kind: "text",
    value: "expression",
    about: "Filter for the target, or true for none; default --where",
  },
  timestamps: { kind: "switch", about: "Compare timestamps too" },
} as const;

export const stateFlags = {
  "state-dir": {
    kind: "text",
    value: "directory",
    isPath: true,
    about: "Keep checkpoints here instead of ~/.local/state/varve/replay",
  },
} as const;

export const checkpointFlags = {
  "to-topic": {
    kind: "text",
    value: "topic",
    about: "Target topic; a run creates it like the source if it is missing",
  },
  plan: {
    kind: "text",
    value: "file",
    isPath: true,
    about: "Take the exact range and the filter from this output of `replay plan --format json`",
  },
} as const;

export const groupFlags = {
  "to-group": {
    kind: "text",
    value: "group",
    about: "Have this running group or queue handle the records again, with the later records of their keys",
  },
} as const;

export const deliveryFlags = {
  "new-keys": { kind: "switch", about: "Give the records that --to-group selects new idempotency keys" },
  "to-file": { kind: "text", value: "file", isPath: true, about: "Write JSON lines to this file" },
  "to-stdout": { kind: "switch", about: "Write JSON lines to standard output" },
  "to-url": { kind: "text", value: "url", about: "POST each record to this HTTP endpoint" },
  "to-handler": {
    kind: "text",
    value: "module",
    isPath: true,
    about: "Call this module's default export with each record",
  },
  count: { kind: "switch", about: "Read the range, and show in the plan how many records match" },
  rate: { kind: "text", value: "records/s", about: "At most this many records per second, such as 500 or 5k/s" },
  speed: { kind: "text", value: "factor", default: "max", about: "Keep the original timing, scaled: 1x, 10x or 0.5x" },
  restart: { kind: "switch", about: "Ignore the checkpoint and replay the range again" },
  overwrite: { kind: "switch", about: "Let --to-file replace a file that is not empty" },
  compression: {
    kind: "choice",
    choices: ["none", "gzip", "snappy", "lz4", "zstd"],
    default: "none",
    about: "Codec for --to-topic",
  },
  "http-header": { kind: "text", value: "name: value", many: true, about: "A header for every request of --to-url" },
  "http-concurrency": {
    kind: "count",
    value: "n",
    min: 1,
    max: 256,
    about: "Requests at a time for --to-url, 8 by default; each key keeps its order",
  },
  "skip-rejected": {
    kind: "count",
    value: "n",
    min: 0,
    max: 10_000,
    about: "Set up to this many records aside that --to-url rejects, instead of stopping",
  },
  "http-attempts": {
    kind: "count",
    value: "n",
    min: 1,
    max: 1_000,
    about: "Attempts per record for --to-url; by default 5, or a minute of retries after a 429 or 503",
  },
  "http-timeout": {
    kind: "ms",
    value: "duration",
    min: 1,
    max: 300_000,
    default: 10_000,
    about: "Time limit of each attempt",
  },
} as const;

export const runFlags = {
  yes: { kind: "switch", short: "y", about: "Run the replay instead of only printing its plan" },
  quiet: { kind: "switch", short: "q", about: "Print no plan or progress" },
} as const;

export const reportFlags = {
  limit: {
    kind: "count",
    value: "n",
    min: 0,
    max: 100_000,
    default: 10,
    about: "Examples to list for each kind of difference",
  },
} as const;

export type ReadFlags = typeof formatFlags & typeof connectionFlags & typeof selectionFlags & typeof isolationFlags;
/** The flags that name a replay into a topic, and so its checkpoint. */
export type ReplayFlags = ReadFlags & typeof checkpointFlags & typeof stateFlags;
export type PlanFlags = ReplayFlags & typeof groupFlags & typeof deliveryFlags;
