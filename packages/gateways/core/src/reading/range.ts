// Resolves where a read starts and ends in each partition.

import type { Position, Varve } from "@varve/client";
import {
  boundIn,
  ClusterError,
  isPartitionOffsets,
  partitionsOfRange,
  type RangeBound,
  type TimeRange,
  timeRangeOf,
} from "@varve/model";
import { type Cursor, topicTagLength } from "./cursor.ts";
import type { LogEnd, LogEpochs } from "./log-epochs.ts";

/** Where a read starts. From "latest" it reads older records, and from any other place newer ones. */
export type Start = RangeBound | { readonly cursor: Cursor };

export interface RangeQuery {
  readonly topic: string;
  readonly start: Start;
  /** The partitions to read; all by default. */
  readonly partitions?: readonly number[] | undefined;
  /**
   * The only partition to read by default, since a key index keeps the wanted key there. The cursor still stands for
   * the whole topic, whose index may be turned off.
   */
  readonly keyPartition?: number | undefined;
  /** Where the range ends, exclusive. Default "latest": the last stable offsets. */
  readonly until?: RangeBound | undefined;
  /** Looks up leader epochs. Needed to resume from a client's cursor, or to give the client one. */
  readonly logs?: LogEpochs | undefined;
  /** Whether a forward read may stop at the known end below min ISR, as long as it finds records before that. */
  readonly allowPendingEnd?: boolean;
}

export interface ReadRange {
  readonly topic: string;
  /** The position at which the read starts, which lies within `bounds`. */
  readonly cursor: Cursor;
  /** The offsets to read in each partition. `end` is exclusive. */
  readonly bounds: ReadonlyMap<number, { readonly start: number; readonly end: number }>;
  readonly logEnds: readonly LogEnd[];
  /** The offsets of the forward cursor that the reader has given, which `cursor` may correct. */
  readonly resumedFrom: Cursor["offsets"] | undefined;
  /** Set if the read has two time bounds, and so skips the other records within `bounds`. */
  readonly timeRange?: TimeRange | undefined;
  /** The number of offsets after the given cursor that retention has deleted. */
  readonly expired: number;
  /** Whether records after `bounds` may have been acknowledged. Needs `allowPendingEnd`. */
  readonly isEndPending: boolean;
}

/**
 * Resolves a read request into a range of offsets per partition.
 * @throws {ClusterError} including UNKNOWN_TOPIC_OR_PARTITION, and INCONSISTENT_TOPIC_ID for a cursor of another
 * topic.
 */
export async function locateRange(varve: Varve, query: RangeQuery, signal: AbortSignal): Promise<ReadRange> {
  const { topic, start, logs, until = "latest" } = query;
  const described = await varve.admin.describeTopic(topic, { signal });
  const topicTag = described.topicId.slice(0, topicTagLength);
  const given = typeof start === "object" && "cursor" in start ? start.cursor : undefined;
  if (given !== undefined && given.topicTag !== topicTag) {
    throw new ClusterError(
      "INCONSISTENT_TOPIC_ID",
      `the cursor is for another topic, or ${topic} was deleted and created again`,
    );
  }
  const chosen = given === undefined ? query.partitions : given.isWholeTopic ? undefined : [...given.offsets.keys()];
  const selected = partitionsOfRange(chosen, { from: start, until });
  if ("problem" in selected) throw new ClusterError("INVALID_REQUEST", selected.problem);
  const selection = selected.partitions;
  const byDefault = query.keyPartition === undefined ? undefined : [query.keyPartition];
  const partitions = choosePartitions(topic, described.partitions.length, selection ?? byDefault);

  const direction = given?.direction ?? (start === "latest" ? "older" : "newer");
  const hasOffsets = start === "earliest" || given !== undefined || isPartitionOffsets(start);
  const allowPendingEnd = query.allowPendingEnd && direction === "newer" && hasOffsets;
  const lookUp = (position: Position) =>
    varve.admin.listOffsets(topic, position, { partitions, isolation: "read-committed", allowPendingEnd, signal });
  const list = async (position: Position) => (await lookUp(position)).map(({ offset }) => offset);
  const [starts, latest] = await Promise.all([list("earliest"), lookUp("latest")]);
  const ends = latest.map(({ offset }) => offset);
  const logEnds = latest.map((end) => ({ ...end, topicId: described.topicId }));
  // The new epochs come first, so that the next page notices a truncation that this one misses.
  const epochs = await logs?.latest(logEnds, signal);
  const divergences = given && (await logs?.divergences(given, logEnds, signal));
  const clamp = (offset: number | undefined, at: number) =>
    Math.min(Math.max(offset ?? ends[at]!, starts[at]!), ends[at]!);
  const resolve = async (place: RangeBound): Promise<readonly number[]> => {
    if (typeof place === "string") return (place === "earliest" ? starts : ends).map(clamp);
    return ("timestamp" in place ? await list(place) : partitions.map((each) => boundIn(place, each).offset)).map(
      clamp,
    );
  };
  const timeRange = timeRangeOf(given === undefined ? start : { timestamp: given.fromMs }, until);
  const spans =
    timeRange &&
    (await varve.raw.locateTimeRange(topic, timeRange, { partitions, isolation: "read-committed", signal }));
  const froms = spans?.map(({ from }, at) => clamp(from, at));
  const untils = spans?.map(({ until }, at) => clamp(until, at)) ?? (await resolve(until));
  const wanted =
    given === undefined
      ? (froms ?? (await resolve(start as RangeBound)))
      : partitions.map((partition) => divergences?.get(partition) ?? given.offsets.get(partition) ?? 0);
  for (const [at, partition] of partitions.entries()) {
    // A cursor that is ahead of a lagging mirror has passed records whose epoch this log may not have yet.
    if (epochs !== undefined && wanted[at]! > ends[at]!)
      epochs[partition] = Math.max(epochs[partition]!, given?.epochs?.[partition] ?? 0);
  }
  const isEndPending = latest.some(({ pendingEnd }) => pendingEnd !== undefined);
  if (isEndPending && untils.every((end, at) => Math.max(starts[at]!, wanted[at]!) >= end))
    return locateRange(varve, { ...query, allowPendingEnd: false }, signal);
  const isResumed = given?.direction === "newer";
  return {
    topic,
    cursor: {
      topicTag,
      direction,
      isWholeTopic: selection === undefined,
      epochs,
      fromMs: timeRange?.fromMs,
      // Only a divergence moves a cursor back, and not a new leader that reports an earlier end.
      offsets: new Map(
        partitions.map((partition, at) => [
          partition,
          Math.max(starts[at]!, isResumed ? wanted[at]! : Math.min(wanted[at]!, untils[at]!)),
        ]),
      ),
    },
    bounds: new Map(
      partitions.map((partition, at) => [partition, { start: (froms ?? starts)[at]!, end: untils[at]! }]),
    ),
    logEnds,
    resumedFrom: isResumed ? given.offsets : undefined,
    timeRange,
    isEndPending,
    expired: isResumed ? wanted.reduce((sum, offset, at) => sum + Math.max(0, starts[at]! - offset), 0) : 0,
  };
}

function choosePartitions(topic: string, count: number, selection: Iterable<number> | undefined): readonly number[] {
  if (selection === undefined) return Array.from({ length: count }, (_, partition) => partition);
  const chosen = [...new Set(selection)].sort((one, other) => one - other);
  if (chosen.at(-1)! < count) return chosen;
  throw new ClusterError(
    "UNKNOWN_TOPIC_OR_PARTITION",
    `topic ${topic} has partitions 0 to ${count - 1}, not ${chosen.at(-1)}`,
  );
}
