// `varve schedule preview`: shows the next ticks of a cron expression or an interval.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { countFlags, ScheduleFlags, timeFlags } from "./flags.ts";
import { timesOf, timeText } from "./times.ts";

export async function run(
  invocation: Invocation<ScheduleFlags & typeof timeFlags & typeof countFlags>,
): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const times = timesOf(flags);
  const options = { count: flags.count, signal };
  const ticksMs = await withCluster(invocation, ({ admin }) => admin.schedules.preview(times, options));
  if (flags.format === "json") output.json({ ticksMs });
  else if (ticksMs.length === 0) say("no tick is left");
  else for (const tickMs of ticksMs) output.print(timeText(tickMs, times.timeZone));
  return 0;
}
