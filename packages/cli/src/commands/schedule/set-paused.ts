// What `varve schedule pause` and `varve schedule resume` share.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { ScheduleFlags } from "./flags.ts";

export async function setPaused(invocation: Invocation<ScheduleFlags>, action: "pause" | "resume"): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const name = args[0]!;
  await withCluster(invocation, ({ admin }) => admin.schedules[action](name, { signal }));
  if (flags.format === "json") output.json({ name, paused: action === "pause" });
  else output.print(`${name} ${action}d`);
  return 0;
}
