// The groups of one partition of the offsets topic, and how records change them.
//
// Compaction drops superseded records, so during a load a member's records can arrive in any
// order. Each kind of record therefore has its own map, and `replay` assumes nothing about the rest.

import type { CommittedOffset, MemberSettings } from "@varve/api";
import { ClusterError, type PartitionId, partitionKey, type TopicId } from "@varve/model";
import { groupsPerShardMax } from "./limits.ts";
import type {
  CurrentAssignment,
  GroupMetadata,
  GroupRecord,
  GroupTopic,
  PendingOffsetRecord,
  StoredClassicGroup,
  StoredOffset,
} from "./records/record.ts";

export type GroupOffset = CommittedOffset & Pick<StoredOffset, "committer" | "outputs" | "redriveEnds">;

export type PendingOffset = PendingOffsetRecord & { readonly value: NonNullable<PendingOffsetRecord["value"]> };

export interface Group {
  readonly groupId: string;
  /** Undefined for a group that has offsets but never had a member. */
  metadata: GroupMetadata | undefined;
  /** Set if the group runs, or last ran, the classic protocol. `members` is then empty. */
  classic: StoredClassicGroup | undefined;
  topics: ReadonlyMap<TopicId, GroupTopic>;
  readonly members: Map<string, MemberSettings>;
  readonly targets: Map<string, readonly PartitionId[]>;
  readonly current: Map<string, CurrentAssignment>;
  /** Index of `current` by `partitionKey`. Includes partitions that are being revoked. */
  readonly owners: Map<string, { readonly memberId: string; readonly sinceEpoch: number }>;
  /** By `offsetKey`, as the records are keyed. */
  readonly offsets: Map<string, GroupOffset>;
  /** By `pendingKey`, in the order of their writes. */
  readonly pending: Map<string, PendingOffset>;
}

/** Least recently rebalanced first. */
export type Groups = Map<string, Group>;

export function offsetKey(topicName: string, partition: number): string {
  return `${topicName}/${partition}`;
}

export function pendingKey({ producerId, topicName, partition }: Omit<PendingOffsetRecord, "kind" | "value">): string {
  return `${producerId}/${offsetKey(topicName, partition)}`;
}

function emptyGroup(groupId: string): Group {
  const maps = {
    members: new Map(),
    targets: new Map(),
    current: new Map(),
    owners: new Map(),
    offsets: new Map(),
    pending: new Map(),
  };
  return { groupId, metadata: undefined, classic: undefined, topics: new Map(), ...maps };
}

/** @throws {ClusterError} GROUP_ID_NOT_FOUND */
export function existingGroup(groups: Groups, groupId: string): Group {
  const group = groups.get(groupId);
  if (group === undefined) throw new ClusterError("GROUP_ID_NOT_FOUND", `there is no group ${JSON.stringify(groupId)}`);
  return group;
}

/** The group, or an empty one that is not stored yet. @throws {ClusterError} POLICY_VIOLATION */
export function groupOrNew(groups: Groups, groupId: string): Group {
  if (!groups.has(groupId) && groups.size >= groupsPerShardMax) {
    const message = `a partition of the offsets topic holds at most ${groupsPerShardMax} groups; delete unused ones`;
    throw new ClusterError("POLICY_VIOLATION", message);
  }
  return groups.get(groupId) ?? emptyGroup(groupId);
}

/** @throws {ClusterError} UNKNOWN_MEMBER_ID */
export function groupOfMember(groups: Groups, groupId: string, memberId: string): Group {
  const group = groups.get(groupId);
  if (group?.members.has(memberId)) return group;
  throw unknownMember(groupId, memberId);
}

export function unknownMember(groupId: string, memberId: string): ClusterError {
  return new ClusterError(
    "UNKNOWN_MEMBER_ID",
    `group ${JSON.stringify(groupId)} has no member ${JSON.stringify(memberId.slice(0, 255))}`,
  );
}

export function fencedInstance(instanceId: string | undefined): ClusterError {
  return new ClusterError(
    "FENCED_INSTANCE_ID",
    `another member has taken over the instance id ${JSON.stringify(instanceId)}`,
  );
}

export function rebalanceInProgress(): ClusterError {
  return new ClusterError("REBALANCE_IN_PROGRESS", "the group is rebalancing, so the member must rejoin");
}

export function hasClassicMembers({ classic }: Group): boolean {
  return classic !== undefined && classic.members.length > 0;
}

/** Whether a member of `Group.members` uses the classic protocol. */
export function isClassic(settings: MemberSettings | undefined): boolean {
  return settings?.classicProtocols !== undefined;
}

/** @throws {ClusterError} NON_EMPTY_GROUP */
export function requireNoMembers({ groupId, members, classic }: Group): void {
  const size = members.size + (classic?.members.length ?? 0);
  if (size === 0) return;
  const count = size === 1 ? "1 active member" : `${size} active members`;
  throw new ClusterError("NON_EMPTY_GROUP", `group ${JSON.stringify(groupId)} has ${count}`);
}

export function replay(groups: Groups, record: GroupRecord): void {
  const group = groups.get(record.groupId) ?? emptyGroup(record.groupId);
  switch (record.kind) {
    case "offset":
      put(group.offsets, offsetKey(record.topicName, record.partition), committedOffsetOf(record));
      break;
    case "pending":
      group.pending.delete(pendingKey(record));
      if (record.value !== undefined) group.pending.set(pendingKey(record), { ...record, value: record.value });
      break;
    case "classic":
      group.classic = record.value;
      break;
    case "group":
      group.metadata = record.value;
      groups.delete(record.groupId);
      break;
    case "topics":
      group.topics = new Map(record.value?.map((topic) => [topic.topicId, topic]));
      break;
    case "member":
      put(group.members, record.memberId, record.value);
      break;
    case "target":
      put(group.targets, record.memberId, record.value);
      break;
    case "current":
      replayCurrent(group, record.memberId, record.value);
      break;
  }
  const entries =
    group.offsets.size +
    group.pending.size +
    group.topics.size +
    group.members.size +
    group.targets.size +
    group.current.size;
  put(groups, record.groupId, entries === 0 && (group.metadata ?? group.classic) === undefined ? undefined : group);
}

function committedOffsetOf({
  topicName,
  partition,
  value,
}: Extract<GroupRecord, { kind: "offset" }>): GroupOffset | undefined {
  if (value === undefined) return undefined;
  const { topicId, offset, leaderEpoch, metadata, commitTimeMs, committer, outputs, redriveEnds } = value;
  return {
    id: { topicId, partition },
    topicName,
    offset,
    leaderEpoch,
    metadata,
    commitTimeMs,
    committer,
    outputs,
    redriveEnds,
  };
}

function replayCurrent({ current, owners }: Group, memberId: string, next: CurrentAssignment | undefined): void {
  const held = (assignment: CurrentAssignment | undefined) => assignment?.assigned.concat(assignment.revoking) ?? [];
  for (const key of held(current.get(memberId)).map(partitionKey)) {
    // Compaction may have dropped the record that released the partition to its next owner.
    if (owners.get(key)?.memberId === memberId) owners.delete(key);
  }
  for (const id of held(next)) owners.set(partitionKey(id), { memberId, sinceEpoch: id.sinceEpoch });
  put(current, memberId, next);
}

function put<Value>(map: Map<string, Value>, key: string, value: Value | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}
