// `varve group rebuild`: deletes a pipeline's state, and moves its group back so that it computes the state again.

import { rebuildState } from "@varve/client/state";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { parsePosition } from "../../parsing/positions.ts";
import { printable } from "../../terminal/table.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import type { changeFlags, GroupFlags, rebuildFlags } from "./flags.ts";
import { movesJson, planText } from "./run-seek.ts";

export async function run(
  invocation: Invocation<GroupFlags & typeof changeFlags & typeof rebuildFlags>,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const groupId = args[0]!;
  const applied = isApproved(flags);
  const from = flags.from === undefined ? undefined : parsePosition("--from", flags.from, Date.now());
  const plan = await withCluster(invocation, (varve) =>
    rebuildState(varve, groupId, { from, dryRun: !applied, signal }),
  );
  const timeMs = plan?.timeMs;
  if (flags.format === "json") output.json({ groupId, applied, timeMs, partitions: movesJson(plan?.partitions ?? []) });
  else {
    if (plan !== undefined) output.print(planText(plan, applied));
    const verb = applied ? "was" : "would be";
    output.print(printable(`the state of ${groupId} ${verb} deleted; its next start sends its output again`));
    const time = timeMs && new Date(timeMs).toISOString();
    if (time) output.print(`records before ${time} may no longer count, and windows that begin before it are not sent`);
  }
  return exitOfPlan(invocation, "nothing was changed; add --yes to delete the state");
}
