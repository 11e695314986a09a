// The `varve job` commands.

import { type Command, command } from "../../definition/command.ts";
import { changeFlags } from "../group/flags.ts";
import { group, flags as queueFlags, shared } from "./commands.ts";
import { cancelFlags, deadLetterFlags, positionFlags, restartFlags } from "./flags.ts";

const flags = { ...queueFlags, ...positionFlags, ...deadLetterFlags };
const job = [group, { usage: "[id]", about: "The job's id; without one, give --at" }];

export const jobCommands: readonly Command[] = [
  command({
    path: "job describe",
    alias: "desc",
    about: "Show a job's state, steps, progress, log and result, or its error and stack",
    arguments: job,
    flags,
    shared,
    example: "job desc mailer welcome-ada",
    load: () => import("./job-describe.ts"),
  }),
  command({
    path: "job flow",
    about: "Show the flow that a job belongs to, with each job's state",
    arguments: job,
    flags: { ...queueFlags, ...positionFlags },
    shared,
    example: "job flow mailer --at mailer:0:42",
    load: () => import("./job-flow.ts"),
  }),
  command({
    path: "job notify",
    about: "Send an event to a job with steps",
    arguments: [
      ...job,
      { usage: "[event]", about: "The event's name, which is required" },
      { usage: "[data]", about: "The event's data, as JSON; null by default" },
    ],
    flags: { ...queueFlags, ...positionFlags },
    shared,
    example: "job notify shop order-42 approved true",
    load: () => import("./job-notify.ts"),
  }),
  command({
    path: "job cancel",
    about: "End an unfinished job without running it",
    arguments: job,
    flags: { ...flags, ...cancelFlags, ...changeFlags },
    shared,
    example: "job cancel mailer --at mail:0:42 --yes",
    load: () => import("./job-cancel.ts"),
  }),
  command({
    path: "job retry",
    about: "Make a delayed job due now, or redrive its dead letter",
    arguments: job,
    flags: { ...flags, ...restartFlags, ...changeFlags },
    shared,
    example: "job retry mailer welcome-ada --yes",
    load: () => import("./job-retry.ts"),
  }),
  command({
    path: "job discard",
    about: "Settle a job's dead letter without running it again",
    arguments: job,
    flags: { ...flags, ...changeFlags },
    shared,
    example: "job discard mailer welcome-ada --yes",
    load: () => import("./job-discard.ts"),
  }),
];
