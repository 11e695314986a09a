// The changes that a mirror makes to the offsets in one group shard, also while their groups have members.
// They bypass the memory budget, since a group without offsets skips records after a forced promotion.

import type { GroupHistory, GroupRewind, NamedOffset, NamedPartition, Outcome } from "@varve/api";
import { type Clock, forEachInSlices } from "@varve/runtime";
import type { Decision, ReplicatedState } from "../shard/index.ts";
import type { ClassicGroup } from "./classic/classic-group.ts";
import { commitAsOutsider, commitUnfenced, commitUnreadOffsets } from "./decide/commit-mirrored-offsets.ts";
import type { DecisionContext } from "./decide/context.ts";
import { addHistory } from "./decide/copied-history.ts";
import {
  inputsToRewind,
  type OffsetRewind,
  type RewoundInput,
  redriveGroupsIn,
  rewoundOffsets,
} from "./decide/rewind-offsets.ts";
import { type AdmissionContext, evictIfFull } from "./group-admission.ts";
import type { GroupRecord, OffsetRecord } from "./records/record.ts";
import { type Group, type Groups, groupOrNew } from "./state.ts";

/**
 * The most offsets in one commit when a mirror rewinds a group. With its list of output topics, each offset can
 * take 3 KB of the batch.
 */
const rewoundOffsetsMax = 500;

export interface MirrorCommitsOptions extends Pick<DecisionContext, "topics"> {
  readonly clock: Clock;
  readonly store: ReplicatedState<Groups, GroupRecord>;
  readonly admission: AdmissionContext;
  context(): DecisionContext;
  classicGroup(groupId: string): ClassicGroup | undefined;
  commit(
    groupId: string,
    decide: (groups: Groups) => Decision<OffsetRecord, Outcome<void>[]>,
  ): Promise<Outcome<void>[]>;
  removeAllMembers(groupId: string): Outcome<void>[] | Promise<Outcome<void>[]>;
}

export class MirrorCommits {
  readonly #shard: MirrorCommitsOptions;

  constructor(shard: MirrorCommitsOptions) {
    this.#shard = shard;
  }

  /**
   * Commits a mirror's offsets for a group without members.
   * @throws {ClusterError} UNKNOWN_MEMBER_ID if the group has members.
   */
  commitOffsets(groupId: string, offsets: readonly NamedOffset[]): Promise<readonly Outcome<void>[]> {
    return this.#shard.commit(groupId, (groups) =>
      commitAsOutsider(groups, this.#shard.classicGroup(groupId), groupId, offsets, this.#shard.context()),
    );
  }

  commitUnreadOffsets(groupId: string, offsets: readonly NamedOffset[]): Promise<readonly Outcome<void>[]> {
    return this.#shard.commit(groupId, (groups) =>
      commitUnreadOffsets(groups, groupId, offsets, this.#shard.context()),
    );
  }

  async addHistory(groupId: string, history: GroupHistory): Promise<void> {
    const { store, admission } = this.#shard;
    evictIfFull(store, groupId, admission);
    const records = addHistory(groupOrNew(store.state, groupId), history, this.#shard.context());
    if (records.length > 0) await store.execute(() => ({ records, response: undefined }));
  }

  /** Removes the group's members, and commits before they can join again. They then continue at these offsets. */
  async resetOffsets(groupId: string, offsets: readonly NamedOffset[]): Promise<readonly Outcome<void>[]> {
    await this.#shard.removeAllMembers(groupId);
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
      await this.#shard.removeAllMembers(groupId);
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
    return this.#shard.commit(groupId, () => commitUnfenced(groupId, offsets, this.#shard.context()));
  }
}
