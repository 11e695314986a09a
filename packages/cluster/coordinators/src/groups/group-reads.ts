// Serves the requests that read one shard's groups. Each responds once the state that it has seen is committed.

import type {
  ClassicGroupDescription,
  CommittedOffset,
  ExportedGroup,
  FetchedOffset,
  GroupDescription,
  GroupListing,
  GroupPage,
  GroupSummary,
  OffsetHistoryEntry,
  PipelineStatus,
  QueueReader,
  TopicPartitions,
} from "@varve/api";
import { ClusterError, type PartitionId } from "@varve/model";
import { forEachInSlices } from "@varve/runtime";
import type { ClassicMembership } from "./classic/classic-membership.ts";
import { describeAsClassic, describeAsConsumer, listingOf, summaryOf } from "./classic/views.ts";
import { historyOf } from "./decide/copied-history.ts";
import { letterOwnersOf } from "./decide/dead-letter-topic.ts";
import { isSdkGroup } from "./decide/group-client.ts";
import { offsetHistoryOf } from "./decide/history-entries.ts";
import { pendingOffsetsWaitMsMax } from "./limits.ts";
import type { Membership } from "./membership.ts";
import type { OffsetTransactions } from "./offset-transactions.ts";
import { pipelineOf } from "./pipelines.ts";
import { deadLetterFieldOf, hasPendingOffsets, listGroups, namedOffsetsOf, offsetsOf } from "./queries.ts";
import type { ShardContext } from "./shard-context.ts";
import { existingGroup, type Group } from "./state.ts";

/** The parts of a shard that know more of a group than its records hold. */
interface LiveState {
  readonly membership: Membership;
  readonly classic: ClassicMembership;
  readonly transactions: OffsetTransactions;
}

export class GroupReads {
  readonly #shard: ShardContext;
  readonly #live: LiveState;

  constructor(shard: ShardContext, live: LiveState) {
    this.#shard = shard;
    this.#live = live;
  }

  /** Returns a group's committed offsets. Only with `wanted` does it wait for open transactions. */
  async fetchOffsets(groupId: string, wanted?: readonly TopicPartitions[]): Promise<readonly CommittedOffset[]> {
    const { store, topics } = this.#shard;
    const isStable = () => !hasPendingOffsets(store.state.get(groupId), wanted);
    if (!isStable()) await this.#live.transactions.until(isStable, pendingOffsetsWaitMsMax);
    return store.read((groups) => {
      if (isStable()) return offsetsOf(groups.get(groupId), topics, wanted);
      const problem = `an open transaction has offsets of group ${JSON.stringify(groupId)}`;
      throw new ClusterError("UNSTABLE_OFFSET_COMMIT", problem);
    });
  }

  fetchNamedOffsets(groupId: string): Promise<readonly FetchedOffset[]> {
    return this.#shard.store.read((groups) => namedOffsetsOf(groups.get(groupId), this.#shard.topics));
  }

  exportGroup(groupId: string): Promise<ExportedGroup> {
    return this.#shard.store.read((groups) => ({
      offsets: offsetsOf(groups.get(groupId), this.#shard.topics),
      history: historyOf(groups.get(groupId), this.#shard.context()),
    }));
  }

  offsetHistory(groupId: string): Promise<readonly OffsetHistoryEntry[]> {
    return this.#shard.store.read((groups) => offsetHistoryOf(groups, groupId, this.#shard.context()));
  }

  /** Implements `QueuePeerApi.letterOwners`. */
  letterOwners(id: PartitionId): Promise<QueueReader[]> {
    return this.#shard.store.read((groups) => letterOwnersOf(groups, id, this.#shard.topics));
  }

  describeGroup(groupId: string): Promise<GroupDescription> {
    return this.#shard.store.read((groups) => {
      const group = existingGroup(groups, groupId);
      const description = describeAsConsumer(group, this.#live.classic.get(groupId), this.#shard.topics);
      const pipeline = this.#pipelineOf(group);
      const isSdk = isSdkGroup(group) && this.#live.membership.memberWithoutRepairs(groupId) === undefined;
      return { ...description, ...(pipeline && { pipeline }), ...deadLetterFieldOf(group), ...(isSdk && { isSdk }) };
    });
  }

  describeAsClassic(groupId: string): Promise<ClassicGroupDescription> {
    const { classic } = this.#live;
    return this.#shard.store.read((groups) => describeAsClassic(existingGroup(groups, groupId), classic.get(groupId)));
  }

  listGroups(after: string): Promise<GroupPage> {
    return this.#shard.store.read((groups) => listGroups(groups, after, (group) => this.#summaryOf(group)));
  }

  async listLocalGroups(): Promise<readonly GroupListing[]> {
    const { clock, store } = this.#shard;
    const listings: GroupListing[] = [];
    await forEachInSlices(clock, [...store.state.keys()], (groupId) => {
      const group = store.state.get(groupId);
      if (group !== undefined) listings.push(listingOf(group, this.#live.classic.get(groupId)));
    });
    await store.committed();
    return listings;
  }

  /**
   * Yields the status of each stream pipeline whose group is coordinated here, for metrics and health. Other
   * candidate ids are yielded without a status, so that the caller can pause between them.
   */
  *pipelines(): Iterable<readonly [groupId: string, status: PipelineStatus | undefined]> {
    for (const groupId of this.#shard.topics.changelogGroupIds()) {
      const group = this.#shard.store.state.get(groupId);
      yield [groupId, group && this.#pipelineOf(group)];
    }
  }

  #pipelineOf(group: Group): PipelineStatus | undefined {
    return pipelineOf(group, this.#shard.topics, this.#live.membership.restoresOf(group));
  }

  #summaryOf(group: Group): GroupSummary {
    const summary = { ...summaryOf(group, this.#live.classic.get(group.groupId)), ...deadLetterFieldOf(group) };
    const status = this.#pipelineOf(group);
    if (status === undefined) return summary;
    const { partitions: _onlyDescribed, ...pipeline } = status;
    return { ...summary, pipeline };
  }
}
