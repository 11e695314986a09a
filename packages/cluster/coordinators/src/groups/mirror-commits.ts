// The changes that a mirror makes to the offsets in one group shard, also while their groups have members.
// They bypass the memory budget, since a group without offsets skips records after a forced promotion.

import type { GroupHistory, GroupRewind, NamedOffset, NamedPartition, Outcome } from "@varve/api";
import { forEachInSlices } from "@varve/runtime";
import type { ClassicMembership } from "./classic/classic-membership.ts";
import { describeAsClassic } from "./classic/views.ts";
import { commitNamedOffsets } from "./decide/commit-named-offsets.ts";
import type { CommitDecision } from "./decide/commit-offsets.ts";
import { addHistory } from "./decide/copied-history.ts";
import { subscriptionTest } from "./decide/delete.ts";
import { outsideCommitter } from "./decide/group-client.ts";
import {
  inputsToRewind,
  type OffsetRewind,
  type RewoundInput,
  redriveGroupsIn,
  rewoundOffsets,
} from "./decide/rewind-offsets.ts";
import { evictIfFull } from "./group-admission.ts";
import type { OffsetWrites } from "./offset-writes.ts";
import type { ShardContext } from "./shard-context.ts";
import { type Group, Groups, groupOrNew } from "./state.ts";

/**
 * The most offsets in one commit when a mirror rewinds a group. With its list of output topics, each offset can
 * take 3 KB of the batch.
 */
const rewoundOffsetsMax = 500;

export class MirrorCommits {
  readonly #shard: ShardContext;
  readonly #writes: OffsetWrites;
  readonly #classic: ClassicMembership;

  constructor(shard: ShardContext, writes: OffsetWrites, classic: ClassicMembership) {
    this.#shard = shard;
    this.#writes = writes;
    this.#classic = classic;
  }

  /**
   * Commits a mirror's offsets for a group without members.
   * @throws {ClusterError} UNKNOWN_MEMBER_ID if the group has members.
   */
  commitOffsets(groupId: string, offsets: readonly NamedOffset[]): Promise<readonly Outcome<void>[]> {
    return this.#writes.commit(groupId, (groups) => this.#decide(groupId, offsets, groups));
  }

  /**
   * Commits a mirror's offsets for a group that has members in this cluster, as when topics are migrated a few at
   * a time. It skips the partitions that those members read, unless the group has no offset there.
   */
  commitUnreadOffsets(groupId: string, offsets: readonly NamedOffset[]): Promise<readonly Outcome<void>[]> {
    return this.#writes.commit(groupId, (groups) => {
      const group = groupOrNew(groups, groupId);
      const isRead = subscriptionTest(group, this.#shard.topics);
      const unread = offsets.filter(({ topicName, partition }) => {
        const stored = group.offsets.get(topicName, partition);
        return stored === undefined || !isRead(stored.id.topicId);
      });
      return this.#decide(groupId, unread);
    });
  }

  async addHistory(groupId: string, history: GroupHistory): Promise<void> {
    const { store } = this.#shard;
    evictIfFull(this.#shard, groupId);
    const records = addHistory(groupOrNew(store.state, groupId), history, this.#shard.context());
    if (records.length > 0) await store.execute(() => ({ records, response: undefined }));
  }

  /** Removes the group's members, and commits before they can join again. They then continue at these offsets. */
  async resetOffsets(groupId: string, offsets: readonly NamedOffset[]): Promise<readonly Outcome<void>[]> {
    await this.#removeAllMembers(groupId);
    return this.#commitUnfenced(groupId, offsets);
  }

  redriveGroupsIn({ topicName, partition }: NamedPartition): string[] {
    return redriveGroupsIn(this.#shard.store.state, topicName, partition);
  }

  inputsToRewind(rewind: GroupRewind): Promise<RewoundInput[]> {
    return this.#collect((group) => inputsToRewind(group, rewind, this.#shard.topics));
  }

  /** Returns the ids of the groups that have made progress on records that a mirror discards. */
  groupsToRewind(rewind: OffsetRewind): Promise<string[]> {
    return this.#collect((group) =>
      rewoundOffsets(group, rewind, this.#shard.topics).length > 0 ? [group.groupId] : [],
    );
  }

  /**
   * Rewinds the offsets of groups that have made progress on records which a mirror discards, and removes their
   * members. `groupIds` comes from `groupsToRewind`.
   */
  async rewindOffsets(
    groupIds: readonly string[],
    rewind: OffsetRewind,
    onRewind: (groupId: string) => void,
  ): Promise<readonly Outcome<void>[]> {
    const plan = (groupId: string) => rewoundOffsets(this.#shard.store.state.get(groupId), rewind, this.#shard.topics);
    const resets = groupIds.map(async (groupId) => {
      await this.#removeAllMembers(groupId);
      // The rewind for another partition may have moved the group further back meanwhile.
      const commits = Map.groupBy(plan(groupId), (_, at) => Math.floor(at / rewoundOffsetsMax));
      if (commits.size > 0) onRewind(groupId);
      return Promise.all(Array.from(commits.values(), (offsets) => this.#commitUnfenced(groupId, offsets)));
    });
    const outcomes = await Promise.all(resets);
    // An earlier attempt's commits may still be on their way.
    await this.#shard.store.committed();
    return outcomes.flat(2);
  }

  async #collect<Item>(itemsOf: (group: Group) => readonly Item[]): Promise<Item[]> {
    const { clock, store } = this.#shard;
    const lists: (readonly Item[])[] = [];
    await forEachInSlices(clock, [...store.state.values()], (group) => lists.push(itemsOf(group)));
    return lists.flat();
  }

  #commitUnfenced(groupId: string, offsets: readonly NamedOffset[]): Promise<Outcome<void>[]> {
    return this.#writes.commit(groupId, () => this.#decide(groupId, offsets));
  }

  /**
   * Decides the commit of a sender that is no member.
   * @param groups whose members fence it. Without them, it is decided as if the group had none.
   */
  #decide(groupId: string, offsets: readonly NamedOffset[], groups?: Groups): CommitDecision {
    const sender = { groupId, memberId: "", instanceId: undefined, generation: -1 };
    const classic = groups && this.#classic.get(groupId);
    const decision = commitNamedOffsets(groups ?? new Groups(), classic, sender, offsets, this.#shard.context());
    const records = decision.records.map((one) => ({ ...one, value: { ...one.value, committer: outsideCommitter } }));
    return { ...decision, records };
  }

  #removeAllMembers(groupId: string): Outcome<void>[] | Promise<Outcome<void>[]> {
    const group = this.#shard.store.state.get(groupId);
    const members = group === undefined ? [] : describeAsClassic(group, this.#classic.get(groupId)).members;
    const reason = "a mirror has replaced the offsets";
    const leaving = members.map(({ memberId, instanceId }) => ({ memberId, instanceId, reason }));
    return this.#classic.remove(groupId, leaving);
  }
}
