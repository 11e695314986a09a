// The offsets from which the log has yet to be read for offline sessions, and which retention must therefore keep.

import type { HeldOffsets } from "@varve/api";
import type { Gateway } from "@varve/gateway";
import { offsetIn } from "../session/matching.ts";
import type { SessionState } from "./stored-session.ts";

/** The offset that marks a partition in which a session does not hold back retention. */
const unheld = Number.MAX_SAFE_INTEGER;

/**
 * A lower bound of the unread offsets of many offline sessions, by topic and partition. They share one, since a
 * cursor for each would be large.
 */
export type UnreadFloor = Map<string, readonly number[]>;

/**
 * Returns the offsets from which retention must keep records for an offline session, which are those of its stored
 * cursor. Nothing is kept in a partition where the cursor has reached one of the session's own messages: retention
 * may end the session there, whatever memory the node has.
 */
export function unreadOffsets(
  { topicOf }: Gateway,
  topics: readonly string[],
  { cursor, deliveries }: Pick<SessionState, "cursor" | "deliveries">,
): HeldOffsets {
  const unread = new Map<string, number[]>();
  for (const name of topics) {
    const topic = topicOf(name);
    const length = topic?.partitionCount ?? 0;
    const offsets = Array.from({ length }, (_, partition) => offsetIn(cursor, topic!.topicId, partition));
    unread.set(name, offsets);
  }
  for (const { source } of deliveries) {
    if (source === undefined || !("offset" in source)) continue;
    const offsets = unread.get(source.topic);
    if (source.offset <= (offsets?.[source.partition] ?? -1)) offsets![source.partition] = unheld;
  }
  return unread;
}

/** Lowers a shared bound on unread offsets, so that retention also keeps whatever `unread` needs. */
export function lowerTo(floor: UnreadFloor, unread: HeldOffsets): void {
  for (const [name, offsets] of unread) {
    const known = floor.get(name) ?? offsets;
    const lowest = known.slice(0, offsets.length).map((offset, at) => Math.min(offset, offsets[at]!));
    floor.set(name, lowest);
  }
}

/** Combines two lower bounds of the same session's unread offsets, and keeps only what both need. */
export function tighterOf(one: HeldOffsets, other: HeldOffsets): HeldOffsets {
  const tighter = new Map<string, number[]>();
  for (const [name, offsets] of one) {
    const others = other.get(name);
    const highest = others && offsets.map((offset, at) => Math.max(offset, others[at] ?? 0));
    if (highest !== undefined) tighter.set(name, highest);
  }
  return tighter;
}
