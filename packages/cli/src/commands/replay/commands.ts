// The `varve replay` branch of the command tree.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags, isolationFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import {
  checkpointFlags,
  deliveryFlags,
  diffFlags,
  groupFlags,
  reportFlags,
  runFlags,
  selectionFlags,
  stateFlags,
} from "./flags.ts";

const common = { ...formatFlags, ...connectionFlags, ...selectionFlags, ...isolationFlags };
const shared = ["format", "bootstrap", "timeout", "state-dir"];
const source = { usage: "<source>", about: "The topic to read" };

export const replayCommands: readonly Command[] = [
  command({
    path: "replay plan",
    about: "Show what a replay would do, or its progress",
    arguments: [source],
    flags: { ...common, ...checkpointFlags, ...stateFlags, ...groupFlags, ...deliveryFlags },
    shared,
    example: "replay plan orders --from -2h --to-topic orders.retry",
    load: () => import("./replay-plan.ts"),
  }),
  command({
    path: "replay run",
    about: "Replay a range of a topic; the same command resumes it after an interruption",
    arguments: [source],
    flags: { ...common, ...checkpointFlags, ...stateFlags, ...groupFlags, ...deliveryFlags, ...runFlags },
    shared,
    example: "replay run orders --from -2h --to-topic orders.retry --yes",
    load: () => import("./replay-run.ts"),
  }),
  command({
    path: "replay cancel",
    about: "Stop a group's repair; the keys that it has begun are still completed",
    arguments: [source],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...groupFlags },
    shared: ["format", "bootstrap", "timeout"],
    example: "replay cancel orders --to-group billing",
    load: () => import("./replay-cancel.ts"),
  }),
  command({
    path: "replay list",
    alias: "ls",
    about: "List the replays that have a checkpoint, with their filter, range and counts",
    flags: { ...formatFlags, ...stateFlags },
    shared: ["format", "state-dir"],
    example: "replay ls",
    load: () => import("./replay-list.ts"),
  }),
  command({
    path: "replay diff",
    about: "Report missing, extra, changed and reordered records between two topics",
    arguments: [source, { usage: "<target>", about: "The topic to compare it with" }],
    flags: { ...common, ...diffFlags, ...reportFlags },
    shared,
    example: "replay diff orders orders.retry",
    load: () => import("./replay-diff.ts"),
  }),
  command({
    path: "replay verify",
    about: "Check that a replay into a topic wrote each record of its range once",
    arguments: [source],
    flags: { ...common, ...checkpointFlags, ...stateFlags, ...reportFlags },
    shared,
    example: "replay verify orders --from -2h --to-topic orders.retry",
    load: () => import("./replay-verify.ts"),
  }),
];
