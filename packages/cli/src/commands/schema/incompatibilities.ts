// Reports why a schema does not meet its subject's compatibility level.

import type { CompatibilityLevel, VersionIncompatibility } from "@varve/client";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { printable } from "../../terminal/table.ts";

/**
 * Prints whether a schema meets its subject's compatibility level, and why not.
 * @returns the exit code.
 */
export function printVerdict(
  { flags, output }: Invocation<typeof formatFlags>,
  subject: string,
  compatibility: CompatibilityLevel,
  incompatibilities: readonly VersionIncompatibility[],
): number {
  const isCompatible = incompatibilities.length === 0;
  if (flags.format === "json") output.json({ subject, compatibility, isCompatible, incompatibilities });
  else {
    output.print(
      `${isCompatible ? "compatible" : "incompatible"} with ${printable(subject)} at level ${compatibility}`,
    );
    for (const { path, rule, message, version, direction } of incompatibilities) {
      const conflict =
        direction === "backward" ? `it cannot read version ${version}` : `version ${version} cannot read it`;
      output.print(`  ${printable(path)}: ${printable(message)} (${rule}; ${conflict})`);
    }
  }
  return exitCodes[isCompatible ? "ok" : "conditionNotMet"].code;
}
