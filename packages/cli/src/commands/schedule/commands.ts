// The `varve schedule` commands.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { changeFlags } from "../group/flags.ts";
import { countFlags, definitionFlags, type ScheduleFlags, timeFlags } from "./flags.ts";

const flags: ScheduleFlags = { ...formatFlags, ...connectionFlags, ...timeoutFlags };
const shared = Object.keys(flags);
const name = { usage: "<name>", about: "The schedule's name" };

export const scheduleCommands: readonly Command[] = [
  command({
    path: "schedule upsert",
    alias: "set",
    about: "Create a schedule, or replace its whole definition",
    arguments: [name],
    flags: { ...timeFlags, ...definitionFlags, ...flags },
    shared,
    example: "schedule upsert nightly --cron @daily --time-zone Europe/Berlin --topic reports --value all",
    load: () => import("./schedule-upsert.ts"),
  }),
  command({
    path: "schedule list",
    alias: "ls",
    about: "List the schedules with their state, next tick and missed ticks",
    flags,
    shared,
    example: "schedule ls",
    load: () => import("./schedule-list.ts"),
  }),
  command({
    path: "schedule describe",
    alias: "desc",
    about: "Show a schedule's record, status and next ticks",
    arguments: [name],
    flags: { ...countFlags, ...flags },
    shared,
    example: "schedule desc nightly",
    load: () => import("./schedule-describe.ts"),
  }),
  command({
    path: "schedule preview",
    about: "Show the next ticks of a cron expression or an interval, and store nothing",
    flags: { ...timeFlags, ...countFlags, ...flags },
    shared,
    example: "schedule preview --cron @weekly --time-zone America/New_York",
    load: () => import("./schedule-preview.ts"),
  }),
  command({
    path: "schedule pause",
    about: "Stop a schedule's ticks until it is resumed",
    arguments: [name],
    flags,
    shared,
    example: "schedule pause nightly",
    load: () => import("./schedule-pause.ts"),
  }),
  command({
    path: "schedule resume",
    about: "Continue a paused schedule with its next tick",
    arguments: [name],
    flags,
    shared,
    example: "schedule resume nightly",
    load: () => import("./schedule-resume.ts"),
  }),
  command({
    path: "schedule run",
    about: "Write a schedule's record now, without changing its ticks",
    arguments: [name],
    flags,
    shared,
    example: "schedule run nightly",
    load: () => import("./schedule-run.ts"),
  }),
  command({
    path: "schedule remove",
    alias: "rm",
    about: "Delete a schedule; its records stay in their topic",
    arguments: [name],
    flags: { ...changeFlags, ...flags },
    shared,
    example: "schedule rm nightly --yes",
    load: () => import("./schedule-remove.ts"),
  }),
];
