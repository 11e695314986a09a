// Resolves a selection's bounds to offsets. It reads a group's offsets and never joins or commits.

import type { Isolation, Place, TopicDescription, TopicId } from "@varve/client";
import { resolveLogPlace } from "@varve/client/tooling";
import {
  boundIn,
  decodeFinished,
  encodeUtf8,
  hasCode,
  isPartitionOffsets,
  listFirst,
  type PartitionOffsets,
  partitionsOfRange,
  type TimeRange,
  timeRangeOf,
  timestampOf,
} from "@varve/model";
import type { Context } from "./context.ts";
import { ReplayError } from "./error.ts";
import type { Bound, Selection } from "./selection.ts";

export interface PartitionRange {
  readonly partition: number;
  readonly from: number;
  /** The offset at which the range ends, exclusive. */
  readonly until: number;
}

/** Offsets to read from a topic. */
export interface LogRange {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partitions: readonly PartitionRange[];
  /** Which transactional records are read. Default "read-committed". */
  readonly isolation?: Isolation | undefined;
}

/** A selection's bounds, resolved to offsets. */
export interface TopicRange extends LogRange {
  /** The number of partitions of the whole topic, whether selected or not. */
  readonly partitionCount: number;
  /** Set if the selection names a key, and the topic has an index of its keys. */
  readonly hasKeyIndex?: boolean | undefined;
  /** Set if both bounds were times. Only the records of this time range are selected: see `isSelected`. */
  readonly timeRange?: TimeRange | undefined;
  /** The offsets whose records need no stand-in, if they are more than `partitions`: see `isSelected`. */
  readonly originals?: readonly PartitionRange[] | undefined;
  /** Set if the target is compacted, where a stand-in could replace a newer value of its key. */
  readonly skipsCopies?: boolean | undefined;
  /** With a `timeRange`: where each of `partitions` ended when the range was resolved. */
  readonly logEnds?: readonly number[] | undefined;
  /** By partition, the era (see `eraOf`) of the range's last batch when the replay fixed the range. */
  readonly eras?: Readonly<Record<number, number>>;
  /** The selected offsets that the range leaves out because they lay behind an open transaction, if any. */
  readonly withheld?: readonly PartitionRange[] | undefined;
  /** The wall time at which the bounds were resolved. Older versions did not write it. */
  readonly resolvedAtMs?: number;
}

/** Formats the start offsets of partition ranges for a message, such as "orders-0 from offset 7". */
export function listStarts(topic: string, ranges: readonly PartitionRange[]): string {
  return listFirst(
    ranges.map(({ partition, from }) => `${topic}-${partition} from offset ${from}`),
    8,
  );
}

export function nonEmpty(partitions: readonly PartitionRange[]): PartitionRange[] {
  return partitions.filter(({ from, until }) => from < until);
}

export function indexesOf(partitions: readonly { readonly partition: number }[]): number[] {
  return partitions.map(({ partition }) => partition);
}

export function offsetCount(partitions: readonly PartitionRange[]): number {
  return partitions.reduce((sum, { from, until }) => sum + until - from, 0);
}

/** Looks up the start or end offset of each given partition in that order, or else of all partitions. */
export async function logBounds(
  { varve, signal }: Context,
  topic: string,
  end: "earliest" | "latest",
  partitions?: readonly number[],
  isolation: Isolation = "read-uncommitted",
): Promise<number[]> {
  return (await varve.admin.listOffsets(topic, end, { partitions, isolation, signal })).map(({ offset }) => offset!);
}

/** Returns the offsets from each partition's `until` to the end of its log, for the partitions that have any. */
export async function offsetsAfter(
  context: Context,
  topic: string,
  ranges: readonly Omit<PartitionRange, "from">[],
  isolation?: Isolation,
): Promise<PartitionRange[]> {
  const ends = await logBounds(context, topic, "latest", indexesOf(ranges), isolation);
  return nonEmpty(ranges.map(({ partition, until }, at) => ({ partition, from: until, until: ends[at]! })));
}

/**
 * Resolves a selection's bounds to offsets. An offset or a group's position may lie below the log start: see
 * `withoutExpired`.
 */
export async function resolveRange(
  context: Context,
  selection: Selection,
  description: TopicDescription,
  nowMs: number,
): Promise<TopicRange> {
  const { topic, isolation = "read-committed" } = selection;
  if (isolation !== "read-committed" && isolation !== "read-uncommitted") {
    throw new ReplayError(
      "invalid",
      `isolation must be "read-committed" or "read-uncommitted", not ${JSON.stringify(isolation)}`,
    );
  }
  const from = absolute("from", selection.from ?? "earliest", nowMs);
  const until = absolute("until", selection.until ?? "latest", nowMs);
  const ofKey = await indexedPartitions(context, selection);
  const partitions = selectPartitions(selection, description) ?? ofKey ?? [...description.partitions.keys()];
  const bounds: Bounds =
    selection.handledBy === undefined
      ? [from, until]
      : await locateHandled(context, selection, partitions, [from, until]);
  const timeRange = timeRangeOf(...bounds);
  const starts = await logBounds(context, topic, "earliest", partitions);
  // The high watermarks are read first, so that only an open transaction can put an end below them.
  const highWatermarks = await logBounds(context, topic, "latest", partitions);
  const ends = await logBounds(context, topic, "latest", partitions, isolation);
  const hasOpenTransaction = ends.some((end, at) => end < highWatermarks[at]!);
  const log = { topic, partitions, starts, ends, isolation };
  const [froms, untils] = await locateBounds(context, log, bounds);
  const pastEnd = isPartitionOffsets(from) ? froms.findIndex((offset, at) => offset > highWatermarks[at]!) : -1;
  if (pastEnd >= 0) {
    const log = `${topic}-${partitions[pastEnd]} ends at offset ${highWatermarks[pastEnd]}`;
    throw new ReplayError("invalid", `the range starts at offset ${froms[pastEnd]}, but ${log}`);
  }
  if (froms.every((offset, at) => offset > ends[at]!)) {
    throw new ReplayError(
      "invalid",
      `the range starts at offset ${Math.min(...froms)}, but ${topic} ends at offset ${Math.max(...ends)}${hasOpenTransaction ? " while a transaction is open" : ""}`,
    );
  }
  const ranges = rangesIn(log, [froms, untils]);
  const isEmpty = offsetCount(ranges) === 0;
  const isReversed = froms.some((offset, at) => offset > untils[at]! && untils[at]! < ends[at]!);
  const [fromMs = 0, untilMs = Number.POSITIVE_INFINITY] = [from, until].map(timestampOf);
  if (fromMs > untilMs || (isReversed && (isEmpty || [from, until].every(isPartitionOffsets)))) {
    throw new ReplayError("invalid", "the range ends before it starts; are from and until swapped?");
  }
  if (isEmpty && fromMs > nowMs) throw new ReplayError("invalid", "the range starts in the future");
  return {
    topic,
    topicId: description.topicId,
    partitionCount: description.partitions.length,
    partitions: ranges,
    // A copy must not bring back a record that retention has deleted.
    ...(bounds[0] === "earliest" && { originals: ranges.map((one) => ({ ...one, from: 0 })) }),
    ...(ofKey && { hasKeyIndex: true }),
    ...(timeRange && { timeRange, logEnds: ends }),
    isolation,
    withheld: hasOpenTransaction
      ? await findWithheld(context, { ...log, ends: highWatermarks, isolation: "read-uncommitted" }, ends, bounds)
      : undefined,
    resolvedAtMs: nowMs,
  };
}

/** Pairs each partition's start and end offset, and keeps both within the log's end. */
function rangesIn({ partitions, ends }: LogExtent, [froms, untils]: Located): PartitionRange[] {
  return partitions.map((partition, at) => {
    const until = Math.min(untils[at]!, ends[at]!);
    return { partition, from: Math.min(froms[at]!, until), until };
  });
}

/** Finds the offsets between two bounds that lie at or above the last stable offsets. */
async function findWithheld(
  context: Context,
  log: LogExtent,
  stableEnds: readonly number[],
  bounds: Bounds,
): Promise<PartitionRange[] | undefined> {
  const ranges = rangesIn(log, await locateBounds(context, log, bounds));
  const withheld = nonEmpty(ranges.map((one, at) => ({ ...one, from: Math.max(one.from, stableEnds[at]!) })));
  return withheld.length === 0 ? undefined : withheld;
}

/**
 * Moves each partition's start past what retention has deleted.
 * @throws {ReplayError} "expired" if that skips anything and `maySkip` is not set.
 */
export async function withoutExpired<Range extends LogRange>(
  context: Context,
  range: Range,
  maySkip: boolean | undefined,
): Promise<Range> {
  const starts = await logBounds(context, range.topic, "earliest", indexesOf(range.partitions));
  const partitions = range.partitions.map(({ partition, from, until }, at) => {
    const start = Math.min(Math.max(from, starts[at]!), until);
    if (start === from || maySkip) return { partition, from: start, until };
    throw new ReplayError(
      "expired",
      `offsets ${from} to ${start - 1} of ${range.topic}-${partition} have been deleted, by retention or deleteRecords`,
    );
  });
  return { originals: range.partitions, ...range, partitions };
}

/**
 * Returns the one partition of a selection's key, if the topic has a key index. In another topic a producer may have
 * put the key anywhere, and a replay must not miss it.
 */
async function indexedPartitions(
  { varve, signal }: Context,
  { topic, key }: Selection,
): Promise<readonly number[] | undefined> {
  if (key === undefined) return undefined;
  const { partitions, isIndexed } = await varve.raw.partitionsOfKey(topic, encodeUtf8(key), { signal });
  return isIndexed ? partitions : undefined;
}

/** Returns the partitions that a selection names, if it names any. */
function selectPartitions(selection: Selection, description: TopicDescription): readonly number[] | undefined {
  const { topic, from, until } = selection;
  const selected = partitionsOfRange(selection.partitions, { from, until });
  if ("problem" in selected) throw new ReplayError("invalid", selected.problem);
  const { partitions } = selected;
  const all = [...description.partitions.keys()];
  if (partitions === undefined) return undefined;
  if (partitions.length === 0) throw new ReplayError("invalid", "the list of partitions is empty");
  const unknown = partitions.find((partition) => !all.includes(partition));
  if (unknown !== undefined)
    throw new ReplayError("invalid", `${topic} has partitions 0 to ${all.length - 1}, not ${unknown}`);
  return all.filter((partition) => partitions.includes(partition));
}

type AbsoluteBound = Place | PartitionOffsets | { readonly group: string };
type Bounds = readonly [from: AbsoluteBound, until: AbsoluteBound];

function absolute(name: string, given: Bound, nowMs: number): AbsoluteBound {
  const bound = resolveLogPlace(given, nowMs);
  if (bound === "earliest" || bound === "latest") return bound;
  if (typeof bound === "object") {
    if ("group" in bound) return bound;
    const values =
      "offsets" in bound ? Object.values(bound.offsets ?? [-1]) : ["offset" in bound ? bound.offset : bound.timestamp];
    if (values.every((value) => Number.isSafeInteger(value) && value >= 0)) return bound;
  }
  const forms =
    '"earliest", "latest", text such as "-2h", { group }, or { offset }, { offsets }, { timestamp } or { agoMs } with a non-negative integer';
  throw new ReplayError("invalid", `${name} must be ${forms}, not ${JSON.stringify(given)}`);
}

interface LogExtent {
  readonly topic: string;
  readonly partitions: readonly number[];
  readonly starts: readonly number[];
  readonly ends: readonly number[];
  readonly isolation: Isolation;
}

/** Converts the times at which the group `handledBy` handled records to the offsets of those records. */
async function locateHandled(
  context: Context,
  { topic, handledBy }: Selection,
  partitions: readonly number[],
  [from, until]: Bounds,
): Promise<Bounds> {
  const [fromMs, untilMs] = [from, until].map(timestampOf);
  if ((fromMs === undefined && from !== "earliest") || (untilMs === undefined && until !== "latest"))
    throw new ReplayError("invalid", `the bounds of what group ${handledBy} handled must be times, or be left out`);
  const { varve, signal } = context;
  const handled = await varve.admin.groups
    .handledBetween(handledBy!, { topic, fromMs, untilMs, signal })
    .catch((cause: unknown) => {
      if (!hasCode(cause, "GROUP_ID_NOT_FOUND")) throw cause;
      const advice = "a queue has no history, so select its jobs by when they were written";
      throw new ReplayError("not-found", `there is no consumer group ${handledBy}; ${advice}`, { cause });
    });
  const starts = await logBounds(context, topic, "earliest", partitions);
  const froms: Record<number, number> = {};
  const untils: Record<number, number> = {};
  for (const [at, partition] of partitions.entries()) {
    const { from = starts[at]!, until = from } = handled.find((each) => each.partition === partition) ?? {};
    // Only a start at a time can miss records that retention has deleted.
    froms[partition] = fromMs === undefined ? Math.min(Math.max(from, starts[at]!), until) : from;
    untils[partition] = until;
  }
  return [{ offsets: froms }, { offsets: untils }];
}

/** The start offsets and the end offsets for two bounds, each in the order of the log's partitions. */
type Located = readonly [froms: readonly number[], untils: readonly number[]];

async function locateBounds(context: Context, log: LogExtent, [from, until]: Bounds): Promise<Located> {
  const timeRange = timeRangeOf(from, until);
  if (timeRange === undefined) return [await locate(context, log, from), await locate(context, log, until, true)];
  const { topic, partitions, isolation, ends } = log;
  const { varve, signal } = context;
  const spans = await varve.raw.locateTimeRange(topic, timeRange, { partitions, isolation, signal });
  return [spans.map(({ from }, at) => Math.min(from, ends[at]!)), spans.map(({ until }) => until)];
}

async function locate(
  { varve, signal }: Context,
  { topic, partitions, starts, ends, isolation }: LogExtent,
  bound: AbsoluteBound,
  isEnd = false,
): Promise<readonly number[]> {
  if (typeof bound === "string") return bound === "earliest" ? starts : ends;
  if ("offset" in bound || "offsets" in bound) return partitions.map((partition) => boundIn(bound, partition).offset);
  if ("timestamp" in bound) {
    const found = await varve.admin.listOffsets(topic, bound, { partitions, isolation, signal });
    return ends.map((end, at) => Math.min(found[at]!.offset ?? end, end));
  }
  const commits = await varve.admin.groups.offsets(bound.group, { topics: [topic], signal });
  if (commits.length === 0)
    throw new ReplayError("not-found", `group ${bound.group} has no committed offsets for ${topic}`);
  const committed = new Map(
    commits.map(({ partition, offset, metadata }) => [
      partition,
      (isEnd && decodeFinished(offset, metadata)?.end) || offset,
    ]),
  );
  // A live group may have moved past the ends that were read a moment ago.
  return partitions.map((partition, at) => Math.min(committed.get(partition) ?? starts[at]!, ends[at]!));
}
