// Deletes the SDK's abandoned groups when a new group needs their place. They do not expire, so nothing else
// bounds them. A group goes only after health has reported it for one interval of the expiry check.

import { type Clock, deletionTimeMs, forEachInSlices } from "@varve/runtime";
import type { ReplicatedState } from "../shard/index.ts";
import { deleteGroup, isIndispensable } from "./decide/delete.ts";
import { isSdkGroup } from "./decide/group-client.ts";
import { groupsPerShardMax } from "./limits.ts";
import type { GroupRecord } from "./records/record.ts";
import type { Group, Groups } from "./state.ts";
import type { TopicCatalog } from "./topic-catalog.ts";

/** The fraction of the limit on groups from which health reports the abandoned ones. */
const reportingShare = 0.8;

export interface AbandonedGroupsOptions {
  readonly clock: Clock;
  readonly topics: TopicCatalog;
  readonly offsetsRetentionMs: number;
  /** Whether the node's memory budget is nearly full. */
  readonly isMemoryShort: () => boolean;
}

export class AbandonedGroups {
  readonly #options: AbandonedGroupsOptions;
  readonly #store: ReplicatedState<Groups, GroupRecord>;
  /** The abandoned groups, longest idle first, each with whether the previous survey has found it too. */
  #reported = new Map<string, boolean>();

  constructor(options: AbandonedGroupsOptions, store: ReplicatedState<Groups, GroupRecord>) {
    this.#options = options;
    this.#store = store;
  }

  /** The groups that may be deleted for new ones, longest idle first. Empty unless a limit is near. */
  get groupIds(): readonly string[] {
    return [...this.#reported.keys()];
  }

  async survey(): Promise<void> {
    const { clock, isMemoryShort } = this.#options;
    const groups = this.#store.state;
    const isNearLimit = groups.size >= reportingShare * groupsPerShardMax || isMemoryShort();
    const found: { readonly groupId: string; readonly sinceMs: number }[] = [];
    await forEachInSlices(clock, isNearLimit ? groups.idle() : [], (group) => {
      if (this.#isAbandoned(group)) found.push({ groupId: group.groupId, sinceMs: lastUsedMs(group) });
    });
    found.sort((one, other) => one.sinceMs - other.sinceMs);
    this.#reported = new Map(found.map(({ groupId }) => [groupId, this.#reported.has(groupId)]));
  }

  /**
   * Deletes the longest idle of the reported groups.
   * @returns false if there is none.
   * @throws {ClusterError} if the deletion cannot be written.
   */
  evictOne(): boolean {
    for (const [groupId, isDue] of this.#reported) {
      if (!isDue) continue;
      const group = this.#store.state.get(groupId);
      const isEvicted = group !== undefined && this.#isAbandoned(group);
      if (isEvicted) this.#store.accept(deleteGroup(group), true);
      this.#reported.delete(groupId);
      if (isEvicted) return true;
    }
    return false;
  }

  #isAbandoned(group: Group): boolean {
    const { clock, topics, offsetsRetentionMs } = this.#options;
    if (this.#store.state.active.has(group) || group.pending.size > 0) return false;
    if (!isSdkGroup(group) || isIndispensable(group, topics)) return false;
    return deletionTimeMs(clock) - lastUsedMs(group) > offsetsRetentionMs;
  }
}

/** The time of a group's last rebalance, commit or copied subscription. */
function lastUsedMs({ metadata, offsets, topics }: Group): number {
  let timeMs = metadata?.rebalances.at(-1)?.timeMs ?? 0;
  for (const { commitTimeMs } of offsets.values()) timeMs = Math.max(timeMs, commitTimeMs);
  for (const { unsubscribedAtMs = 0 } of topics.values()) timeMs = Math.max(timeMs, unsubscribedAtMs);
  return timeMs;
}
