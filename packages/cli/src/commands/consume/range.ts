// Checks --from and --until against the log, and splits the range into passes that each end.

import { ClusterError, type Isolation, type PartitionOffset, type Place, type Until, type Varve } from "@varve/client";
import {
  boundIn,
  encodeUtf8,
  isPartitionOffsets,
  type PartitionOffsets,
  partitionsOfRange,
  type TimeRange,
  timeRangeOf,
  timestampOf,
} from "@varve/model";
import { UsageError } from "../../definition/command.ts";
import type { connectionFlags, isolationFlags } from "../../definition/flag-tables.ts";
import type { FlagValues } from "../../definition/flags.ts";
import { parsePartitions } from "../../parsing/ids.ts";
import { parseRangeFlag } from "../../parsing/positions.ts";
import type { consumeFlags } from "./consume-flags.ts";

export type ConsumeFlags = typeof connectionFlags & typeof consumeFlags & typeof isolationFlags;

export interface Range {
  readonly from: Place | PartitionOffsets;
  readonly until: Until | PartitionOffsets;
  /** Set if only the records of a time range are printed. */
  readonly timeRange?: TimeRange | undefined;
  /** The partitions to read. Undefined selects all. */
  readonly partitions: readonly number[] | undefined;
}

/** One stage of `varve consume`: a range of the topic that a single consumer reads. */
export interface Pass extends Range {
  /** If set, reading also stops before this bound's offset in each partition. */
  readonly below?: Range["until"];
  /**
   * If set, reading ends at this wall-clock time, and without a `timeRange` each partition stops at its first record
   * with this timestamp or a later one.
   */
  readonly stopAtMs?: number;
}

/**
 * Parses --from, --until and --partition into the range that `varve consume` reads.
 * @throws {UsageError}
 */
export function parseRange(flags: FlagValues<ConsumeFlags>, nowMs: number): Range {
  const from = parseRangeFlag("--from", flags.from, nowMs);
  const until = parseRangeFlag("--until", flags.until ?? "end", nowMs);
  if (until === "earliest") throw new UsageError(["--until start ends before it begins"]);
  if (flags.group !== undefined && [from, until].some(isPartitionOffsets))
    throw new UsageError(["offsets by partition cannot be combined with --group, which assigns the partitions"]);
  const selected = partitionsOfRange(parsePartitions(flags.partition), { "--from": from, "--until": until });
  if ("problem" in selected) throw new UsageError([selected.problem]);
  const { partitions } = selected;
  if (flags.until === undefined) return { partitions, from, until: flags.follow ? "never" : "end" };
  const isAfter = (start = -Infinity, end = Infinity) => start > end;
  const isReversed =
    isAfter(timestampOf(from), timestampOf(until)) ||
    (partitions ?? [0]).some((partition) => isAfter(offsetIn(from, partition), offsetIn(until, partition)));
  if (isReversed) throw new UsageError([`the range is empty: --until ${flags.until} is before --from ${flags.from}`]);
  const timeRange = flags.group === undefined ? timeRangeOf(from, until) : undefined;
  return { partitions, from, until: until === "latest" ? "end" : until, timeRange };
}

/** Limits a range to the partitions of --key, unless it names its own. */
export async function narrowToKey(
  varve: Varve,
  topic: string,
  range: Range,
  { key, follow }: FlagValues<ConsumeFlags>,
  signal: AbortSignal,
): Promise<Range> {
  if (key === undefined || range.partitions !== undefined) return range;
  const { partitions, isIndexed } = await varve.raw.partitionsOfKey(topic, encodeUtf8(key), { signal });
  return isIndexed || !follow ? { ...range, partitions } : range;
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
  const { partitions, timeRange } = range;
  const listEnds = (isolation: Isolation) =>
    varve.admin.listOffsets(topic, "latest", { partitions, isolation, allowPendingEnd: true, signal });
  const isPastEnd = ({ partition, offset, pendingEnd }: PartitionOffset) =>
    (pendingEnd?.logEnd ?? offset!) < offsetIn(range.from, partition)!;
  const logEnds = hasOffsets(range.from) ? await listEnds("read-uncommitted") : [];
  const pastEnd = logEnds.filter(isPastEnd).map(({ partition }) => partition);
  if (pastEnd.length > 0 && (isPartitionOffsets(range.from) || pastEnd.length === logEnds.length)) {
    throw new ClusterError(
      "OFFSET_OUT_OF_RANGE",
      `--from ${flags.from} is past the end: ${await describeLog(varve, topic, partitions && pastEnd, signal)}`,
    );
  }
  const stopAtMs = timestampOf(range.until);
  // A future time has no offset yet: follow until then, and read the remaining backlog afterwards.
  if (flags.follow && stopAtMs !== undefined && stopAtMs > Date.now())
    return [{ ...range, until: "never", stopAtMs }, timeRange === undefined ? range : { ...range, until: "end" }];
  if (timeRange !== undefined) {
    // The first search of a large topic builds its index, which must not count towards --timeout.
    const all = (await listEnds(flags.isolation)).map(({ partition }) => partition);
    const options = { partitions: all, isolation: flags.isolation, allowPendingEnd: true, signal };
    await varve.raw.locateTimeRange(topic, timeRange, options);
  }
  if (flags.follow || !hasOffsets(range.until)) return [range];
  // A consumer would wait for an offset past the end, so shorter partitions stop at their end.
  const { short, long } = Object.groupBy(await listEnds(flags.isolation), ({ partition, offset }) =>
    offset! < offsetIn(range.until, partition)! ? "short" : "long",
  );
  if (short === undefined) return [range];
  const toEnd: Pass = { ...range, until: "end", below: range.until };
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

function hasOffsets(place: Range["from" | "until"]): boolean {
  return typeof place === "object" && ("offset" in place || "offsets" in place);
}

/** Returns a bound's offset in a partition, unless the bound is a time or an end of the log. */
export function offsetIn(place: Range["from" | "until"] | undefined, partition: number): number | undefined {
  const bound = boundIn(place, partition);
  return typeof bound === "object" && "offset" in bound ? bound.offset : undefined;
}
