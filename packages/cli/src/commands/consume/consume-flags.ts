// The flags of the commands that read records: `varve consume` and `varve log dump`.

import type { FlagTable } from "../../definition/flags.ts";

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
      "Where to begin: start, end, @offset, offsets as in 0:17,2:40, a time as in 2026-05-01T12:00:00 (UTC without a zone), or how long ago as in -2h",
  },
  until: {
    kind: "text",
    short: "u",
    value: "position",
    about:
      "Stop before this position, by default the current end. A time stands for the first record at or after it and is not a filter, but without --group two times select exactly the timestamps between them",
  },
  group: {
    kind: "text",
    short: "g",
    value: "id",
    about: "Join this consumer group and commit what was written; committed offsets override --from",
  },
  key: {
    kind: "text",
    short: "k",
    value: "key",
    about:
      "Only the records with this key. Without a key index, searches the partitions of its hash, or with --follow all",
  },
  where: {
    kind: "text",
    short: "w",
    value: "expression",
    about: "Only records that match this CEL expression, as in 'value.total > 100'",
  },
  decode: {
    kind: "switch",
    short: "d",
    about: "Print keys and values that have a registered schema as JSON, which is the default for text on a terminal",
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
