// Asks the node's memory budget before a group is created or gets larger.

import { redriveProgressSuffix, throwIfFailed } from "@varve/model";
import type { MemoryGate } from "@varve/runtime";
import type { OffsetRecord } from "../records/record.ts";
import type { Group } from "../state.ts";

/**
 * The length of metadata that a member's offset commit may carry even when memory is short, since the statistics
 * that a stream pipeline stores there vary in length.
 */
const freeMetadataLength = 512;

/**
 * Checks that the node has memory for a new group. One that records the progress of a redrive (sending dead letters
 * back) counts as existing work, since it serves an existing queue or group.
 * @throws {ClusterError} POLICY_VIOLATION
 */
export function requireMemoryForGroup(memory: MemoryGate, groupId: string): void {
  const what = `group ${JSON.stringify(groupId)}`;
  throwIfFailed(isRedrive(groupId) ? memory.rejectionOfGrowth(what) : memory.rejectionOfNew(what));
}

/**
 * Checks that the node has memory for a group to grow by more than its work needs, which counts as new state.
 * @param addition what is added, for the error message, as in "another member".
 * @throws {ClusterError} POLICY_VIOLATION
 */
export function requireMemoryToGrow(memory: MemoryGate, groupId: string, addition: string): void {
  throwIfFailed(memory.rejectionOfNew(`${addition} of group ${JSON.stringify(groupId)}`));
}

/** How many partitions the group is known to read. */
export function partitionCountOf(group: Group | undefined): number {
  return group === undefined ? 0 : Math.max(group.offsets.size, group.owners.size);
}

/**
 * Checks that the node has memory for another member. A restarted consumer joins as a new member, often before its
 * predecessor's session has expired. So up to two members per partition count as existing work.
 * @param memberCount without the joining member.
 * @throws {ClusterError} POLICY_VIOLATION
 */
export function requireMemoryForMember(
  memory: MemoryGate,
  groupId: string,
  memberCount: number,
  partitionCount: number,
): void {
  if (memberCount >= 2 * Math.max(1, partitionCount)) requireMemoryToGrow(memory, groupId, "another member");
  else throwIfFailed(memory.rejectionOfGrowth(`a member of group ${JSON.stringify(groupId)}`));
}

/**
 * Checks that the node has memory for an offset commit. One that only replaces offsets always passes. The first
 * commit in a partition counts as existing work, and so does the progress of a running redrive. Rejecting those
 * would process the same records again.
 * @throws {ClusterError} POLICY_VIOLATION
 */
export function requireMemoryForCommit(
  memory: MemoryGate,
  group: Group | undefined,
  commits: readonly OffsetRecord[],
  isTransactional: boolean,
): void {
  if (commits.length === 0) return;
  if (group === undefined) return requireMemoryForGroup(memory, commits[0]!.groupId);
  const { groupId, offsets, pending } = group;
  const growing = commits.filter(({ topicName, partition, value }) =>
    offsets.growsWith(topicName, partition, value.metadata),
  );
  const isNeeded = ({ value }: OffsetRecord) => value.metadata.length <= freeMetadataLength || isRedrive(groupId);
  const pilesUp = isTransactional && pending.size > 2 * partitionCountOf(group);
  if (pilesUp || !growing.every(isNeeded)) requireMemoryToGrow(memory, groupId, "more offsets or metadata");
  else if (growing.length > 0)
    throwIfFailed(memory.rejectionOfGrowth(`more offsets of group ${JSON.stringify(groupId)}`));
}

function isRedrive(groupId: string): boolean {
  return groupId.endsWith(redriveProgressSuffix);
}
