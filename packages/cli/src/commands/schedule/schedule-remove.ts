// `varve schedule rm`: deletes a schedule.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import type { ScheduleFlags } from "./flags.ts";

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
