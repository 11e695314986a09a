// Fails a command that was given dead letters which are not outstanding.

import type { LetterPosition } from "@varve/client";
import { CommandError } from "../../failures/failure.ts";
import type { Output } from "../../terminal/output.ts";

/**
 * Fails the command if some dead letters given with `--letter` were not found among the outstanding ones, which
 * are neither redriven nor discarded. Call it after printing the result.
 * @throws {CommandError}
 */
export async function requireOutstanding(
  letters: readonly LetterPosition[],
  found: number,
  output: Output,
): Promise<void> {
  const chosen = new Set(letters.map(({ partition, offset }) => `${partition}:${offset}`)).size;
  if (found >= chosen) return;
  await output.flush();
  throw new CommandError(
    found === 0 ? "notFound" : "partial",
    `${chosen - found} of the ${chosen} given with --letter are already redriven or discarded, or no dead letters of this group`,
  );
}
