// Flags of the `varve group` commands.

import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";

export type GroupFlags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags;

export const topicFlags = {
  topic: {
    kind: "text",
    short: "t",
    value: "name",
    many: true,
    about: "Only the offsets of this topic; may be repeated",
  },
} as const;

export const changeFlags = {
  yes: { kind: "switch", short: "y", about: "Make the change; without it the plan is printed" },
  "dry-run": { kind: "switch", about: "Print the plan, also with --yes" },
} as const;

export type ChangeFlags = GroupFlags & typeof topicFlags & typeof changeFlags;

export const lagFlags = {
  max: {
    kind: "count",
    value: "n",
    min: 0,
    max: 9_007_199_254_740_991,
    about: "Exit with 7 if the total lag is higher",
  },
  watch: { kind: "switch", short: "w", about: "Print the lag every two seconds until Ctrl-C" },
} as const;

export const skipFlags = {
  topic: { kind: "text", short: "t", value: "name", about: "The record's topic" },
  partition: { kind: "count", short: "p", value: "n", min: 0, max: 2_147_483_647, about: "The record's partition" },
  offset: { kind: "count", value: "n", min: 0, max: 9_007_199_254_740_991, about: "The record's offset" },
} as const;

export const rebuildFlags = {
  from: {
    kind: "text",
    value: "position",
    about: "Where the input is read from, as in -2h; by default its first record",
  },
} as const;

export const seekFlags = {
  to: {
    kind: "text",
    value: "position",
    about: "The new position: start, end, @offset, a time as in 2026-05-01T12:00:00Z or -2h, group:NAME, or file:PATH",
  },
  "handled-at": {
    kind: "text",
    value: "time",
    about: "Instead of --to: go back to where the group stood at this time, to repeat what it has handled since",
  },
  undo: { kind: "switch", about: "Instead of --to: restore the offsets that the last seek replaced" },
  "skip-unread": { kind: "switch", about: "Let --to with a time move the group past records that it has not read" },
  shift: {
    kind: "text",
    value: "n",
    about: "Instead of --to: move each committed offset by this much, as in -100 or +1",
  },
  partition: {
    kind: "text",
    short: "p",
    value: "n",
    many: true,
    about: "Only this partition of each topic; may be repeated",
  },
} as const;
