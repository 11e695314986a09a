// The joins, leaves and seeks in a group's offset history, and the seek targets that come from that history.

import type { OffsetHistoryCause, OffsetHistoryEntry } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { resolverOf } from "./offset-history.ts";
import type { SeekOffset } from "./seek-target.ts";

/** A join, leave or seek of a group, or the "start" that stored its first offsets. */
export interface GroupEvent {
  /** In Unix milliseconds. */
  readonly timeMs: number;
  readonly cause: OffsetHistoryCause;
  /** The committed offsets after the event. A seek lists those that it moved, each with its offset `before`, if any. */
  readonly offsets: readonly (TopicPartition & { readonly offset: number; readonly before?: number })[];
}

export function eventsOf(entries: readonly OffsetHistoryEntry[]): GroupEvent[] {
  const events = entries.filter(({ cause }) => cause !== "interval" && cause !== "now");
  return events.map((entry) => {
    const { timeMs, cause } = entry;
    const offsets = listedPositions(entry).map(({ topic, partition, offset, before }) => {
      return { topic, partition, offset, ...(cause === "seek" && before >= 0 && { before }) };
    });
    return { timeMs, cause, offsets };
  });
}

/** Returns the positions that a seek has moved, or for another entry those that have an offset. */
function listedPositions({ cause, topics }: OffsetHistoryEntry) {
  return topics
    .flatMap(({ topicName: topic, positions }) => positions.map((position) => ({ topic, ...position })))
    .filter(({ offset, before }) => (cause === "seek" ? offset !== before : offset >= 0));
}

/**
 * Returns the offsets that undo the group's last seek. The history does not hold which records had finished ahead
 * of them, so `mayRepeat` marks those that had any.
 */
export function offsetsBeforeSeek(
  groupId: string,
  entries: readonly OffsetHistoryEntry[],
): (SeekOffset & { readonly mayRepeat: boolean })[] {
  const seeks = entries.filter(({ cause }) => cause === "seek").map(listedPositions);
  const offsets = (seeks.findLast((moves) => moves.length > 0) ?? []).flatMap(({ topic, partition, before, until }) =>
    before < 0 ? [] : { topic, partition, offset: before, mayRepeat: until > before },
  );
  if (offsets.length > 0) return offsets;
  throw new ClusterError("INVALID_CONFIG", `the history of group ${groupId} has no seek that replaced an offset`);
}

/** Returns the offsets from which the group gets everything that it has handled since a time. None moves ahead. */
export function offsetsHandledAt(
  groupId: string,
  entries: readonly OffsetHistoryEntry[],
  timeMs: number,
  committed: readonly SeekOffset[],
): SeekOffset[] {
  return [...Map.groupBy(committed, ({ topic }) => topic)].flatMap(([topic, own]) => {
    const find = resolverOf(groupId, entries, topic, timeMs, entries.at(-1)!.timeMs);
    return own.map(({ partition, offset }) => ({ topic, partition, offset: Math.min(offset, find(partition).from) }));
  });
}
