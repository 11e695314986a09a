// Measures the lag, topics and dead letters of the groups in a list.

import type { GroupSummary } from "@varve/client";
import { redriveProgressSuffix } from "@varve/model";
import type { GroupLetters, GroupRow } from "@varve/rest-api";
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
  const lags = await knownLags.of(caller, groups, lastKnown);
  return groups.map((group) => ({ ...group, lag: null, topics: [], ...lags.get(group.groupId) }));
}

const knownLetters = new KnownFigures(async ({ groups, queues }, groupId, signal) => {
  const { deadLetterTopic } = await groups.describe(groupId, { signal });
  return queues.countDeadLetters(groupId, { deadLetterTopic, signal });
});

/** The groups that are known to have dead letters, the most first. */
export async function lettersOf(
  caller: Caller,
  groups: readonly GroupSummary[],
  lastKnown: boolean,
): Promise<readonly GroupLetters[]> {
  // A count reads the progress of the group's redrives. Denials would fill the audit log on each poll.
  const named = groups.flatMap(({ groupId, deadLetterTopic }) =>
    deadLetterTopic && caller.permissions.allows("describe", { type: "group", name: groupId + redriveProgressSuffix })
      ? { groupId, deadLetterTopic }
      : [],
  );
  const counts = await knownLetters.of(caller, named, lastKnown);
  return named
    .flatMap((group) => {
      const { count = 0, isExact = false } = counts.get(group.groupId) ?? {};
      return count > 0 ? { ...group, count, isExact } : [];
    })
    .sort((one, other) => other.count - one.count);
}
