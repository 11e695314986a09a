// `varve schedule pause` and `varve schedule resume`.

import { withCluster } from "../cluster/connection.ts";
import type { Invocation, Run } from "../definition/command.ts";
import type { ScheduleFlags } from "../schedule/flags.ts";

export const pause: Run<ScheduleFlags> = (invocation) => change(invocation, "pause");
export const resume: Run<ScheduleFlags> = (invocation) => change(invocation, "resume");

async function change(invocation: Invocation<ScheduleFlags>, action: "pause" | "resume"): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const name = args[0]!;
  await withCluster(invocation, ({ admin }) => admin.schedules[action](name, { signal }));
  if (flags.format === "json") output.json({ name, paused: action === "pause" });
  else output.print(`${name} ${action}d`);
  return 0;
}
