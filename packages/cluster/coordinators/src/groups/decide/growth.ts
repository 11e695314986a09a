// Asks the node's memory budget before a group is created or gets larger.

import { ClusterError, type Failure, redriveProgressSuffix } from "@varve/model";
import type { MemoryGate } from "@varve/runtime";
import type { OffsetRecord } from "../records/record.ts";
import { type Group, hasClassicMembers } from "../state.ts";

/** Members may always commit this much metadata, since a pipeline's notes vary in length. */
const freeMetadataLength = 512;

/** @throws {ClusterError} POLICY_VIOLATION */
export function requireMemoryForGroup(memory: MemoryGate, groupId: string): void {
  throwIfRejected(memory.rejectionOfNew(`group ${JSON.stringify(groupId)}`));
}

/** @param addition as in "another member". @throws {ClusterError} POLICY_VIOLATION */
export function requireMemoryToGrow(memory: MemoryGate, groupId: string, addition: string): void {
  throwIfRejected(memory.rejectionOfGrowth(`${addition} of group ${JSON.stringify(groupId)}`));
}

/** How many partitions the group is known to read. */
export function partitionCountOf(group: Group | undefined): number {
  return group === undefined ? 0 : Math.max(group.offsets.size, group.owners.size);
}

/**
 * A restarted consumer joins as a new member, often before its predecessor's session has expired.
 * So a group may always have two members for each of its partitions.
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
}

/**
 * A commit that only replaces offsets always passes. So does the first commit of a group with members in a
 * partition, without which it would process the same records again and again. A redrive's progress
 * passes too, since it belongs to an existing queue or group.
 * @throws {ClusterError} POLICY_VIOLATION
 */
export function requireMemoryForCommit(
  memory: MemoryGate,
  group: Group | undefined,
  commits: readonly OffsetRecord[],
  isTransactional: boolean,
): void {
  if (commits.length === 0 || commits[0]!.groupId.endsWith(redriveProgressSuffix)) return;
  if (group === undefined) return requireMemoryForGroup(memory, commits[0]!.groupId);
  const { groupId, offsets, pending } = group;
  const hasMembers = group.members.size > 0 || hasClassicMembers(group);
  const grows = ({ topicName, partition, value: { metadata } }: OffsetRecord) =>
    (!hasMembers || metadata.length > freeMetadataLength) && offsets.growsWith(topicName, partition, metadata);
  const pilesUp = isTransactional && pending.size > 2 * partitionCountOf(group);
  if (pilesUp || commits.some(grows)) requireMemoryToGrow(memory, groupId, "more offsets or metadata");
}

function throwIfRejected(failure: Failure | undefined): void {
  if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
}
