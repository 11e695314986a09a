// Parses the query parameters that say where a read starts and ends.

import { type Cursor, decodeCursor, type Start } from "@varve/gateway";
import {
  ClusterError,
  isPartitionOffsets,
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
  const parsed = parseLogPlace(name, normalized(given), nowMs);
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
  { from, cursor, before }: { readonly from: string } & Partial<Record<"cursor" | "before", string | undefined>>,
  until: RangeBound,
  nowMs: number,
): Start {
  if (cursor === undefined && before !== undefined) throw new ClusterError("INVALID_REQUEST", "before needs a cursor");
  if (cursor === undefined) return parseBound("from", from, nowMs);
  const parsed = parseRangeBound("from", normalized(from), nowMs);
  const fromMs = "place" in parsed ? timeRangeOf(parsed.place, until)?.fromMs : undefined;
  const given = { fromMs, ...decodeCursor(cursor) };
  return { cursor: before === undefined ? given : turnBack(given, parseBound("before", before, nowMs)) };
}

/** Turns a cursor toward the records before it. Listed offsets replace its own in their partitions. */
function turnBack(cursor: Cursor, before: RangeBound): Cursor {
  if (before !== "latest" && !isPartitionOffsets(before))
    throw new ClusterError("INVALID_REQUEST", "before is end, or offsets as in 0:17,2:40");
  const listed = before === "latest" ? {} : before.offsets;
  const offsets = new Map([...cursor.offsets].map(([partition, offset]) => [partition, listed[partition] ?? offset]));
  return { ...cursor, direction: "older", offsets };
}

function normalized(given: string): string {
  const text = given.trim();
  if (/^\d{1,9}$/.test(text)) return `@${text}`;
  // An unescaped + in a URL arrives as a space.
  return text.length > 100 ? text : text.replace(/(:[\d.]+(?: UTC)?) (\d\d(?::?\d\d)?)$/, "$1+$2");
}
