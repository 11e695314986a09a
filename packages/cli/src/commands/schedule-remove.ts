// `varve schedule rm`: deletes a schedule.

import { withCluster } from "../cluster/connection.ts";
import type { Invocation } from "../definition/command.ts";
import type { changeFlags } from "../group/flags.ts";
import type { ScheduleFlags } from "../schedule/flags.ts";
import { exitOfPlan, isApproved } from "../terminal/plan.ts";

export async function run(invocation: Invocation<ScheduleFlags & typeof changeFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const name = args[0]!;
  const deleted = isApproved(flags);
  await withCluster<unknown>(invocation, ({ admin: { schedules } }) =>
    deleted ? schedules.delete(name, { signal }) : schedules.describe(name, { signal }),
  );
  if (flags.format === "json") output.json({ name, deleted });
  else output.print(`${name} ${deleted ? "deleted" : "would be deleted"}`);
  return exitOfPlan(invocation, "nothing was deleted; add --yes to delete");
}
