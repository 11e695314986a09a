// Shared and per-command flags. See server-flags.ts for those derived from server settings.

import type { FlagTable } from "./flags.ts";

/** Every command has these. */
export const formatFlags = {
  format: { kind: "choice", choices: ["text", "json"], default: "text", about: "Output format" },
} as const;
formatFlags satisfies FlagTable;

/** Every command that talks to a cluster has these, and a `timeout` of its own. */
export const connectionFlags = {
  bootstrap: {
    kind: "text",
    short: "b",
    value: "host:port,…",
    isList: true,
    default: "127.0.0.1:7070",
    about: "Brokers to connect to; one is enough",
  },
  profile: {
    kind: "text",
    value: "name",
    isConnection: true,
    about: "A saved profile to use instead of the current one",
  },
  tls: { kind: "switch", isConnection: true, about: "Use TLS; implied by every --tls-* flag" },
  "tls-ca": {
    kind: "text",
    value: "file",
    isPath: true,
    isConnection: true,
    about: "PEM file of the CAs to trust instead of the public ones",
  },
  "tls-cert": {
    kind: "text",
    value: "file",
    isPath: true,
    isConnection: true,
    about: "PEM client certificate to log in with",
  },
  "tls-key": { kind: "text", value: "file", isPath: true, isConnection: true, about: "PEM private key of --tls-cert" },
  "tls-server-name": {
    kind: "text",
    value: "name",
    isConnection: true,
    about: "The name to expect in the brokers' certificates",
  },
  user: { kind: "text", value: "name", isConnection: true, about: "The user to log in as" },
  "password-file": {
    kind: "text",
    value: "file",
    isPath: true,
    isConnection: true,
    about: "The user's password; without it, VARVE_PASSWORD or a prompt",
  },
  mechanism: {
    kind: "choice",
    choices: ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"],
    isConnection: true,
    about: "How the password is checked; SCRAM-SHA-256 if omitted",
  },
  "token-file": {
    kind: "text",
    value: "file",
    isPath: true,
    isConnection: true,
    about: "A JWT, read again at each login; without it, VARVE_TOKEN",
  },
} as const;
connectionFlags satisfies FlagTable;

/** For admin commands. */
export const timeoutFlags = {
  timeout: {
    kind: "ms",
    value: "duration",
    min: 1,
    max: 86_400_000,
    default: 10_000,
    about: "How long to wait for a response",
  },
} as const;
timeoutFlags satisfies FlagTable;

export const serverFlags = {
  config: {
    kind: "text",
    short: "c",
    value: "file",
    isPath: true,
    about: "A YAML or JSON file of settings, with keys such as node.id",
  },
  pretty: {
    kind: "switch",
    about: "Write readable log lines instead of JSON, even if standard error is not a terminal",
  },
  "ready-url-file": {
    kind: "text",
    value: "file",
    isPath: true,
    about:
      "Write the URL of /readyz to this file once the node has started, for a health check that cannot see its settings",
  },
} as const;
serverFlags satisfies FlagTable;

/** For the local cluster commands. */
export const dataDirFlags = {
  "data-dir": {
    kind: "text",
    value: "directory",
    isPath: true,
    default: ".data",
    about: "The cluster's data directory",
  },
} as const;
dataDirFlags satisfies FlagTable;

export const upFlags = {
  nodes: {
    kind: "count",
    short: "n",
    value: "n",
    min: 1,
    max: 32,
    about: "Number of brokers; defaults to that of the existing cluster, or 3",
  },
  "roles-apart": { kind: "switch", about: "Run controllers as separate processes" },
  port: {
    kind: "count",
    value: "n",
    min: 0,
    max: 65_535,
    default: 7070,
    about: "First port to try, for clients, nodes and metrics; 0 picks random free ports",
  },
  "kafka-port": {
    kind: "text",
    value: "n|auto|off",
    default: "auto",
    about:
      "First port to try for Kafka clients; 0 picks random ones; auto is the last choice, or else 9092 (0 with --port 0)",
  },
  "gateway-port": {
    kind: "text",
    value: "n|auto|off",
    default: "auto",
    about: "First port to try for the HTTP API and the console; as --kafka-port, but from 8080",
  },
  secure: {
    kind: "switch",
    about: "Use TLS, logins and ACLs, with generated certificates and an admin; later starts stay secure",
  },
  detach: { kind: "switch", about: "Run in the background until varve down" },
} as const;
upFlags satisfies FlagTable;

export const resetFlags = {
  yes: { kind: "switch", short: "y", about: "Delete without asking" },
} as const;
resetFlags satisfies FlagTable;

export const healthFlags = {
  wait: { kind: "switch", about: "Wait up to --timeout for the cluster to become healthy" },
} as const;
healthFlags satisfies FlagTable;

export const drainFlags = {
  undo: { kind: "switch", about: "Make the broker eligible for leadership again" },
} as const;
drainFlags satisfies FlagTable;

export const partitionListFlags = {
  unhealthy: { kind: "switch", short: "u", about: "Only leaderless or under-replicated partitions" },
} as const;
partitionListFlags satisfies FlagTable;

export const partitionMoveFlags = {
  to: { kind: "text", value: "node,…", about: "The new replicas, preferred leader first" },
  from: {
    kind: "count",
    value: "node",
    min: 0,
    max: 2_147_483_647,
    about: "Move all replicas off this node; --to limits the destinations",
  },
  throttle: {
    kind: "bytes",
    value: "size",
    min: 0,
    max: 9_007_199_254_740_991,
    isRate: true,
    about: "Bytes per second that each broker may send, and receive, for these moves; 0 for no limit",
  },
  cancel: { kind: "switch", about: "Cancel a reassignment in progress" },
  wait: { kind: "switch", about: "Wait up to --timeout for the reassignment to finish" },
} as const;
partitionMoveFlags satisfies FlagTable;

export const partitionElectFlags = {
  unclean: { kind: "switch", about: "For leaderless partitions, elect a replica that may lack acknowledged records" },
  yes: { kind: "switch", short: "y", about: "With --unclean: accept data loss; without it the plan is printed" },
} as const;
partitionElectFlags satisfies FlagTable;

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
    about:
      "Lines, lines with every byte kept, JSON values or envelopes as consume writes them, JSON values only, or CSV rows",
  },
  encoding: {
    kind: "text",
    value: "name",
    about: "Convert input without a byte order mark from this encoding, such as windows-1252",
  },
  "skip-lines": {
    kind: "count",
    value: "n",
    min: 0,
    max: 9_007_199_254_740_991,
    default: 0,
    about: "Ignore the first lines, such as a title",
  },
  "key-column": { kind: "text", value: "name", about: "The CSV column or top-level JSON field that holds the key" },
  "value-column": {
    kind: "text",
    value: "name",
    about: "The CSV column that holds the value; by default, the row as a JSON object",
  },
  columns: { kind: "text", value: "name,…", about: "The column names of CSV that has no header" },
  delimiter: { kind: "text", value: "text", about: "The CSV delimiter; comma, semicolon, tab and pipe are detected" },
  "literal-quotes": { kind: "switch", about: "Read quotes in CSV as ordinary text, as tab-separated files often need" },
  key: { kind: "text", short: "k", value: "key", about: "The key of every record" },
  "key-separator": {
    kind: "text",
    short: "K",
    value: "text",
    about: "Split each line into key and value at this text; a line without it has no key. \\t is a tab",
  },
  header: {
    kind: "text",
    short: "H",
    value: "name=value",
    many: true,
    about: "A header of every record; may be repeated",
  },
  partition: {
    kind: "count",
    short: "p",
    value: "n",
    min: 0,
    max: 2_147_483_647,
    about: "Send every record to this partition instead of partitioning by key",
  },
  delay: {
    kind: "ms",
    value: "duration",
    min: 0,
    max: 3_153_600_000_000,
    about: "Queues deliver each record this much later, as in 10m; other consumers see it at once",
  },
  "job-id": {
    kind: "text",
    value: "id",
    about: "Queues skip the job if they know this id; the input must be one record",
  },
  priority: {
    kind: "count",
    value: "n",
    min: -255,
    max: 255,
    about: "Queues deliver higher ones first; the default is 0",
  },
  "expires-in": {
    kind: "ms",
    value: "duration",
    min: 1,
    max: 3_153_600_000_000,
    about: "No queue delivers a record once this long has passed",
  },
  "expires-at": {
    kind: "text",
    value: "time",
    about: "No queue delivers the records from then on, as in 2030-05-01T12:00Z",
  },
  "keep-result": { kind: "switch", about: "Keep each job's result, for `varve job desc`" },
  repartition: { kind: "switch", about: "Ignore the partitions in JSON envelopes and place records by key" },
  resume: {
    kind: "text",
    value: "token",
    about: "Skip what a failed or interrupted run has stored; that run prints the token",
  },
  acks: {
    kind: "choice",
    choices: ["all", "leader", "none"],
    default: "all",
    about: "Which replicas must acknowledge a record",
  },
  compression: {
    kind: "choice",
    choices: ["none", "gzip", "snappy", "lz4", "zstd"],
    default: "none",
    about: "Compression codec",
  },
  linger: {
    kind: "ms",
    value: "duration",
    min: 0,
    max: 60_000,
    default: 5,
    about: "How long a batch waits for more records",
  },
  "batch-bytes": {
    kind: "bytes",
    value: "size",
    min: 1_024,
    max: 4_194_304,
    default: 131_072,
    about: "Target batch size",
  },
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
    about: "Delivery timeout of a record, including retries",
  },
  quiet: { kind: "switch", short: "q", about: "Print no progress or summary" },
} as const;
produceFlags satisfies FlagTable;

export const isolationFlags = {
  isolation: {
    kind: "choice",
    choices: ["read-committed", "read-uncommitted"],
    default: "read-committed",
    about: "Skip aborted records and end before the oldest open transaction, or read every record",
  },
} as const;
isolationFlags satisfies FlagTable;

export const consumeFlags = {
  format: {
    kind: "choice",
    choices: ["text", "exact", "json"],
    default: "text",
    about: "Values as lines, values with nothing between them, or one JSON object per line",
  },
  from: {
    kind: "text",
    short: "o",
    value: "position",
    default: "start",
    about:
      "Where to begin: start, end, @offset, a time as in 2026-05-01T12:00:00 (UTC without a zone), or how long ago as in -2h",
  },
  until: {
    kind: "text",
    short: "u",
    value: "position",
    about:
      "Stop before this position, by default the current end. A time stands for the first record at or after it and is not a filter",
  },
  group: {
    kind: "text",
    short: "g",
    value: "id",
    about: "Join this consumer group and commit what was written; committed offsets override --from",
  },
  where: {
    kind: "text",
    short: "w",
    value: "expression",
    about: "Only records that match this CEL expression, as in 'value.total > 100'",
  },
  rack: { kind: "text", value: "name", about: "Read from an in-sync replica with this broker.rack, if there is one" },
  follow: { kind: "switch", short: "f", about: "Wait for new records instead of stopping at the end" },
  count: {
    kind: "count",
    short: "n",
    value: "n",
    min: 1,
    max: 9_007_199_254_740_991,
    about: "Stop after this many records",
  },
  partition: { kind: "text", short: "p", value: "n,…", many: true, about: "Only these partitions; may be repeated" },
  timeout: {
    kind: "ms",
    value: "duration",
    min: 1,
    max: 86_400_000,
    default: 30_000,
    about: "Without --follow: give up after this long without a record",
  },
  "key-separator": {
    kind: "text",
    short: "K",
    value: "text",
    about: "Print each key and this separator before its value; \\t is a tab",
  },
  "skip-damaged": { kind: "switch", about: "Skip corrupt records and report them" },
  quiet: { kind: "switch", short: "q", about: "Print no progress or summary" },
} as const;
consumeFlags satisfies FlagTable;

export const dumpFlags = {
  records: { kind: "switch", short: "r", about: "Show the records of each batch too" },
  from: {
    kind: "count",
    short: "o",
    value: "offset",
    min: 0,
    max: 9_007_199_254_740_991,
    about: "Start at the batch that contains this offset",
  },
  count: {
    kind: "count",
    short: "n",
    value: "n",
    min: 1,
    max: 9_007_199_254_740_991,
    about: "Stop after this many batches",
  },
} as const;
dumpFlags satisfies FlagTable;
