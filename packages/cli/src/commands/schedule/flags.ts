// Flags of the `varve schedule` commands.

import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";

export type ScheduleFlags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags;

export const timeFlags = {
  cron: { kind: "text", value: "expression", about: "Five fields, six with seconds first, or a name such as @daily" },
  "time-zone": { kind: "text", value: "zone", about: "The IANA zone of --cron, such as Europe/Berlin; by default UTC" },
  every: {
    kind: "ms",
    value: "duration",
    min: 100,
    max: 7_258_118_400_000,
    about: "Tick at this interval, counted from --start or else from the Unix epoch",
  },
  start: { kind: "text", value: "time", about: "No tick before this time, such as 2027-05-01T12:00:00Z" },
  end: { kind: "text", value: "time", about: "No tick after this time" },
} as const;

export const definitionFlags = {
  topic: { kind: "text", short: "t", value: "name", about: "The topic to write to; required" },
  key: { kind: "text", short: "k", value: "key", about: "The record's key" },
  value: { kind: "text", value: "text", default: "", about: "The record's value" },
  header: { kind: "text", short: "H", value: "name=value", many: true, about: "A header; may be repeated" },
  priority: { kind: "text", value: "n", about: "The job's priority in queues, from -255 to 255" },
  "expires-in": {
    kind: "ms",
    value: "duration",
    min: 1,
    max: 7_258_118_400_000,
    about: "No queue delivers the job from this long after its tick",
  },
  overlap: {
    kind: "choice",
    choices: ["allow", "skip", "keepLast"],
    default: "allow",
    about: "While an earlier tick's job is unfinished: run the next too, skip it, or keep the latest waiting",
  },
  limit: { kind: "count", value: "n", min: 1, max: 9_007_199_254_740_991, about: "Finish after this many ticks" },
  missed: {
    kind: "choice",
    choices: ["skip", "once", "all"],
    default: "once",
    about: "Which late ticks to write after an outage: none, the latest, or up to --catch-up-max",
  },
  grace: {
    kind: "ms",
    value: "duration",
    min: 1_000,
    max: 7_258_118_400_000,
    default: 60_000,
    about: "A tick is late after this long",
  },
  "catch-up-max": {
    kind: "count",
    value: "n",
    min: 1,
    max: 1_000,
    about: "With --missed all, how many of the latest to write; by default 100",
  },
} as const;

export const countFlags = {
  count: { kind: "count", short: "n", value: "n", min: 1, max: 100, default: 5, about: "How many ticks to show" },
} as const;
