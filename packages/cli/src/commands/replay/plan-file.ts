// Reads the file of --plan, which `varve replay plan --format json` has written.

import { tryDecodeFile, tryParseJson } from "@varve/model";
import type { ReplayPlan } from "@varve/replay";
import { CommandError } from "../../failures/failure.ts";
import { inputName, readInput } from "../../files/read-input.ts";
import { printable } from "../../terminal/table.ts";

const fileBytesMax = 16_777_216;

/**
 * Reads a plan. The library checks its range.
 * @param path `-` reads standard input.
 */
export async function readPlan(path: string, signal: AbortSignal): Promise<ReplayPlan> {
  const bytes = await readInput(path, fileBytesMax, signal);
  const text = bytes === undefined ? "" : tryDecodeFile(bytes);
  if (text === undefined)
    throw new CommandError("usage", `${printable(inputName(path))} is not UTF-8 or UTF-16 text; save it as UTF-8`);
  const plan = tryParseJson(text) as ReplayPlan | undefined;
  const { topic, partitions = [], key = "", where = "" } = Object(plan?.selection) as Partial<ReplayPlan["selection"]>;
  if (Array.isArray(partitions) && [topic, key, where].every((text) => typeof text === "string")) return plan!;
  const help = "`varve replay plan … --format json > plan.json` writes one.";
  throw new CommandError("usage", `${printable(inputName(path))} is not the plan of a replay`, { help });
}
