// Parses the query parameters that say where a read starts and ends.

import { decodeCursor, type Start } from "@varve/gateway";
import {
  ClusterError,
  type LogPlace,
  parseLogPlace,
  parseRangeBound,
  type RangeBound,
  timeRangeOf,
} from "@varve/model";

/**
 * Parses a log position in the command line's syntax, or an offset without `@`.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function parsePlace(name: string, given: string, nowMs: number): LogPlace {
  const parsed = parseLogPlace(name, normalized(given).slice(0, 100), nowMs);
  if ("problem" in parsed) throw new ClusterError("INVALID_REQUEST", parsed.problem);
  return parsed.place;
}

/** Like `parsePlace`, for a bound of a range, which may also list offsets by partition. */
export function parseBound(name: string, given: string, nowMs: number): RangeBound {
  const parsed = parseRangeBound(name, normalized(given), nowMs);
  if ("problem" in parsed) throw new ClusterError("INVALID_REQUEST", parsed.problem);
  return parsed.place;
}

/** Parses where a read starts. A cursor overrides `from`, except as the start of a time range that it does not carry. */
export function parseStart(
  { from, cursor }: { readonly from: string; readonly cursor?: string | undefined },
  until: RangeBound,
  nowMs: number,
): Start {
  if (cursor === undefined) return parseBound("from", from, nowMs);
  const parsed = parseRangeBound("from", normalized(from), nowMs);
  const fromMs = "place" in parsed ? timeRangeOf(parsed.place, until)?.fromMs : undefined;
  return { cursor: { fromMs, ...decodeCursor(cursor) } };
}

function normalized(given: string): string {
  if (/^\d{1,9}$/.test(given)) return `@${given}`;
  // An unescaped + in a URL arrives as a space.
  return given.length > 100 ? given : given.replace(/(:[\d.]+) (\d\d(?::?\d\d)?)$/, "$1+$2");
}
