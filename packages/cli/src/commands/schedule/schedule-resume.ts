// `varve schedule resume`: resumes a schedule.

import type { CommandHandler } from "../../definition/command.ts";
import type { ScheduleFlags } from "./flags.ts";
import { setPaused } from "./set-paused.ts";

export const run: CommandHandler<ScheduleFlags> = (invocation) => setPaused(invocation, "resume");
