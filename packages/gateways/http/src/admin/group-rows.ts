// Adds each group's lag and topics to a list of groups.

import type { GroupSummary } from "@varve/client";
import type { GroupRow } from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import { KnownFigures } from "./known-figures.ts";

const knownLags = new KnownFigures(async ({ groups }, groupId, signal) => {
  const { lag, partitions } = await groups.lag(groupId, { signal, findHeld: false });
  return { lag, topics: [...new Set(partitions.map(({ topic }) => topic))] };
});

export async function withLag(
  caller: Caller,
  groups: readonly GroupSummary[],
  lastKnown: boolean,
): Promise<readonly GroupRow[]> {
  const lags = await knownLags.of(
    caller,
    groups.map(({ groupId }) => groupId),
    lastKnown,
  );
  return groups.map((group) => ({ ...group, lag: null, topics: [], ...lags.get(group.groupId) }));
}
