// The flags of the commands that have some of their own, and those that several share. `varve server` has one for each setting besides.

import type { FlagTable } from "./flags.ts";

/** Every command has these. */
export const formatFlags = {
  format: { kind: "choice", choices: ["text", "json"], default: "text", about: "How the output is written" },
} as const;
formatFlags satisfies FlagTable;

/** Every command that talks to a cluster has these, and a `timeout` of its own. */
export const bootstrapFlags = {
  bootstrap: {
    kind: "text",
    short: "b",
    value: "host:port,…",
    isList: true,
    default: "127.0.0.1:7070",
    about: "Brokers to connect to; one is enough",
  },
} as const;
bootstrapFlags satisfies FlagTable;

/** Of the commands that ask a cluster one thing. */
export const timeoutFlags = {
  timeout: { kind: "ms", value: "duration", min: 1, max: 86_400_000, default: 10_000, about: "Give up after so long without an answer" },
} as const;
timeoutFlags satisfies FlagTable;

export const serverFlags = {
  config: {
    kind: "text",
    short: "c",
    value: "file",
    isPath: true,
    about: "Settings as YAML or JSON, under the names that the settings below have",
  },
  pretty: { kind: "switch", about: "Log lines for a person, also where standard error is no terminal" },
} as const;
serverFlags satisfies FlagTable;

/** Of the commands for a cluster on this machine. */
export const dataDirFlags = {
  "data-dir": { kind: "text", value: "folder", isPath: true, default: ".data", about: "Where the cluster keeps its data" },
} as const;
dataDirFlags satisfies FlagTable;

export const upFlags = {
  nodes: {
    kind: "count",
    short: "n",
    value: "n",
    min: 1,
    max: 32,
    about: "How many brokers; what is there already when not given, else 3",
  },
  "roles-apart": { kind: "switch", about: "Controllers are processes of their own" },
  port: { kind: "count", value: "n", min: 0, max: 65_535, default: 7070, about: "The first port that is tried; 0 takes any" },
  detach: { kind: "switch", about: "Leave it running in the background, until varve down" },
} as const;
upFlags satisfies FlagTable;

export const resetFlags = {
  yes: { kind: "switch", short: "y", about: "Delete without asking" },
} as const;
resetFlags satisfies FlagTable;

export const healthFlags = {
  wait: { kind: "switch", about: "Wait until it is well, for --timeout at most" },
} as const;
healthFlags satisfies FlagTable;

export const drainFlags = {
  undo: { kind: "switch", about: "Let it lead again" },
} as const;
drainFlags satisfies FlagTable;

export const partitionListFlags = {
  unhealthy: { kind: "switch", short: "u", about: "Only those that nobody leads, or that have replicas which are not in sync" },
} as const;
partitionListFlags satisfies FlagTable;

export const partitionMoveFlags = {
  to: { kind: "text", value: "node,…", about: "Where its replicas go; who should lead comes first" },
  from: {
    kind: "count",
    value: "node",
    min: 0,
    max: 2_147_483_647,
    about: "Instead of one partition: all replicas of this node, each to another node; --to says which may take them",
  },
  cancel: { kind: "switch", about: "Take back a move that is under way" },
  wait: { kind: "switch", about: "Wait until it is through, for --timeout at most" },
} as const;
partitionMoveFlags satisfies FlagTable;

export const partitionElectFlags = {
  unclean: { kind: "switch", about: "Where nobody leads: take a replica that may lack acknowledged records" },
  yes: { kind: "switch", short: "y", about: "With --unclean: accept the loss; without it the plan is printed" },
} as const;
partitionElectFlags satisfies FlagTable;

export const topicCreateFlags = {
  partitions: { kind: "count", short: "p", value: "n", min: 1, max: 10_000, about: "How many; the broker's num.partitions when not given" },
  "replication-factor": { kind: "count", short: "r", value: "n", min: 1, max: 32_767, about: "How many replicas each partition has" },
  config: { kind: "text", short: "c", value: "key=value", many: true, about: "A topic setting, as in -c retention.ms=7d; may be repeated" },
  "if-not-exists": { kind: "switch", about: "A topic of that name is no failure" },
  "dry-run": { kind: "switch", about: "Check without making it" },
} as const;
topicCreateFlags satisfies FlagTable;

export const topicAlterFlags = {
  set: { kind: "text", short: "s", value: "key=value", many: true, about: "A topic setting, as in --set retention.ms=1d; may be repeated" },
  unset: { kind: "text", short: "u", value: "key", many: true, about: "A topic setting that goes back to its default; may be repeated" },
  "dry-run": { kind: "switch", about: "Check without changing anything" },
} as const;
topicAlterFlags satisfies FlagTable;

export const topicRemoveFlags = {
  yes: { kind: "switch", short: "y", about: "Delete; without it the plan is printed" },
  "dry-run": { kind: "switch", about: "Print the plan, also with --yes" },
} as const;
topicRemoveFlags satisfies FlagTable;

export const produceFlags = {
  input: {
    kind: "choice",
    short: "i",
    choices: ["text", "exact", "json", "json-value", "csv"],
    default: "text",
    about: "Lines, lines with every byte kept, JSON values or envelopes as consume writes them, JSON values only, or CSV rows",
  },
  encoding: { kind: "text", value: "name", about: "Convert input without a byte order mark from this encoding, such as windows-1252" },
  "skip-lines": {
    kind: "count",
    value: "n",
    min: 0,
    max: 9_007_199_254_740_991,
    default: 0,
    about: "Ignore the first lines, such as a title",
  },
  "key-column": { kind: "text", value: "name", about: "The CSV column or top-level JSON field that holds the key" },
  "value-column": { kind: "text", value: "name", about: "The CSV column that holds the value; by default, the row as a JSON object" },
  columns: { kind: "text", value: "name,…", about: "The column names of CSV that has no header" },
  delimiter: { kind: "text", value: "text", about: "The CSV delimiter; comma, semicolon, tab and pipe are detected" },
  key: { kind: "text", short: "k", value: "key", about: "The key of every record" },
  "key-separator": {
    kind: "text",
    short: "K",
    value: "text",
    about: "What stands before it in a line is the key; a line without it has none. \\t is a tab",
  },
  header: { kind: "text", short: "H", value: "name=value", many: true, about: "A header of every record; may be repeated" },
  partition: { kind: "count", short: "p", value: "n", min: 0, max: 2_147_483_647, about: "Where every record goes; by key when not given" },
  repartition: { kind: "switch", about: "Ignore the partitions in JSON envelopes and place records by key" },
  resume: { kind: "text", value: "token", about: "Skip what a failed or interrupted run has stored; that run prints the token" },
  acks: { kind: "choice", choices: ["all", "leader", "none"], default: "all", about: "When a record counts as stored" },
  compression: { kind: "choice", choices: ["none", "gzip", "snappy", "lz4", "zstd"], default: "none", about: "How batches are compressed" },
  linger: { kind: "ms", value: "duration", min: 0, max: 60_000, default: 5, about: "How long a batch waits for more records" },
  "batch-bytes": { kind: "bytes", value: "size", min: 1_024, max: 4_194_304, default: 131_072, about: "A batch is full at this size" },
  "line-bytes-max": {
    kind: "bytes",
    value: "size",
    min: 1,
    max: 134_217_728,
    default: 1_048_576,
    about: "The size limit of a line, JSON record or CSV row",
  },
  timeout: {
    kind: "ms",
    value: "duration",
    min: 1,
    max: 86_400_000,
    default: 120_000,
    about: "How long a record is tried, over lost connections and restarts of brokers",
  },
  quiet: { kind: "switch", short: "q", about: "No progress and no summary" },
} as const;
produceFlags satisfies FlagTable;

export const consumeFlags = {
  format: {
    kind: "choice",
    choices: ["text", "exact", "json"],
    default: "text",
    about: "Values as lines, values with nothing between them, or one JSON object a line",
  },
  from: {
    kind: "text",
    short: "o",
    value: "place",
    default: "start",
    about: "Where to begin: start, end, @offset, a time as in 2026-05-01T12:00:00 (UTC without a zone), or how long ago as in -2h",
  },
  until: {
    kind: "text",
    short: "u",
    value: "place",
    about: "Stop before this place, by default the current end. A time stands for the first record at or after it and is not a filter",
  },
  group: {
    kind: "text",
    short: "g",
    value: "id",
    about: "Join this consumer group and commit what was written; committed offsets override --from",
  },
  where: { kind: "text", short: "w", value: "expression", about: "Only records that match this CEL expression, as in 'value.total > 100'" },
  follow: { kind: "switch", short: "f", about: "Wait for new records instead of stopping at the end" },
  count: { kind: "count", short: "n", value: "n", min: 1, max: 9_007_199_254_740_991, about: "Stop after so many records" },
  partition: { kind: "text", short: "p", value: "n,…", many: true, about: "Only these partitions; may be repeated" },
  timeout: {
    kind: "ms",
    value: "duration",
    min: 1,
    max: 86_400_000,
    default: 30_000,
    about: "Without --follow: give up after so long without a record",
  },
  "key-separator": { kind: "text", short: "K", value: "text", about: "Write each key and this before its value; \\t is a tab" },
  "skip-damaged": { kind: "switch", about: "Step over records that cannot be read, and say which" },
  quiet: { kind: "switch", short: "q", about: "No progress and no summary" },
} as const;
consumeFlags satisfies FlagTable;

export const dumpFlags = {
  records: { kind: "switch", short: "r", about: "Show the records of each batch too" },
  from: { kind: "count", short: "o", value: "offset", min: 0, max: 9_007_199_254_740_991, about: "Begin with the batch that holds it" },
  count: { kind: "count", short: "n", value: "n", min: 1, max: 9_007_199_254_740_991, about: "Stop after so many batches" },
} as const;
dumpFlags satisfies FlagTable;
