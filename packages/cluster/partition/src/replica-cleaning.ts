// Summarizes how far a partition's replicas have compacted their logs. The leader sends the
// summary to its followers. Why: docs/decisions/0016-compaction.md.

import type { CleaningProgress, ReplicaCleaning } from "@varve/log";
import type { NodeId, Offset } from "@varve/model";

/**
 * Summarizes how far a partition's replicas have compacted their logs.
 * @param followers all assigned ones, in the ISR or not. One that has not reported in this epoch may still hold
 * any deleted key.
 * @param reports may name a new replica before the leader's metadata does.
 * @returns undefined if no replica has begun to compact.
 */
export function summarizeCleaning(
  leader: CleaningProgress,
  followers: readonly NodeId[],
  reports: ReadonlyMap<NodeId, { readonly cleanedOffset: number; readonly isReplicating: boolean }>,
): ReplicaCleaning | undefined {
  const offsets = followers.map((node) => reports.get(node)?.cleanedOffset ?? 0);
  for (const { isReplicating, cleanedOffset } of reports.values()) if (isReplicating) offsets.push(cleanedOffset);
  const targetOffset = Math.max(leader.targetOffset, ...offsets) as Offset;
  return targetOffset === 0
    ? undefined
    : { targetOffset, cleanedByAll: Math.min(leader.cleanedOffset, ...offsets) as Offset };
}
