// Parses positions in a log, for `consume`, `group seek` and `replay`.

import type { Place } from "@varve/client";
import { parseLogPlace } from "@varve/model";
import { UsageError } from "../definition/command.ts";

/** Takes the forms of `parseLogPlace`. @throws {UsageError} */
export function parsePosition(flag: string, text: string, nowMs: number): Place {
  const parsed = parseLogPlace(flag, text, nowMs);
  if ("problem" in parsed) throw new UsageError([parsed.problem]);
  return parsed.place;
}
