// The coordinator of the groups in one partition of the offsets topic, for one leader epoch.
// Its request methods have the contracts of `CoordinatorApi`.

import type {
  ClassicGroupDescription,
  CommitOffsetsRequest,
  CommittedOffset,
  ConsumerHeartbeatRequest,
  ConsumerHeartbeatResponse,
  ExportedGroup,
  FetchedOffset,
  GroupDescription,
  GroupHeartbeatRequest,
  GroupHeartbeatResponse,
  GroupHistory,
  GroupListing,
  GroupPage,
  GroupSummary,
  JoinGroupRequest,
  JoinGroupResponse,
  LeavingMember,
  MemberGeneration,
  NamedOffset,
  NamedPartition,
  OffsetHistoryEntry,
  Outcome,
  PipelineStatus,
  QueueReader,
  SyncGroupRequest,
  SyncGroupResponse,
  TopicPartitions,
  WithholdTopicRequest,
} from "@varve/api";
import { ClusterError, type PartitionId } from "@varve/model";
import { forEachInSlices, type Holder, type LimitUse, resourceHolder } from "@varve/runtime";
import { type CoordinatorLog, type CoordinatorPorts, type Decision, ReplicatedState } from "../shard/index.ts";
import { AbandonedGroups, type AbandonedGroupsOptions } from "./abandoned-groups.ts";
import { ClassicMembership, type ClassicMembershipOptions } from "./classic/classic-membership.ts";
import { describeAsClassic, describeAsConsumer, listingOf, summaryOf } from "./classic/views.ts";
import { commitNamedOffsets } from "./decide/commit-named-offsets.ts";
import { commitOffsets } from "./decide/commit-offsets.ts";
import { commitStarts } from "./decide/commit-starts.ts";
import type { DecisionContext } from "./decide/context.ts";
import { addHistory, historyOf } from "./decide/copied-history.ts";
import { letterOwnersOf } from "./decide/dead-letter-topic.ts";
import { deleteGroup, deleteNamedOffsets, deleteOffsets } from "./decide/delete.ts";
import { isSdkGroup } from "./decide/group-client.ts";
import { requireMemoryForCommit, requireMemoryToGrow } from "./decide/growth.ts";
import { type HistoryContext, offsetHistoryOf, withOffsetHistory } from "./decide/history-entries.ts";
import { busyPartitions, commitRepairs, requireRepairable, withEndedRepairs } from "./decide/offset-repairs.ts";
import { withOutputs } from "./decide/output-starts.ts";
import { superseding } from "./decide/pending-offsets.ts";
import { type AdmissionContext, evictIfFull } from "./group-admission.ts";
import { type GroupPositions, groupPositions } from "./group-positions.ts";
import { GroupSweeps } from "./group-sweeps.ts";
import {
  classicGroupBytesMax,
  groupsPerShardMax,
  groupTopicsMax,
  leavingMembersMax,
  pendingOffsetsWaitMsMax,
} from "./limits.ts";
import { Membership, type MembershipOptions } from "./membership.ts";
import { MixedGroups } from "./migration/mixed-groups.ts";
import { MirrorCommits } from "./mirror-commits.ts";
import { type CommitTransaction, OffsetTransactions } from "./offset-transactions.ts";
import { pipelineOf } from "./pipelines.ts";
import { deadLetterFieldOf, hasPendingOffsets, listGroups, namedOffsetsOf, offsetsOf } from "./queries.ts";
import { decode, encode } from "./records/codec.ts";
import type { GroupRecord, OffsetRecord } from "./records/record.ts";
import { existingGroup, type Group, Groups, groupOrNew, replay } from "./state.ts";

export interface GroupShardOptions
  extends CoordinatorPorts,
    Omit<DecisionContext, "nowMs">,
    Pick<AbandonedGroupsOptions, "isMemoryShort">,
    Pick<HistoryContext, "historyBytesMax">,
    Pick<MembershipOptions, "configOf">,
    Pick<ClassicMembershipOptions, "onRebalance" | "uniqueId"> {
  readonly expiryIntervalMs: number;
}

export class GroupShard {
  readonly transactions: OffsetTransactions;
  readonly mirror: MirrorCommits;
  readonly positions: GroupPositions;
  readonly abandoned: AbandonedGroups;
  readonly #options: GroupShardOptions;
  readonly #admission: AdmissionContext;
  readonly #store: ReplicatedState<Groups, GroupRecord>;
  readonly #membership: Membership;
  readonly #classic: ClassicMembership;
  readonly #sweeps: GroupSweeps;

  private constructor(options: GroupShardOptions, store: ReplicatedState<Groups, GroupRecord>) {
    const { clock, onRebalance, configOf } = options;
    this.#options = options;
    this.#store = store;
    const abandoned = new AbandonedGroups(options, store);
    const admission = { abandoned, memory: options.memory, topics: options.topics };
    this.abandoned = abandoned;
    this.#admission = admission;
    const context = () => this.#context();
    const upgrade = (group: Group, request: GroupHeartbeatRequest) => mixed.upgrade(group, request);
    this.#membership = new Membership({ clock, store, onRebalance, context, admission, configOf, upgrade });
    this.#classic = new ClassicMembership({ ...options, store, admission, mixed: () => mixed });
    const mixed: MixedGroups = new MixedGroups({
      membership: this.#membership,
      classic: this.#classic,
      groups: store.state,
      context,
    });
    this.transactions = new OffsetTransactions(clock, store);
    this.mirror = new MirrorCommits({
      clock,
      store,
      topics: options.topics,
      admission,
      context,
      commit: (groupId, decide) => this.#commitUnbudgeted(groupId, undefined, decide),
      classicGroup: (groupId) => this.#classic.get(groupId),
      removeAllMembers: (groupId) => this.#removeAllMembers(groupId),
    });
    this.positions = groupPositions({ groups: store.state, membership: this.#membership }, store.signal, options);
    this.#sweeps = new GroupSweeps({ ...options, store, context, abandoned, membership: this.#membership });
  }

  /**
   * Rebuilds the groups of one partition of the offsets topic from its log.
   * @throws {ClusterError} if the log cannot be read or repaired.
   */
  static async load(log: CoordinatorLog, options: GroupShardOptions): Promise<GroupShard> {
    const { clock, topics, historyBytesMax } = options;
    const translate = (groups: Groups, records: readonly GroupRecord[]) =>
      withOffsetHistory(groups, withEndedRepairs(groups, records), { nowMs: clock.wallMs(), topics, historyBytesMax });
    return new GroupShard(
      options,
      await ReplicatedState.load(options, log, { initial: () => new Groups(), replay, translate, encode, decode }),
    );
  }

  /** Aborts when this coordinator stops serving its partition of the offsets topic, also after a failed write. */
  get signal(): AbortSignal {
    return this.#store.signal;
  }

  get groupCount(): number {
    return this.#store.state.size;
  }

  /** The number of groups as a fraction of the limit for one partition of the offsets topic, for metrics. */
  get fillRatio(): number {
    return this.groupCount / groupsPerShardMax;
  }

  /** An estimate of the memory that all groups retain. */
  get heapBytes(): number {
    return this.#store.state.heapBytes + this.#classic.sizeBytes;
  }

  /** Returns how much of a per-group limit is used by the group that is closest to it. */
  limitUse(limit: "group-topics" | "group-member-bytes"): LimitUse {
    const holderOf = (groupId: string, amount: number) => resourceHolder("group", groupId, amount);
    return limit === "group-topics"
      ? this.#store.state.topicCounts.limitUse(limit, groupTopicsMax, holderOf)
      : this.#classic.limitedBytes.limitUse(limit, classicGroupBytesMax, holderOf);
  }

  /** Yields each group in this partition of the offsets topic with its estimated memory. */
  *holders(): Iterable<Holder> {
    for (const { groupId, heapBytes } of [...this.#store.state.values()]) {
      const amount = heapBytes + (this.#classic.get(groupId)?.sizeBytes ?? 0);
      yield { name: `group ${JSON.stringify(groupId)}`, amount, resource: { type: "group", name: groupId } };
    }
  }

  heartbeat(request: GroupHeartbeatRequest, connection: AbortSignal): Promise<GroupHeartbeatResponse> {
    return this.#membership.heartbeat(request, connection);
  }

  commitOffsets(request: CommitOffsetsRequest, transaction?: CommitTransaction): Promise<readonly Outcome<void>[]> {
    const { groupId, member, history, user } = request;
    if (member === undefined && transaction === undefined && request.offsets[0]?.repair !== undefined)
      return this.#store.execute((groups) => commitRepairs(groups, request, this.#context()));
    const commit = request.isStart && member === undefined ? commitStarts : commitOffsets;
    const decide = (groups: Groups) => commit(groups, request, this.#context());
    const isCopy = history !== undefined && member === undefined && transaction === undefined;
    if (isCopy) return this.#commitCopy(groupId, history, decide, user);
    return this.#commit(groupId, transaction, decide, user);
  }

  withholdTopic(request: WithholdTopicRequest): Promise<readonly number[]> {
    const { groupId, topicId } = request;
    return this.#store.read((groups) => {
      const group = existingGroup(groups, groupId);
      requireRepairable(group, this.#context(), this.#membership.memberWithoutRepairs(groupId));
      this.#membership.withheld.set(request);
      return busyPartitions(group, topicId);
    });
  }

  exportGroup(groupId: string): Promise<ExportedGroup> {
    return this.#store.read((groups) => ({
      offsets: offsetsOf(groups.get(groupId), this.#options.topics),
      history: historyOf(groups.get(groupId), this.#context()),
    }));
  }

  offsetHistory(groupId: string): Promise<readonly OffsetHistoryEntry[]> {
    return this.#store.read((groups) => offsetHistoryOf(groups, groupId, this.#context()));
  }

  async fetchOffsets(
    groupId: string,
    topics: readonly TopicPartitions[] | undefined,
  ): Promise<readonly CommittedOffset[]> {
    const isStable = () => !hasPendingOffsets(this.#store.state.get(groupId), topics);
    if (!isStable()) await this.transactions.until(isStable, pendingOffsetsWaitMsMax);
    return this.#store.read((groups) => {
      if (isStable()) return offsetsOf(groups.get(groupId), this.#options.topics, topics);
      throw new ClusterError(
        "UNSTABLE_OFFSET_COMMIT",
        `an open transaction has offsets of group ${JSON.stringify(groupId)}`,
      );
    });
  }

  deleteOffsets(groupId: string, topics: readonly TopicPartitions[]): Promise<void> {
    return this.#delete(groupId, (group) => deleteOffsets(group, topics, this.#context()));
  }

  listGroups(after: string): Promise<GroupPage> {
    return this.#store.read((groups) => listGroups(groups, after, (group) => this.#summaryOf(group)));
  }

  describeGroup(groupId: string): Promise<GroupDescription> {
    return this.#store.read((groups) => {
      const group = existingGroup(groups, groupId);
      const pipeline = this.#pipelineOf(group);
      return {
        ...describeAsConsumer(group, this.#classic.get(groupId), this.#options.topics),
        ...(pipeline && { pipeline }),
        ...deadLetterFieldOf(group),
        ...(isSdkGroup(group) && this.#membership.memberWithoutRepairs(groupId) === undefined && { isSdk: true }),
      };
    });
  }

  /** Implements `QueuePeerApi.letterOwners`. */
  letterOwners(id: PartitionId): Promise<QueueReader[]> {
    return this.#store.read((groups) => letterOwnersOf(groups, id, this.#options.topics));
  }

  deleteGroup(groupId: string): Promise<void> {
    return this.#delete(groupId, deleteGroup);
  }

  joinGroup(request: JoinGroupRequest, signal: AbortSignal): Promise<JoinGroupResponse> {
    return this.#classic.join(request, signal);
  }

  syncGroup(request: SyncGroupRequest, signal: AbortSignal): Promise<SyncGroupResponse> {
    return this.#classic.sync(request, signal);
  }

  classicHeartbeat(sender: MemberGeneration): Promise<void> {
    return this.#classic.heartbeat(sender);
  }

  async leaveGroup(groupId: string, members: readonly LeavingMember[]): Promise<readonly Outcome<void>[]> {
    if (members.length > leavingMembersMax)
      throw new ClusterError("INVALID_REQUEST", `at most ${leavingMembersMax} members can leave at once`);
    const outcomes = await this.#removeMembers(groupId, members);
    await this.#store.committed();
    return outcomes;
  }

  consumerHeartbeat(request: ConsumerHeartbeatRequest, connection: AbortSignal): Promise<ConsumerHeartbeatResponse> {
    return this.#membership.consumerHeartbeat(
      { ...request, memberId: request.memberId || this.#options.uniqueId() },
      connection,
    );
  }

  commitNamedOffsets(
    sender: MemberGeneration,
    offsets: readonly NamedOffset[],
    transaction?: CommitTransaction,
  ): Promise<readonly Outcome<void>[]> {
    return this.#commit(sender.groupId, transaction, (groups) =>
      commitNamedOffsets(
        groups,
        this.#classic.get(sender.groupId),
        sender,
        offsets,
        this.#context(),
        transaction !== undefined,
      ),
    );
  }

  /** Returns a group's committed offsets. Unlike `fetchOffsets`, it does not wait for open transactions. */
  storedOffsets(groupId: string): Promise<readonly CommittedOffset[]> {
    return this.#store.read((groups) => offsetsOf(groups.get(groupId), this.#options.topics));
  }

  fetchNamedOffsets(groupId: string): Promise<readonly FetchedOffset[]> {
    return this.#store.read((groups) => namedOffsetsOf(groups.get(groupId), this.#options.topics));
  }

  deleteNamedOffsets(groupId: string, partitions: readonly NamedPartition[]): Promise<readonly Outcome<void>[]> {
    return this.#store.execute((groups) =>
      deleteNamedOffsets(existingGroup(groups, groupId), partitions, this.#context()),
    );
  }

  async listLocalGroups(): Promise<readonly GroupListing[]> {
    const groups = this.#store.state;
    const listings: GroupListing[] = [];
    await forEachInSlices(this.#options.clock, [...groups.keys()], (groupId) => {
      const group = groups.get(groupId);
      if (group !== undefined) listings.push(listingOf(group, this.#classic.get(groupId)));
    });
    await this.#store.committed();
    return listings;
  }

  describeAsClassic(groupId: string): Promise<ClassicGroupDescription> {
    return this.#store.read((groups) => describeAsClassic(existingGroup(groups, groupId), this.#classic.get(groupId)));
  }

  /**
   * Yields the status of each stream pipeline whose group is coordinated here, for metrics and health. Other
   * candidate ids are yielded without a status, so that the caller can pause between them.
   */
  *pipelines(): Iterable<readonly [groupId: string, status: PipelineStatus | undefined]> {
    for (const groupId of this.#options.topics.changelogGroupIds()) {
      const group = this.#store.state.get(groupId);
      yield [groupId, group && this.#pipelineOf(group)];
    }
  }

  /**
   * Rebalances the groups whose topics have changed. Call after the load, and whenever topics were created,
   * extended or deleted.
   */
  topicsChanged(): void {
    this.#sweeps.topicsChanged();
  }

  close(reason: string): void {
    this.#store.close(reason);
  }

  #pipelineOf(group: Group): PipelineStatus | undefined {
    return pipelineOf(group, this.#options.topics, this.#membership.restoresOf(group));
  }

  #summaryOf(group: Group): GroupSummary {
    const summary = { ...summaryOf(group, this.#classic.get(group.groupId)), ...deadLetterFieldOf(group) };
    const status = this.#pipelineOf(group);
    if (status === undefined) return summary;
    const { partitions: _onlyDescribed, ...pipeline } = status;
    return { ...summary, pipeline };
  }

  #removeMembers(groupId: string, members: readonly LeavingMember[]): Outcome<void>[] | Promise<Outcome<void>[]> {
    return this.#store.state.get(groupId)?.members.size
      ? this.#membership.remove(groupId, members)
      : this.#classic.leave(groupId, members);
  }

  #removeAllMembers(groupId: string): Outcome<void>[] | Promise<Outcome<void>[]> {
    const group = this.#store.state.get(groupId);
    const members = group === undefined ? [] : describeAsClassic(group, this.#classic.get(groupId)).members;
    const reason = "a mirror has replaced the offsets";
    const leaving = members.map(({ memberId, instanceId }) => ({ memberId, instanceId, reason }));
    return this.#removeMembers(groupId, leaving);
  }

  #context(): DecisionContext {
    const { clock, topics, memory, groupSizeMax, offsetsRetentionMs, keepsSdkGroups } = this.#options;
    return { nowMs: clock.wallMs(), topics, memory, groupSizeMax, offsetsRetentionMs, keepsSdkGroups };
  }

  #commit(
    groupId: string,
    transaction: CommitTransaction | undefined,
    decide: (groups: Groups) => Decision<OffsetRecord, Outcome<void>[]>,
    user?: string,
  ): Promise<Outcome<void>[]> {
    return this.#commitUnbudgeted(groupId, transaction, (groups) => {
      const decision = decide(groups);
      requireMemoryForCommit(
        this.#options.memory,
        groups.get(groupId),
        decision.records,
        transaction !== undefined,
        user,
      );
      return decision;
    });
  }

  /** Copies a group: stores the offsets and the subscription history of another group under `groupId`, in one write. */
  async #commitCopy(
    groupId: string,
    history: GroupHistory,
    decide: (groups: Groups) => Decision<OffsetRecord, Outcome<void>[]>,
    user: string | undefined,
  ): Promise<Outcome<void>[]> {
    const { memory } = this.#options;
    evictIfFull(this.#store, groupId, this.#admission);
    return this.#store.execute((groups) => {
      const { records, response } = decide(groups);
      const group = groupOrNew(groups, groupId);
      const added = addHistory(group, history, this.#context());
      requireMemoryForCommit(memory, groups.get(groupId), records, false, user);
      // An entry for a topic of these offsets is smaller than they are, so it is admitted with them.
      const committed = new Set(records.map(({ topicName }) => topicName));
      const namesMore =
        history.topicPattern !== undefined || history.topics.some((one) => !committed.has(one.topicName));
      if (added.length > 0 && namesMore) requireMemoryToGrow(memory, groupId, "a copied history");
      const commits = records.map((record) => withOutputs(group, record));
      return { records: [...added, ...superseding(group, commits)], response };
    });
  }

  async #commitUnbudgeted(
    groupId: string,
    transaction: CommitTransaction | undefined,
    decide: (groups: Groups) => Decision<OffsetRecord, Outcome<void>[]>,
  ): Promise<Outcome<void>[]> {
    evictIfFull(this.#store, groupId, this.#admission);
    if (transaction !== undefined) return this.transactions.commit(groupId, transaction, decide);
    return this.#store.execute((groups) => {
      const { records, response } = decide(groups);
      const group = groups.get(groupId);
      const commits = group === undefined ? records : records.map((record) => withOutputs(group, record));
      return { records: superseding(group, commits), response };
    });
  }

  #delete(groupId: string, decide: (group: Group) => GroupRecord[]): Promise<void> {
    return this.#store.execute((groups) => ({
      records: decide(existingGroup(groups, groupId)),
      response: undefined,
      canSplit: true,
    }));
  }
}
