// `varve schedule pause`: pauses a schedule.

import type { Run } from "../../definition/command.ts";
import type { ScheduleFlags } from "./flags.ts";
import { setPaused } from "./set-paused.ts";

export const run: Run<ScheduleFlags> = (invocation) => setPaused(invocation, "pause");
