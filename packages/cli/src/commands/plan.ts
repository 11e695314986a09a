// Destructive commands print their plan, and carry it out only with --yes.

import type { Invocation } from "../definition/command.ts";
import type { FlagTable } from "../definition/flags.ts";
import { exitCodes } from "../failures/exit-codes.ts";

interface PlanFlags {
  readonly yes: boolean;
  readonly "dry-run": boolean;
}

export function isApproved(flags: PlanFlags): boolean {
  return flags.yes && !flags["dry-run"];
}

/**
 * Returns the exit code of a command that acts only with --yes. Call it after printing the plan or the result.
 * @param advice is shown if neither --yes nor --dry-run was given.
 */
export async function exitOfPlan(
  { flags, output, say }: Pick<Invocation<FlagTable>, "output" | "say"> & { readonly flags: PlanFlags },
  advice: string,
): Promise<number> {
  if (flags.yes || flags["dry-run"]) return exitCodes.ok.code;
  await output.flush();
  say(`varve: ${advice}`);
  return exitCodes.conditionNotMet.code;
}
