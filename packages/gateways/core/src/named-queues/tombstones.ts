// Deletes the groups that have outlived their entries: one that still had workers, and one that a broker below
// feature level 6 may have recreated for a late acquire. Any node can act on such an entry's tombstone.

import type { CatalogChange } from "@varve/api";
import type { TopicId } from "@varve/client";
import { type FoundGroup, ignoreInUse } from "../queues/storage/queue-groups.ts";
import { type NamedHost, ownerOf } from "./host.ts";
import { type EntryRow, nameOf, type StoredEntry } from "./stored-entry.ts";

/**
 * The record of a deleted queue whose share group may still have to be deleted. A stored format:
 * docs/formats/named-queues.md.
 */
export interface Tombstone {
  readonly name: string;
  readonly id: string;
  readonly groupId: string;
  readonly topicId: TopicId;
}

export const tombstonePrefix = "deleted\0";

export function tombstoneKey(groupId: string, topicId: TopicId): string {
  return `${tombstonePrefix}${groupId}\0${topicId}`;
}

/**
 * Returns the write to the cluster's key-value store that marks a deleted queue's share group for
 * later cleanup. Empty if the queue has no group or topic id.
 */
export function tombstonesOf(row: EntryRow): CatalogChange[] {
  const { id, group, topicId } = row.value;
  if (group === undefined || topicId === undefined) return [];
  const tombstone: Tombstone = { name: nameOf(row), id, groupId: group.id, topicId };
  const value = new TextEncoder().encode(JSON.stringify(tombstone));
  return [{ kind: "put", key: tombstoneKey(group.id, topicId), value }];
}

/**
 * Deletes the share group that a deleted queue has left. If a new queue uses the group id, it deletes only the
 * state in the old topic.
 * @param successor the entry that has the deleted queue's name now.
 */
export async function reap(host: NamedHost, deleted: Tombstone, successor: StoredEntry | undefined): Promise<void> {
  const { queueGroups, node } = host.gateway;
  const { groupId, topicId } = deleted;
  const isForeign = ({ hasSettings, owner }: FoundGroup) => hasSettings && owner !== ownerOf(host, deleted);
  if (successor?.group?.id !== groupId)
    await queueGroups.deleteLeftover(groupId, node.signal, isForeign).catch(ignoreInUse);
  else if (successor.topicId !== topicId)
    await queueGroups.delete(groupId, ownerOf(host, successor), node.signal, [topicId]).catch(ignoreInUse);
}
