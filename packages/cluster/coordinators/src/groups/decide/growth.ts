// Asks the node's memory budget before a group is created or gets larger.

import { ClusterError, type Failure } from "@varve/model";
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

/**
 * A commit that only replaces offsets always passes. So does the first commit of a group with members in a
 * partition, without which it would process the same records again and again.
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
  const { groupId, offsets, pending, owners } = group;
  const hasMembers = group.members.size > 0 || hasClassicMembers(group);
  const grows = ({ topicName, partition, value: { metadata } }: OffsetRecord) =>
    (!hasMembers || metadata.length > freeMetadataLength) && offsets.growsWith(topicName, partition, metadata);
  const pilesUp = isTransactional && pending.size > 2 * Math.max(offsets.size, owners.size);
  if (pilesUp || commits.some(grows)) requireMemoryToGrow(memory, groupId, "more offsets or metadata");
}

function throwIfRejected(failure: Failure | undefined): void {
  if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
}
