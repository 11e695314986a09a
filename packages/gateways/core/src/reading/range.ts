// Resolves where a read starts and ends in each partition.

import type { Position, Varve } from "@varve/client";
import { ClusterError, type LogPlace } from "@varve/model";
import { type Cursor, topicTagLength } from "./cursor.ts";
import type { LogEpochs } from "./log-epochs.ts";

/**
 * Where a read starts. From "latest" it reads older records, and from any other place newer ones. `offsets` also
 * selects the partitions to read.
 */
export type Start = LogPlace | { readonly offsets: ReadonlyMap<number, number> } | { readonly cursor: Cursor };

export interface RangeQuery {
  readonly topic: string;
  readonly start: Start;
  /** The partitions to read; all by default. */
  readonly partitions?: readonly number[] | undefined;
  /** Where the range ends, exclusive. Default "latest": the last stable offsets. */
  readonly until?: LogPlace | undefined;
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
  const explicit = given?.offsets ?? (typeof start === "object" && "offsets" in start ? start.offsets : undefined);
  const selection = given?.isWholeTopic ? undefined : (explicit?.keys() ?? query.partitions);
  const partitions = choosePartitions(topic, described.partitions.length, selection);

  const direction = given?.direction ?? (start === "latest" ? "older" : "newer");
  const allowPendingEnd = query.allowPendingEnd && direction === "newer" && (start === "earliest" || !!explicit);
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
  const resolve = async (place: LogPlace): Promise<readonly number[]> => {
    if (typeof place === "string") return (place === "earliest" ? starts : ends).map(clamp);
    return ("offset" in place ? partitions.map(() => place.offset) : await list(place)).map(clamp);
  };
  const untils = await resolve(until);
  const wanted =
    explicit === undefined
      ? await resolve(start as LogPlace)
      : partitions.map((partition) => divergences?.get(partition) ?? explicit.get(partition) ?? 0);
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
      // Only a divergence moves a cursor back, and not a new leader that reports an earlier end.
      offsets: new Map(
        partitions.map((partition, at) => [
          partition,
          Math.max(starts[at]!, isResumed ? wanted[at]! : Math.min(wanted[at]!, untils[at]!)),
        ]),
      ),
    },
    bounds: new Map(partitions.map((partition, at) => [partition, { start: starts[at]!, end: untils[at]! }])),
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
