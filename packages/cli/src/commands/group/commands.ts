// The `varve group` commands.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { changeFlags, type GroupFlags, lagFlags, rebuildFlags, seekFlags, skipFlags, topicFlags } from "./flags.ts";

const flags: GroupFlags = { ...formatFlags, ...connectionFlags, ...timeoutFlags };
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
    load: () => import("./group-list.ts"),
  }),
  command({
    path: "group describe",
    alias: "desc",
    about: "Show a group's members, their partitions and what they are stuck on",
    arguments: [group],
    flags,
    shared,
    example: "group desc billing",
    load: () => import("./group-describe.ts"),
  }),
  command({
    path: "group lag",
    about: "Show how far a group is behind in each partition",
    arguments: [group],
    flags: { ...flags, ...lagFlags },
    shared,
    example: "group lag billing --max 1000",
    load: () => import("./group-lag.ts"),
  }),
  command({
    path: "group why",
    about: "Explain a group's rebalances, and show its joins and seeks with their offsets",
    arguments: [group],
    flags,
    shared,
    example: "group why billing",
    load: () => import("./group-why.ts"),
  }),
  command({
    path: "group seek",
    about: "Move the committed offsets of a group that has no members",
    arguments: [group],
    flags: { ...flags, ...seekFlags, ...topicFlags, ...changeFlags },
    shared,
    example: "group seek billing --to -2h --topic orders --yes",
    load: () => import("./group-seek.ts"),
  }),
  command({
    path: "group rebuild",
    about: "Delete the state of a stopped pipeline, so that it computes it again",
    arguments: [{ usage: "<group>", about: "The pipeline's id" }],
    flags: { ...flags, ...rebuildFlags, ...changeFlags },
    shared,
    example: "group rebuild revenue --yes",
    load: () => import("./group-rebuild.ts"),
  }),
  command({
    path: "group skip",
    about: "Make a running sink skip the one record that it is stuck on",
    arguments: [group],
    flags: { ...flags, ...skipFlags },
    shared,
    example: "group skip totals --topic orders --partition 0 --offset 42",
    load: () => import("./group-skip.ts"),
  }),
  command({
    path: "group export",
    about: "Write a group's committed offsets to standard output",
    arguments: [group],
    flags: { ...flags, ...topicFlags },
    shared,
    example: "group export billing > billing.offsets",
    load: () => import("./group-export.ts"),
  }),
  command({
    path: "group import",
    about: "Commit offsets from a file for a group that has no members",
    arguments: [
      group,
      {
        usage: "<file>",
        isPath: true,
        about: "Output of group export, or CSV of topic, partition and offset; - is standard input",
      },
    ],
    flags: { ...flags, ...topicFlags, ...changeFlags },
    shared,
    example: "group import billing billing.offsets --yes",
    load: () => import("./group-import.ts"),
  }),
  command({
    path: "group remove",
    alias: "rm",
    about: "Delete groups that have no members, or only their offsets of some topics",
    arguments: [{ usage: "<group...>", about: "The group ids" }],
    flags: { ...flags, ...topicFlags, ...changeFlags },
    shared,
    example: "group rm billing --yes",
    load: () => import("./group-remove.ts"),
  }),
];
