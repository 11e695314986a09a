// Checks --from and --until against the log, and splits the range into passes that each end.

import { ClusterError, type Isolation, type Place, type Until, type Varve } from "@varve/client";
import { UsageError } from "../../definition/command.ts";
import type { connectionFlags, isolationFlags } from "../../definition/flag-tables.ts";
import type { FlagValues } from "../../definition/flags.ts";
import { parsePartitions } from "../../parsing/ids.ts";
import { parsePosition } from "../../parsing/positions.ts";
import type { consumeFlags } from "./consume-flags.ts";

export type ConsumeFlags = typeof connectionFlags & typeof consumeFlags & typeof isolationFlags;

export interface Range {
  readonly from: Place;
  readonly until: Until;
  /** The partitions to read. Undefined selects all. */
  readonly partitions: readonly number[] | undefined;
}

/** One stage of `varve consume`: a range of the topic that a single consumer reads. */
export interface Pass extends Range {
  /** If set, reading also stops before this offset in each partition. */
  readonly belowOffset?: number;
  /**
   * If set, reading ends at this wall-clock time, and each partition stops at its first record with this timestamp
   * or a later one.
   */
  readonly stopAtMs?: number;
}

/**
 * Parses --from, --until and --partition into the range that `varve consume` reads.
 * @throws {UsageError}
 */
export function parseRange(flags: FlagValues<ConsumeFlags>, nowMs: number): Range {
  const from = parsePosition("--from", flags.from, nowMs);
  const partitions = parsePartitions(flags.partition);
  if (flags.until === undefined) return { partitions, from, until: flags.follow ? "never" : "end" };
  const until = parsePosition("--until", flags.until, nowMs);
  if (until === "earliest") throw new UsageError(["--until start ends before it begins"]);
  const isReversed = [offsetOf, timeOf].some(
    (numberOf) => (numberOf(from) ?? -Infinity) > (numberOf(until) ?? Infinity),
  );
  if (isReversed) throw new UsageError([`the range is empty: --until ${flags.until} is before --from ${flags.from}`]);
  return { partitions, from, until: until === "latest" ? "end" : until };
}

/**
 * Checks the requested range against the log, and splits it into the stages in which it is read.
 * @throws {ClusterError} OFFSET_OUT_OF_RANGE if --from is past the end of every partition.
 */
export async function planPasses(
  varve: Varve,
  topic: string,
  range: Range,
  flags: FlagValues<ConsumeFlags>,
  signal: AbortSignal,
): Promise<readonly Pass[]> {
  const { partitions } = range;
  const listEnds = (isolation: Isolation) =>
    varve.admin.listOffsets(topic, "latest", { partitions, isolation, allowPendingEnd: true, signal });
  const fromOffset = offsetOf(range.from);
  if (
    fromOffset !== undefined &&
    (await listEnds("read-uncommitted")).every(({ offset, pendingEnd }) => (pendingEnd?.logEnd ?? offset!) < fromOffset)
  ) {
    throw new ClusterError(
      "OFFSET_OUT_OF_RANGE",
      `--from ${flags.from} is past the end: ${await describeLog(varve, topic, partitions, signal)}`,
    );
  }
  const stopAtMs = timeOf(range.until);
  // A future time has no offset yet: follow until then, and read the remaining backlog afterwards.
  if (flags.follow && stopAtMs !== undefined && stopAtMs > Date.now())
    return [{ ...range, until: "never", stopAtMs }, range];
  const belowOffset = offsetOf(range.until);
  if (flags.follow || belowOffset === undefined) return [range];
  // A consumer would wait for an offset past the end, so shorter partitions stop at their end.
  const { short, long } = Object.groupBy(await listEnds(flags.isolation), ({ offset }) =>
    offset! < belowOffset ? "short" : "long",
  );
  if (short === undefined) return [range];
  const toEnd: Pass = { ...range, until: "end", belowOffset };
  if (long === undefined || flags.group !== undefined) return [toEnd];
  return [
    { ...range, partitions: long.map(({ partition }) => partition) },
    { ...toEnd, partitions: short.map(({ partition }) => partition) },
  ];
}

/** Describes the offsets of the selected partitions, as in `orders starts at offset 3 and ends at 5`. */
export async function describeLog(
  { admin }: Varve,
  topic: string,
  partitions: Range["partitions"],
  signal: AbortSignal,
): Promise<string> {
  const options = { partitions, allowPendingEnd: true, signal };
  const list = async (position: "earliest" | "latest") =>
    (await admin.listOffsets(topic, position, options)).map(({ offset }) => offset!);
  const name = partitions === undefined ? topic : `${topic}-${partitions.join(",")}`;
  return `${name} starts at offset ${Math.min(...(await list("earliest")))} and ends at ${Math.max(...(await list("latest")))}`;
}

function offsetOf(place: Place | Until): number | undefined {
  return typeof place === "object" && "offset" in place ? place.offset : undefined;
}

function timeOf(place: Place | Until): number | undefined {
  return typeof place === "object" && "timestamp" in place ? place.timestamp : undefined;
}
