// `varve group rebuild`: deletes a pipeline's state, and moves its group back so that it computes the state again.

import { rebuildState } from "@varve/client/state";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { parsePosition } from "../../parsing/positions.ts";
import { printable } from "../../terminal/table.ts";
import type { changeFlags, GroupFlags, rebuildFlags } from "./flags.ts";
import { movesJson, planText } from "./run-seek.ts";

export async function run(
  invocation: Invocation<GroupFlags & typeof changeFlags & typeof rebuildFlags>,
): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const groupId = args[0]!;
  const applied = flags.yes && !flags["dry-run"];
  const from = flags.from === undefined ? undefined : parsePosition("--from", flags.from, Date.now());
  const plan = await withCluster(invocation, (varve) =>
    rebuildState(varve, groupId, { from, dryRun: !applied, signal }),
  );
  if (flags.format === "json") output.json({ groupId, applied, partitions: movesJson(plan?.partitions ?? []) });
  else {
    if (plan !== undefined) output.print(planText(plan, applied));
    output.print(
      printable(
        `the state of ${groupId} ${applied ? "was" : "would be"} deleted; its next start sends its output again`,
      ),
    );
    if (plan?.timeMs !== undefined)
      output.print(
        `records before ${new Date(plan.timeMs).toISOString()} no longer count, and windows that begin before it are not sent`,
      );
  }
  if (applied || flags["dry-run"]) return exitCodes.ok.code;
  await output.flush();
  say("varve: nothing was changed; add --yes to delete the state");
  return exitCodes.conditionNotMet.code;
}
