// Asks the node's memory budget before a group is created or gets larger.

import { redriveProgressSuffix, throwIfFailed } from "@varve/model";
import type { MemoryGate } from "@varve/runtime";
import type { OffsetRecord } from "../records/record.ts";
import { type Group, hasClassicMembers } from "../state.ts";

/**
 * The length of metadata that a member's offset commit may carry even when memory is short, since the statistics
 * that a stream pipeline stores there vary in length.
 */
const freeMetadataLength = 512;

/**
 * The estimated memory of a group that records the progress of a redrive (sending dead letters back to their
 * topic), including its member.
 */
const redriveGroupUse = { heapBytes: 4_000 };

/**
 * Checks that the node has memory for a new group. A group that records the progress of a redrive (sending dead
 * letters back) serves an existing queue or group, so it is admitted under a laxer rule, per user.
 * @param user known in the calls that a redrive makes. All other callers count as one user.
 * @throws {ClusterError} POLICY_VIOLATION
 */
export function requireMemoryForGroup(memory: MemoryGate, groupId: string, user = ""): void {
  const what = `group ${JSON.stringify(groupId)}`;
  throwIfFailed(
    isRedrive(groupId) ? memory.rejectionOfDependency(what, user, redriveGroupUse) : memory.rejectionOfNew(what),
  );
}

/**
 * Checks that the node has memory for a group to grow.
 * @param addition what is added, for the error message, as in "another member".
 * @throws {ClusterError} POLICY_VIOLATION
 */
export function requireMemoryToGrow(memory: MemoryGate, groupId: string, addition: string): void {
  throwIfFailed(memory.rejectionOfGrowth(`${addition} of group ${JSON.stringify(groupId)}`));
}

/** How many partitions the group is known to read. */
export function partitionCountOf(group: Group | undefined): number {
  return group === undefined ? 0 : Math.max(group.offsets.size, group.owners.size);
}

/**
 * Checks that the node has memory for another member. A restarted consumer joins as a new member, often before its
 * predecessor's session has expired. So up to two members per partition count as essential, which the memory
 * budget rejects last.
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
  else throwIfFailed(memory.rejectionOfEssential(`a member of group ${JSON.stringify(groupId)}`));
}

/**
 * Checks that the node has memory for an offset commit. One that only replaces offsets always passes. The first
 * commit in a partition by a group with members counts as essential, which the memory budget rejects last. So does
 * the progress of a running redrive (sending dead letters back). Rejecting those would process the same records
 * again.
 * @throws {ClusterError} POLICY_VIOLATION
 */
export function requireMemoryForCommit(
  memory: MemoryGate,
  group: Group | undefined,
  commits: readonly OffsetRecord[],
  isTransactional: boolean,
  user?: string,
): void {
  if (commits.length === 0) return;
  if (group === undefined) return requireMemoryForGroup(memory, commits[0]!.groupId, user);
  const { groupId, offsets, pending } = group;
  const hasMembers = group.members.size > 0 || hasClassicMembers(group);
  const growing = commits.filter(({ topicName, partition, value }) =>
    offsets.growsWith(topicName, partition, value.metadata),
  );
  const isEssential = ({ value }: OffsetRecord) =>
    hasMembers && (value.metadata.length <= freeMetadataLength || isRedrive(groupId));
  const pilesUp = isTransactional && pending.size > 2 * partitionCountOf(group);
  if (pilesUp || !growing.every(isEssential)) requireMemoryToGrow(memory, groupId, "more offsets or metadata");
  else if (growing.length > 0)
    throwIfFailed(memory.rejectionOfEssential(`more offsets of group ${JSON.stringify(groupId)}`));
}

function isRedrive(groupId: string): boolean {
  return groupId.endsWith(redriveProgressSuffix);
}
