// Consumers reset their position when a leader does not know their offset or epoch. A deposed leader
// knows neither if they come from its successor, so it must not give that response.

import type { ListedOffset, OffsetLookup, Outcome } from "@varve/api";
import type { RequestContext } from "../../handler.ts";

/** Looks up each entry's end offset, which succeeds only once the controller confirms the leader. */
export async function confirmLeader<Entry extends Omit<OffsetLookup, "position">>(
  entries: readonly Entry[],
  { api, signal }: RequestContext,
): Promise<ReadonlyMap<Entry, Outcome<ListedOffset>>> {
  const lookups = entries.map(
    ({ id, leaderEpoch }): OffsetLookup => ({ id, leaderEpoch, position: { kind: "latest" } }),
  );
  const ends = lookups.length === 0 ? [] : await api.listOffsets(lookups, signal);
  return new Map(ends.map((end, at) => [entries[at]!, end]));
}
