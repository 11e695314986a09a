// The `varve group` commands and their flags.

import { type Command, command } from "../definition/command.ts";
import { bootstrapFlags, formatFlags, timeoutFlags } from "../definition/flag-tables.ts";

export type GroupFlags = typeof formatFlags & typeof bootstrapFlags & typeof timeoutFlags;

export const topicFlags = {
  topic: { kind: "text", short: "t", value: "name", many: true, about: "Only the offsets of this topic; may be repeated" },
} as const;

export const changeFlags = {
  yes: { kind: "switch", short: "y", about: "Make the change; without it the plan is printed" },
  "dry-run": { kind: "switch", about: "Print the plan, also with --yes" },
} as const;

export type ChangeFlags = GroupFlags & typeof topicFlags & typeof changeFlags;

export const lagFlags = {
  max: { kind: "count", value: "n", min: 0, max: 9_007_199_254_740_991, about: "Exit with 7 if the total lag is higher" },
  watch: { kind: "switch", short: "w", about: "Print the lag every two seconds until Ctrl-C" },
} as const;

export const seekFlags = {
  to: {
    kind: "text",
    value: "position",
    about: "The new position: start, end, @offset, a time as in 2026-05-01T12:00:00Z or -2h, group:NAME, or file:PATH",
  },
  shift: { kind: "text", value: "n", about: "Instead of --to: move each committed offset by this much, as in -100 or +1" },
  partition: { kind: "text", short: "p", value: "n", many: true, about: "Only this partition of each topic; may be repeated" },
} as const;

const flags: GroupFlags = { ...formatFlags, ...bootstrapFlags, ...timeoutFlags };
const shared = Object.keys(flags);
const group = { usage: "<group>", about: "The group id" };

export const groupCommands: readonly Command[] = [
  command({
    path: "group list",
    alias: "ls",
    about: "List the consumer groups",
    flags,
    shared,
    example: "group ls",
    load: () => import("../commands/group-list.ts"),
  }),
  command({
    path: "group describe",
    alias: "desc",
    about: "Show a group's members and their partitions",
    arguments: [group],
    flags,
    shared,
    example: "group desc billing",
    load: () => import("../commands/group-describe.ts"),
  }),
  command({
    path: "group lag",
    about: "Show how far a group is behind in each partition",
    arguments: [group],
    flags: { ...flags, ...lagFlags },
    shared,
    example: "group lag billing --max 1000",
    load: () => import("../commands/group-lag.ts"),
  }),
  command({
    path: "group why",
    about: "Explain a group's recent rebalances, and what the current one waits for",
    arguments: [group],
    flags,
    shared,
    example: "group why billing",
    load: () => import("../commands/group-why.ts"),
  }),
  command({
    path: "group seek",
    about: "Move the committed offsets of a group that has no members",
    arguments: [group],
    flags: { ...flags, ...seekFlags, ...topicFlags, ...changeFlags },
    shared,
    example: "group seek billing --to -2h --topic orders --yes",
    load: () => import("../commands/group-seek.ts"),
  }),
  command({
    path: "group export",
    about: "Write a group's committed offsets to standard output",
    arguments: [group],
    flags: { ...flags, ...topicFlags },
    shared,
    example: "group export billing > billing.offsets",
    load: () => import("../commands/group-export.ts"),
  }),
  command({
    path: "group import",
    about: "Commit offsets from a file for a group that has no members",
    arguments: [
      group,
      { usage: "<file>", isPath: true, about: "Output of group export, or CSV of topic, partition and offset; - is standard input" },
    ],
    flags: { ...flags, ...topicFlags, ...changeFlags },
    shared,
    example: "group import billing billing.offsets --yes",
    load: () => import("../commands/group-import.ts"),
  }),
  command({
    path: "group remove",
    alias: "rm",
    about: "Delete groups that have no members, or only their offsets of some topics",
    arguments: [{ usage: "<group...>", about: "The group ids" }],
    flags: { ...flags, ...topicFlags, ...changeFlags },
    shared,
    example: "group rm billing --yes",
    load: () => import("../commands/group-remove.ts"),
  }),
];
