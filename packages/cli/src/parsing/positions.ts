// Parses positions in a log, for `consume`, `group seek` and `replay`.

import type { Place } from "@varve/client";
import { parseLogPlace, parseRangeBound, type RangeBound } from "@varve/model";
import { UsageError } from "../definition/command.ts";

/**
 * Parses a flag's position in a log, such as `start`, `@42`, `-1h` or a date.
 * @throws {UsageError}
 */
export function parsePosition(flag: string, text: string, nowMs: number): Place {
  const parsed = parseLogPlace(flag, text, nowMs);
  if ("problem" in parsed) throw new UsageError([parsed.problem]);
  return parsed.place;
}

/** Like `parsePosition`, for a bound of a range, which may also list offsets by partition. */
export function parseRangeFlag(flag: string, text: string, nowMs: number): RangeBound {
  const parsed = parseRangeBound(flag, text, nowMs);
  if ("problem" in parsed) throw new UsageError([parsed.problem]);
  return parsed.place;
}
