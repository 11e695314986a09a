// The space that leaders have announced for delayed jobs which are in the log, but which their queues have not
// read.

import type { QueueStateWrite } from "@varve/api";
import { type PartitionId, partitionKey } from "@varve/model";
import type { ShardState } from "./state.ts";

export interface Space {
  bytes: number;
  /** The number of jobs whose id or outcome the coordinator will have to track. */
  entries: number;
}

interface GroupSpace extends Space {
  readonly partitions: Map<string, Space & { readonly id: PartitionId }>;
}

const none: Readonly<Space> = { bytes: 0, entries: 0 };

/**
 * The space that a coordinator sets aside for delayed jobs which are in the log, but which their queues have not
 * read yet. Nothing here is stored: every leader's state write repeats its figures, so a new coordinator soon has
 * them.
 */
export class UnreadSpace {
  readonly total: Space = { ...none };
  readonly #groups = new Map<string, GroupSpace>();

  of(groupId: string): Readonly<Space> {
    return this.#groups.get(groupId) ?? none;
  }

  update({ groupId, id, unreadBytes = 0, unreadEntries = 0 }: QueueStateWrite): void {
    if (unreadBytes > 0 || this.#groups.has(groupId))
      this.#set(groupId, id, { bytes: unreadBytes, entries: unreadEntries });
  }

  /**
   * Frees the space that was set aside for the unread delayed jobs of deleted groups and topics. Call after their
   * state was deleted.
   */
  forgetDeleted({ groups }: ShardState): void {
    for (const [groupId, { partitions }] of this.#groups) {
      for (const { id } of partitions.values())
        if (!groups.get(groupId)?.topics.has(id.topicId)) this.#set(groupId, id, none);
    }
  }

  #set(groupId: string, id: PartitionId, space: Readonly<Space>): void {
    const group: GroupSpace = this.#groups.get(groupId) ?? { ...none, partitions: new Map() };
    const key = partitionKey(id);
    const before = group.partitions.get(key) ?? none;
    for (const sum of [group, this.total]) {
      sum.bytes += space.bytes - before.bytes;
      sum.entries += space.entries - before.entries;
    }
    if (space.bytes + space.entries > 0) group.partitions.set(key, { ...space, id });
    else group.partitions.delete(key);
    if (group.partitions.size > 0) this.#groups.set(groupId, group);
    else this.#groups.delete(groupId);
  }
}
