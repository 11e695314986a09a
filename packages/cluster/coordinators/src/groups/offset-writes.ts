// Serves the requests that commit or delete the offsets of one shard's groups.

import type {
  CommitOffsetsRequest,
  GroupHistory,
  MemberGeneration,
  NamedOffset,
  NamedPartition,
  Outcome,
  TopicPartitions,
} from "@varve/api";
import type { ClassicMembership } from "./classic/classic-membership.ts";
import { commitNamedOffsets } from "./decide/commit-named-offsets.ts";
import { type CommitDecision, commitOffsets } from "./decide/commit-offsets.ts";
import { commitStarts } from "./decide/commit-starts.ts";
import { addHistory } from "./decide/copied-history.ts";
import { deleteGroup, deleteNamedOffsets, deleteOffsets } from "./decide/delete.ts";
import { requireMemoryForCommit, requireMemoryToGrow } from "./decide/growth.ts";
import { commitRepairs } from "./decide/offset-repairs.ts";
import { withOutputs } from "./decide/output-starts.ts";
import { superseding } from "./decide/pending-offsets.ts";
import { evictIfFull } from "./group-admission.ts";
import type { CommitTransaction, OffsetTransactions } from "./offset-transactions.ts";
import type { GroupRecord, OffsetRecord } from "./records/record.ts";
import type { ShardContext } from "./shard-context.ts";
import { existingGroup, type Group, type Groups, groupOrNew } from "./state.ts";

type Decide = (groups: Groups) => CommitDecision;

export class OffsetWrites {
  readonly #shard: ShardContext;
  readonly #transactions: OffsetTransactions;
  readonly #classic: ClassicMembership;

  constructor(shard: ShardContext, transactions: OffsetTransactions, classic: ClassicMembership) {
    this.#shard = shard;
    this.#transactions = transactions;
    this.#classic = classic;
  }

  commitOffsets(request: CommitOffsetsRequest, transaction?: CommitTransaction): Promise<readonly Outcome<void>[]> {
    const { store, context } = this.#shard;
    const { groupId, member, history } = request;
    const isAdministrative = member === undefined && transaction === undefined;
    if (isAdministrative && request.offsets[0]?.repair !== undefined)
      return store.execute((groups) => commitRepairs(groups, request, context()));
    const commit = request.isStart && member === undefined ? commitStarts : commitOffsets;
    const decide = this.#withinBudget(groupId, (groups) => commit(groups, request, context()), transaction);
    return this.commit(groupId, decide, transaction, isAdministrative ? history : undefined);
  }

  commitNamedOffsets(
    sender: MemberGeneration,
    offsets: readonly NamedOffset[],
    transaction?: CommitTransaction,
  ): Promise<readonly Outcome<void>[]> {
    const { groupId } = sender;
    const { context } = this.#shard;
    const decide: Decide = (groups) =>
      commitNamedOffsets(groups, this.#classic.get(groupId), sender, offsets, context(), transaction !== undefined);
    return this.commit(groupId, this.#withinBudget(groupId, decide, transaction), transaction);
  }

  /**
   * Stores the offsets that `decide` returns, without asking the memory budget for them.
   * @param history the subscription history of the group that these offsets copy. It is stored in the same write.
   */
  async commit(
    groupId: string,
    decide: Decide,
    transaction?: CommitTransaction,
    history?: GroupHistory,
  ): Promise<Outcome<void>[]> {
    evictIfFull(this.#shard, groupId);
    if (transaction !== undefined) return this.#transactions.commit(groupId, transaction, decide);
    return this.#shard.store.execute((groups) => {
      const { records, response } = decide(groups);
      const group = groups.get(groupId);
      const copied = history === undefined ? [] : this.#copy(groupOrNew(groups, groupId), history, records);
      const commits = group === undefined ? records : records.map((record) => withOutputs(group, record));
      return { records: [...copied, ...superseding(group, commits)], response };
    });
  }

  deleteOffsets(groupId: string, topics: readonly TopicPartitions[]): Promise<void> {
    return this.#delete(groupId, (group) => deleteOffsets(group, topics, this.#shard.context()));
  }

  deleteNamedOffsets(groupId: string, partitions: readonly NamedPartition[]): Promise<readonly Outcome<void>[]> {
    const { store, context } = this.#shard;
    return store.execute((groups) => deleteNamedOffsets(existingGroup(groups, groupId), partitions, context()));
  }

  deleteGroup(groupId: string): Promise<void> {
    return this.#delete(groupId, deleteGroup);
  }

  #withinBudget(groupId: string, decide: Decide, transaction: CommitTransaction | undefined): Decide {
    const { memory } = this.#shard;
    return (groups) => {
      const decision = decide(groups);
      requireMemoryForCommit(memory, groups.get(groupId), decision.records, transaction !== undefined);
      return decision;
    };
  }

  #copy(group: Group, history: GroupHistory, commits: readonly OffsetRecord[]): GroupRecord[] {
    const records = addHistory(group, history, this.#shard.context());
    // An entry for a topic of these offsets is smaller than they are, so it is admitted with them.
    const committed = new Set(commits.map(({ topicName }) => topicName));
    const namesMore = history.topicPattern !== undefined || history.topics.some((one) => !committed.has(one.topicName));
    if (records.length > 0 && namesMore) requireMemoryToGrow(this.#shard.memory, group.groupId, "a copied history");
    return records;
  }

  #delete(groupId: string, decide: (group: Group) => GroupRecord[]): Promise<void> {
    return this.#shard.store.execute((groups) => ({
      records: decide(existingGroup(groups, groupId)),
      response: undefined,
      canSplit: true,
    }));
  }
}
