// Reads a group for a mirror or a seek that copies it, from a coordinator of any release.

import { failureOf } from "@varve/model";
import type { CommittedOffset, ExportedGroup, GroupApi, GroupHistory } from "./groups.ts";

/**
 * Exports a group's offsets and history with `GroupApi.exportGroup`. From a release without that call, it returns
 * only the offsets.
 */
export async function exportGroupOfAnyRelease(
  groups: Pick<GroupApi, "exportGroup" | "fetchOffsets">,
  groupId: string,
  signal: AbortSignal,
): Promise<ExportedGroup> {
  try {
    return await groups.exportGroup(groupId, signal);
  } catch (error) {
    if (failureOf(error).details?.reason !== "unknown-method") throw error;
    return { offsets: await groups.fetchOffsets(groupId, undefined, signal), history: undefined };
  }
}

/**
 * Guesses a group's subscription history from its offsets, for an older release that cannot export one. A member
 * commits its start in every partition that it is assigned, so a partition without an offset was added later. The
 * pattern stays unknown.
 */
export function inferHistory(offsets: readonly CommittedOffset[]): GroupHistory {
  const names = new Map(offsets.map(({ id, topicName }) => [id.topicId, topicName]));
  const topics = Array.from(names, ([topicId, topicName]) => ({ topicId, topicName, firstAddedPartition: 0 }));
  return { topics, topicPattern: undefined };
}
