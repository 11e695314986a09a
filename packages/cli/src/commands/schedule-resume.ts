// `varve schedule resume`: resumes a schedule.

import type { Run } from "../definition/command.ts";
import type { ScheduleFlags } from "../schedule/flags.ts";
import { setPaused } from "../schedule/set-paused.ts";

export const run: Run<ScheduleFlags> = (invocation) => setPaused(invocation, "resume");
