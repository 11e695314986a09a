// Turns the selection flags into the library's options.

import type { Bound, Selection } from "@varve/replay";
import type { Invocation } from "../../definition/command.ts";
import { parsePartitions } from "../../parsing/ids.ts";
import { parseRangeFlag } from "../../parsing/positions.ts";
import type { ReadFlags } from "./flags.ts";

/**
 * Parses a replay's --from or --until. A relative time stays relative, so that the same command names the same
 * replay later.
 */
export function parseBound(flag: string, text: string): Bound {
  if (text.startsWith("group:")) return { group: text.slice("group:".length) };
  const nowMs = Date.now();
  const place = parseRangeFlag(flag, text, nowMs);
  if (typeof place === "string" || !("timestamp" in place) || /^\s*\d(?!.* ago)/.test(text)) return place;
  // The parser clamps at the Unix epoch, and that does not move with the clock.
  return place.timestamp <= 0 ? { timestamp: 0 } : { agoMs: nowMs - place.timestamp };
}

export function selectionOf({ args, flags }: Invocation<ReadFlags>): Selection {
  return {
    topic: args[0]!,
    from: parseBound("--from", flags.from),
    until: parseBound("--until", flags.until),
    handledBy: flags["handled-by"],
    partitions: parsePartitions(flags.partition),
    key: flags.key,
    where: flags.where,
    isolation: flags.isolation,
    skipExpired: flags["skip-expired"],
  };
}
