// Parses the query parameters that say where a read starts and ends.

import { decodeCursor, type Start } from "@varve/gateway";
import { ClusterError, type LogPlace, parseLogPlace } from "@varve/model";

/**
 * Parses a log position in the command line's syntax, or an offset without `@`.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function parsePlace(name: string, given: string, nowMs: number): LogPlace {
  // An unescaped + in a URL arrives as a space.
  const text = /^\d{1,9}$/.test(given)
    ? `@${given}`
    : given.slice(0, 100).replace(/(:[\d.]+) (\d\d(?::?\d\d)?)$/, "$1+$2");
  const parsed = parseLogPlace(name, text, nowMs);
  if ("problem" in parsed) throw new ClusterError("INVALID_REQUEST", parsed.problem);
  return parsed.place;
}

interface StartQuery {
  readonly from: string;
  readonly cursor?: string | undefined;
  readonly partition?: readonly number[] | undefined;
}

/**
 * Parses where a read starts. `from` may also list partitions with their offsets, as in `0:17,2:40`. A cursor
 * overrides it.
 */
export function parseStart({ from, cursor, partition }: StartQuery, nowMs: number): Start {
  if (cursor !== undefined) return { cursor: decodeCursor(cursor) };
  const pairs = from.split(",").map((pair) => /^(\d{1,9}):(\d{1,15})$/.exec(pair));
  if (pairs.includes(null)) return parsePlace("from", from, nowMs);
  const offsets = new Map(pairs.map((pair) => [Number(pair![1]), Number(pair![2])]));
  const unlisted = partition?.find((chosen) => !offsets.has(chosen));
  if (unlisted !== undefined) throw new ClusterError("INVALID_REQUEST", `from has no offset for partition ${unlisted}`);
  return {
    offsets: partition === undefined ? offsets : new Map(partition.map((chosen) => [chosen, offsets.get(chosen)!])),
  };
}
