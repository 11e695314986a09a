// The groups of one partition of the offsets topic, and how records change them.
//
// Compaction drops superseded records, so during a load a member's records can arrive in any
// order. Each kind of record therefore has its own map, and `replay` assumes nothing about the rest.

import type { MemberSettings, PartitionRepair } from "@varve/api";
import { ClusterError, type PartitionId, partitionKey, type TopicId } from "@varve/model";
import { EntityAmounts, limitMessage } from "@varve/runtime";
import {
  classicBytes,
  currentBytes,
  entryBytes,
  groupBytes,
  mapBytes,
  memberBytes,
  metadataBytes,
  pendingBytes,
  repairBytes,
  targetBytes,
  textBytes,
  topicsBytes,
} from "./heap-bytes.ts";
import { groupsPerShardMax } from "./limits.ts";
import { OffsetHistory } from "./offset-history.ts";
import { OffsetTable } from "./offset-table.ts";
import type {
  CurrentAssignment,
  GroupMetadata,
  GroupRecord,
  GroupTopic,
  PendingOffsetRecord,
  StoredClassicGroup,
} from "./records/record.ts";

export type PendingOffset = PendingOffsetRecord & { readonly value: NonNullable<PendingOffsetRecord["value"]> };

/**
 * One consumer group's state in memory. Do not keep a reference to one of its maps across a write: `replay`
 * replaces a map when it becomes empty or gets its first entry.
 */
export interface Group {
  readonly groupId: string;
  /** The group's epoch and other group-wide fields. Undefined for a group that has offsets but never had a member. */
  metadata: GroupMetadata | undefined;
  /** Set if the group runs, or last ran, the classic protocol. `members` is then empty. */
  classic: StoredClassicGroup | undefined;
  topics: ReadonlyMap<TopicId, GroupTopic>;
  members: ReadonlyMap<string, MemberSettings>;
  targets: ReadonlyMap<string, readonly PartitionId[]>;
  current: ReadonlyMap<string, CurrentAssignment>;
  /**
   * The member that holds each partition, by `partitionKey`. It indexes `current`, and includes partitions that
   * are being revoked.
   */
  owners: ReadonlyMap<string, { readonly memberId: string; readonly sinceEpoch: number }>;
  readonly offsets: OffsetTable;
  /** Undefined while it has no entry. */
  offsetHistory: OffsetHistory | undefined;
  /** The offsets that wait for their transactions, by `pendingKey`, in the order of their writes. */
  pending: ReadonlyMap<string, PendingOffset>;
  /** The running repairs, by `offsetKey`. */
  repairs: ReadonlyMap<string, PartitionRepair>;
  /** An estimate of the heap that the whole group retains. */
  heapBytes: number;
}

/**
 * The groups of one partition of the offsets topic by id, least recently rebalanced first. Only `replay` changes
 * the map.
 */
export class Groups extends Map<string, Group> {
  /** The groups that have a member, or any record of one. The others are idle. */
  readonly active: Set<Group> = new Set();
  /**
   * A counter that rises when a group without members changes, and when a group loses its last member or gets its
   * first.
   */
  idleVersion = 0;
  /** The estimated heap of all groups together. */
  heapBytes = 0;
  /** How many topics each group subscribes to. */
  readonly topicCounts: EntityAmounts = new EntityAmounts();

  idle(): Group[] {
    return [...this.values()].filter((group) => !this.active.has(group));
  }
}

/** The one empty map that all groups share in place of their own empty maps, each of which would take 200 bytes. */
const none: ReadonlyMap<never, never> = new Map<never, never>();

export function offsetKey(topicName: string, partition: number): string {
  return `${topicName}/${partition}`;
}

export function pendingKey({ producerId, topicName, partition }: Omit<PendingOffsetRecord, "kind" | "value">): string {
  return `${producerId}/${offsetKey(topicName, partition)}`;
}

export function emptyGroup(groupId: string): Group {
  return {
    groupId,
    metadata: undefined,
    classic: undefined,
    topics: none,
    members: none,
    targets: none,
    current: none,
    owners: none,
    offsets: new OffsetTable(),
    offsetHistory: undefined,
    pending: none,
    repairs: none,
    heapBytes: groupBytes + textBytes(groupId),
  };
}

/**
 * Returns a group that must exist.
 * @throws {ClusterError} GROUP_ID_NOT_FOUND
 */
export function existingGroup(groups: Groups, groupId: string): Group {
  const group = groups.get(groupId);
  if (group === undefined) throw new ClusterError("GROUP_ID_NOT_FOUND", `there is no group ${JSON.stringify(groupId)}`);
  return group;
}

/** The group, or an empty one that is not stored yet. @throws {ClusterError} POLICY_VIOLATION */
export function groupOrNew(groups: Groups, groupId: string): Group {
  if (!groups.has(groupId) && groups.size >= groupsPerShardMax) {
    const place = "the group's partition of the offsets topic";
    throw new ClusterError("POLICY_VIOLATION", limitMessage("groups", place, groupsPerShardMax));
  }
  return groups.get(groupId) ?? emptyGroup(groupId);
}

/**
 * Returns a group that must have this member.
 * @throws {ClusterError} UNKNOWN_MEMBER_ID
 */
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

/**
 * Checks that a group has no members.
 * @throws {ClusterError} NON_EMPTY_GROUP
 */
export function requireNoMembers({ groupId, members, classic }: Group): void {
  const size = members.size + (classic?.members.length ?? 0);
  if (size === 0) return;
  const count = size === 1 ? "1 active member" : `${size} active members`;
  throw new ClusterError("NON_EMPTY_GROUP", `group ${JSON.stringify(groupId)} has ${count}`);
}

export function replay(groups: Groups, record: GroupRecord): void {
  const stored = groups.get(record.groupId);
  const group = stored ?? emptyGroup(record.groupId);
  const bytesBefore = stored?.heapBytes ?? 0;
  const wasActive = isActive(group);
  apply(group, record);
  if (record.kind === "topics")
    groups.topicCounts.set(
      group.groupId,
      record.value?.filter((topic) => topic.unsubscribedAtMs === undefined).length ?? 0,
    );
  const hasMembers = isActive(group);
  const entries = group.offsets.size + group.pending.size + group.repairs.size + group.topics.size;
  const exists = hasMembers || entries > 0 || (group.metadata ?? group.classic ?? group.offsetHistory) !== undefined;
  if (stored === undefined && !exists) return;
  if (!exists || record.kind === "group") groups.delete(group.groupId);
  if (exists) groups.set(group.groupId, group);
  groups.heapBytes += (exists ? group.heapBytes : 0) - bytesBefore;
  if (wasActive && hasMembers) return;
  groups.idleVersion += 1;
  if (hasMembers) groups.active.add(group);
  else groups.active.delete(group);
}

function isActive(group: Group): boolean {
  return group.members.size + group.targets.size + group.current.size > 0 || hasClassicMembers(group);
}

function apply(group: Group, record: GroupRecord): void {
  switch (record.kind) {
    case "offset":
      group.heapBytes -= group.offsets.heapBytes;
      if (record.value === undefined) group.offsets.delete(record.topicName, record.partition);
      else group.offsets.set(record.topicName, record.partition, record.value);
      group.heapBytes += group.offsets.heapBytes;
      break;
    case "pending": {
      const key = pendingKey(record);
      const others = putCounted<PendingOffset>(group, group.pending, key, undefined, pendingBytes);
      const offset = record.value && { ...record, value: record.value };
      group.pending = putCounted<PendingOffset>(group, others, key, offset, pendingBytes);
      break;
    }
    case "repair": {
      const key = offsetKey(record.topicName, record.partition);
      group.repairs = putCounted(group, group.repairs, key, record.value, repairBytes);
      break;
    }
    case "classic":
      group.heapBytes += classicBytes(record.value) - classicBytes(group.classic);
      group.classic = record.value;
      break;
    case "group":
      group.heapBytes += metadataBytes(record.value) - metadataBytes(group.metadata);
      group.metadata = record.value;
      break;
    case "history": {
      const history = group.offsetHistory ?? new OffsetHistory();
      group.heapBytes -= history.heapBytes;
      history.set(record.slot, record.value);
      group.heapBytes += history.heapBytes;
      group.offsetHistory = history.newest && history;
      break;
    }
    case "topics":
      group.heapBytes -= topicsBytes(group.topics);
      group.topics = record.value?.length ? new Map(record.value.map((topic) => [topic.topicId, topic])) : none;
      group.heapBytes += topicsBytes(group.topics);
      break;
    case "member":
      group.members = putCounted(group, group.members, record.memberId, record.value, memberBytes);
      break;
    case "target":
      group.targets = putCounted(group, group.targets, record.memberId, record.value, targetBytes);
      break;
    case "current":
      applyCurrent(group, record.memberId, record.value);
      break;
  }
}

function applyCurrent(group: Group, memberId: string, next: CurrentAssignment | undefined): void {
  const held = (assignment: CurrentAssignment | undefined) => assignment?.assigned.concat(assignment.revoking) ?? [];
  for (const key of held(group.current.get(memberId)).map(partitionKey)) {
    // Compaction may have dropped the record that released the partition to its next owner.
    if (group.owners.get(key)?.memberId === memberId) group.owners = put(group.owners, key, undefined);
  }
  for (const id of held(next))
    group.owners = put(group.owners, partitionKey(id), { memberId, sinceEpoch: id.sinceEpoch });
  group.current = putCounted(group, group.current, memberId, next, currentBytes);
}

/** Sets or deletes an entry in one of a group's maps, as `put` does, and updates the group's estimated heap. */
function putCounted<Value>(
  group: Group,
  map: ReadonlyMap<string, Value>,
  key: string,
  value: Value | undefined,
  bytesOf: (value: Value) => number,
): ReadonlyMap<string, Value> {
  const bytesIn = (entries: typeof map) =>
    (entries.size === 0 ? 0 : mapBytes) + (entries.has(key) ? entryBytes(key) + bytesOf(entries.get(key)!) : 0);
  group.heapBytes -= bytesIn(map);
  const next = put(map, key, value);
  group.heapBytes += bytesIn(next);
  return next;
}

/** Sets or deletes an entry. @returns the map that replaces `map`, which is mostly `map` itself. */
function put<Value>(
  map: ReadonlyMap<string, Value>,
  key: string,
  value: Value | undefined,
): ReadonlyMap<string, Value> {
  if (map.size === 0) return value === undefined ? none : new Map([[key, value]]);
  const own = map as Map<string, Value>;
  if (value === undefined) own.delete(key);
  else own.set(key, value);
  return own.size === 0 ? none : own;
}
