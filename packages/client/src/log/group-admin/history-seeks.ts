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
  return entries
    .filter(({ cause }) => cause !== "interval" && cause !== "now")
    .map(({ timeMs, cause, topics }) => {
      const offsets = topics.flatMap(({ topicName: topic, positions }) =>
        positions
          .filter(({ offset, before }) => (cause === "seek" ? offset !== before : offset >= 0))
          .map(({ partition, offset, before }) => {
            return { topic, partition, offset, ...(cause === "seek" && before >= 0 && { before }) };
          }),
      );
      return { timeMs, cause, offsets };
    });
}

/**
 * Returns the offsets that undo the group's last seek. The history does not hold which records had finished ahead
 * of them, so `mayRepeat` marks those that had any.
 */
export function offsetsBeforeSeek(
  groupId: string,
  entries: readonly OffsetHistoryEntry[],
): (SeekOffset & { readonly mayRepeat: boolean })[] {
  const movesOf = ({ topics }: OffsetHistoryEntry) =>
    topics.flatMap(({ topicName: topic, positions }) =>
      positions.flatMap(({ partition, offset, before, until }) =>
        offset === before ? [] : { topic, partition, offset: before, mayRepeat: until > before },
      ),
    );
  const seek = entries.findLast((entry) => entry.cause === "seek" && movesOf(entry).length > 0);
  const offsets = seek && movesOf(seek).filter(({ offset }) => offset >= 0);
  if (offsets?.length) return offsets;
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
