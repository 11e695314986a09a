// Estimates the heap that each part of a group retains in V8 without pointer compression.
// test/groups/memory.test.ts compares the estimates with the real heap.

import type { MemberSettings, PartitionRepair } from "@varve/api";
import type { PartitionId } from "@varve/model";
import type {
  CurrentAssignment,
  GroupMetadata,
  GroupTopic,
  HistoryEntry,
  PendingOffsetRecord,
  StoredClassicGroup,
  StoredOffset,
} from "./records/record.ts";

/** The estimated heap of a group without any state, not counting its id. */
export const groupBytes = 278;
/** The estimated heap of a `Map`, not counting its entries. */
export const mapBytes = 150;
const wideCharacter = /[\u0100-\uffff]/;

export function textBytes(text: string | undefined): number {
  return text ? 20 + text.length * (wideCharacter.test(text) ? 2 : 1) : 0;
}

export function entryBytes(key: string): number {
  return 40 + textBytes(key);
}

export function offsetDetailsBytes(
  { metadata, outputs, redriveEnds }: Pick<StoredOffset, "metadata" | "outputs" | "redriveEnds">,
  memberId: string | undefined,
): number {
  const outputBytes = listBytes(outputs, ({ writers }) => 160 + 80 * writers.length);
  return 104 + textBytes(metadata) + textBytes(memberId) + outputBytes + listBytes(redriveEnds, () => 110);
}

export function pendingBytes({ groupId, topicName, value }: PendingOffsetRecord): number {
  const details = value === undefined ? 0 : offsetDetailsBytes(value, value.committer?.memberId);
  return 100 + textBytes(groupId) + textBytes(topicName) + details;
}

export function repairBytes({ id, finished, firsts, renewed }: PartitionRepair): number {
  return listBytes([id, finished, firsts, renewed], textBytes);
}

export function metadataBytes(metadata: GroupMetadata | undefined): number {
  if (metadata === undefined) return 0;
  const namesBytes = textBytes(metadata.lastPattern) + textBytes(metadata.deadLetterTopic);
  return 50 + namesBytes + listBytes(metadata.rebalances, ({ detail }) => 140 + textBytes(detail));
}

export function historyEntryBytes(entry: HistoryEntry | undefined): number {
  return entry === undefined ? 0 : 170 + entry.positions.length;
}

export function topicsBytes(topics: ReadonlyMap<unknown, GroupTopic>): number {
  return topics.size === 0 ? 0 : mapBytes + listBytes([...topics.values()], (one) => 160 + textBytes(one.topicName));
}

/** The estimated heap of a member, including its session and the copy of its subscription in `subscriptionKey`. */
export function memberBytes(settings: MemberSettings): number {
  const { topicNames, topicPattern, instanceId, clientId, clientHost, rackId, classicProtocols = [] } = settings;
  const texts = [topicPattern, topicPattern, instanceId, clientId, clientHost, rackId, ...classicProtocols];
  return 1_100 + listBytes(texts, textBytes) + listBytes(topicNames, (name) => 2 * textBytes(name));
}

export function targetBytes(target: readonly PartitionId[]): number {
  return 100 + 52 * target.length;
}

/** The estimated heap of a member's current assignment, including the partitions' entries in `Group.owners`. */
export function currentBytes({ assigned, revoking }: CurrentAssignment): number {
  return 350 + 150 * (assigned.length + revoking.length);
}

/**
 * The estimated heap of a classic group and its members. `ClassicMembership` counts their subscriptions and
 * assignments.
 */
export function classicBytes(classic: StoredClassicGroup | undefined): number {
  if (classic === undefined) return 0;
  const { protocolType, protocolName, leaderId, members } = classic;
  const runningBytes = members.length === 0 ? 0 : 1_200 + 1_000 * members.length;
  return 60 + listBytes([protocolType, protocolName, leaderId], textBytes) + runningBytes;
}

function listBytes<Item>(items: readonly Item[] | undefined, bytesOf: (item: Item) => number): number {
  return items?.reduce((sum, item) => sum + 8 + bytesOf(item), 48) ?? 0;
}
