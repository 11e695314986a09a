// A standing fetch is one request to which the broker keeps responding while the consumer is at the end of all its
// partitions. These rules say when the consumer asks for one, and when it lets one go on.

import type { FetchEntry } from "@varve/api";
import type { PartitionPosition } from "./position.ts";

/** One partition of a fetch that is in flight. */
export interface PartitionFetch {
  readonly position: PartitionPosition;
  /** For a standing fetch, it starts after the last push. */
  entry: FetchEntry;
}

/**
 * Whether a fetch may be a standing one for this partition. It may not if it checks for truncation, stops at an end
 * that `until` sets, or avoids followers for a while.
 */
export function mayStand({ position, entry }: PartitionFetch): boolean {
  return entry.from === position.fetchFrom && position.end === undefined && entry.isLeaderOnly !== true;
}

/**
 * Puts the partitions of a standing fetch in flight again, after a push was applied to them. That requires each to
 * be exactly where the broker goes on, and to be due for a fetch.
 * @returns false if the fetch must stop. Its later responses are then ignored, and a new fetch reads their records.
 */
export function continueStanding(
  requested: readonly PartitionFetch[],
  nowMs: number,
  bufferedBytesMax: number,
): boolean {
  const isInStep = ({ position }: PartitionFetch) =>
    position.fetchFrom === position.readableEnd && position.wantsFetch(nowMs, bufferedBytesMax);
  if (!requested.every(isInStep)) return false;
  for (const fetch of requested) {
    const { position, entry } = fetch;
    if (entry.from !== position.fetchFrom) fetch.entry = { ...entry, from: position.fetchFrom };
    position.fetching = fetch.entry;
    position.sentMs = nowMs;
  }
  return true;
}
