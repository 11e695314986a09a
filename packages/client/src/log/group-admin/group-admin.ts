// `varve.admin.groups`: inspects, moves and deletes consumer groups.

import type { GroupDescription, GroupSummary } from "@varve/api";
import { ignoring, type LogPlaceInput, resolveLogPlace, type TopicId } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { CoordinatorCall } from "../../connection/brokers/coordinator-calls.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { describeTopics } from "../../connection/routing/partition-ranges.ts";
import { type TopicRef, topicName, type WithTopicRefs, withTopicNames } from "../typed/topic.ts";
import { type GroupSubscription, readProgress } from "./group-progress.ts";
import { eventsOf, type GroupEvent } from "./history-seeks.ts";
import { type GroupLag, groupLag, type LagOptions } from "./lag.ts";
import { type HandledOptions, type HandledRange, handledBetween, readOffsetHistory } from "./offset-history.ts";
import { describeGroup, fetchOffsets, type GroupOffset, ignoreMissingGroup, listGroups } from "./queries.ts";
import { commitRepair, type RepairRequest } from "./repair-commit.ts";
import { planSeek, type SeekOptions, type SeekPlan } from "./seek-plan.ts";
import type { SeekTarget } from "./seek-target.ts";
import { skipRecord } from "./skip-record.ts";

/**
 * Inspects and changes consumer groups, as `varve.admin.groups`. A call is retried at the new coordinator if the
 * group's coordinator moves. After a timeout, a change may have taken effect.
 */
export class GroupAdmin {
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /** All groups, sorted by id. Fails instead of omitting those of an unavailable coordinator. */
  list(options: CallOptions = {}): Promise<readonly GroupSummary[]> {
    return listGroups(this.#context, options.signal);
  }

  /**
   * Returns a group's members, assignments, recent rebalances and a pipeline's state.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND
   */
  describe(groupId: string, options: CallOptions = {}): Promise<GroupDescription> {
    return describeGroup(this.#context, groupId, options.signal);
  }

  /** Committed offsets, sorted by topic and partition. An unknown group has none. */
  async offsets(
    groupId: string,
    options: CallOptions & { readonly topics?: readonly TopicRef[] | undefined } = {},
  ): Promise<readonly GroupOffset[]> {
    const offsets = await fetchOffsets(this.#context, groupId, options.signal);
    return offsets.filter(({ topic }) => options.topics?.some((named) => topicName(named) === topic) ?? true);
  }

  /**
   * Returns the group's topic pattern, and the topics that it will read although it has no offsets there. Save
   * this with the offsets, and pass it to the `seek` that restores them. Without it, the group starts at its
   * members' `from` option in those topics.
   */
  async subscription(groupId: string, options: CallOptions = {}): Promise<GroupSubscription> {
    const { history, unreadTopics } = await readProgress(this.#context, groupId, options.signal);
    return { pattern: history.topicPattern, unreadTopics: unreadTopics.map(({ name }) => name) };
  }

  /**
   * Returns a group's lag in each partition, and what holds it back.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND
   */
  lag(groupId: string, options: LagOptions = {}): Promise<GroupLag> {
    return groupLag(this.#context, groupId, options);
  }

  /**
   * Returns a group's joins, leaves and seeks with their offsets, oldest first. Older ones thin out. There are none
   * below feature level 9.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND
   */
  async history(groupId: string, options: CallOptions = {}): Promise<readonly GroupEvent[]> {
    const entries = await readOffsetHistory(this.#context, groupId, options.signal).catch(
      ignoring("UNSUPPORTED_VERSION"),
    );
    return eventsOf(entries ?? []);
  }

  /**
   * Returns, for each partition of a topic, one range of offsets that covers the records which the group handled in a
   * span of time. It may cover more. If the span ends about now and the group runs, the call waits up to 6 s for its commits.
   * @throws {ClusterError} OFFSET_OUT_OF_RANGE for a time before the group's history; GROUP_ID_NOT_FOUND, also for a
   * queue; INVALID_CONFIG if the group has not read the topic; UNSUPPORTED_VERSION below feature level 9.
   */
  handledBetween(groupId: string, options: HandledOptions): Promise<readonly HandledRange[]> {
    return handledBetween(this.#context, groupId, { ...options, topic: topicName(options.topic) });
  }

  /**
   * Computes the offsets to which `seek` would move a consumer group, without committing them. It also works while
   * the group has members.
   * @throws {ClusterError} INVALID_CONFIG, GROUP_ID_NOT_FOUND, UNKNOWN_TOPIC_OR_PARTITION; OFFSET_OUT_OF_RANGE for
   * an explicit offset past the end, or a time before the group's history; INVALID_REQUEST for a sink's group, or
   * the rewind of a pipeline with state.
   */
  planSeek(
    groupId: string,
    to: SeekTarget | LogPlaceInput,
    options: WithTopicRefs<SeekOptions> = {},
  ): Promise<SeekPlan> {
    const target = resolveLogPlace(to, this.#context.ports.clock.wallMs());
    return planSeek(this.#context, groupId, target, withTopicNames(options));
  }

  /**
   * Commits the offsets that `planSeek` has computed for a consumer group, all or none.
   * @throws {ClusterError} NON_EMPTY_GROUP; UNKNOWN_TOPIC_ID if a topic was deleted after planning.
   */
  async applySeek({ groupId, partitions, history }: SeekPlan, options: CallOptions = {}): Promise<void> {
    // The epoch of the preceding record is unknown, and a wrong one would look like truncation.
    const offsets = partitions.map(({ topicId, partition, offset, metadata }) => ({
      id: { topicId, partition },
      offset,
      leaderEpoch: undefined,
      metadata,
    }));
    const commit: CoordinatorCall<unknown> = (groups, signal) =>
      groups.commitOffsets({ groupId, member: undefined, offsets, history }, signal);
    await this.#context.coordinators.call(groupId, `seeking group ${groupId}`, commit, options);
  }

  /**
   * Moves the committed offsets of a group without members: `planSeek`, then `applySeek`.
   * @returns the applied plan.
   */
  async seek(
    groupId: string,
    to: SeekTarget | LogPlaceInput,
    options: WithTopicRefs<SeekOptions> = {},
  ): Promise<SeekPlan> {
    const plan = await this.planSeek(groupId, to, options);
    await this.applySeek(plan, options);
    return plan;
  }

  /**
   * Has a running sink skip the one record that it reports as stuck, and resolves when the sink has passed it.
   * @throws {ClusterError} INVALID_REQUEST if the sink is not stuck on this record; REQUEST_TIMED_OUT if it has not
   * passed the record after 20 s.
   */
  skip(
    groupId: string,
    record: { readonly topic: TopicRef; readonly partition: number; readonly offset: number },
    options: CallOptions = {},
  ): Promise<void> {
    const { topic, partition, offset } = record;
    return skipRecord(this.#context, { groupId, topic: topicName(topic), partition, offset }, options.signal);
  }

  /**
   * Stores a repair, as the `{ group }` target of `@varve/replay` does. The members pause the topic meanwhile. @internal
   * @throws {ClusterError} UNSUPPORTED_VERSION for a group with Kafka clients or an older SDK.
   */
  commitRepair(groupId: string, request: RepairRequest): Promise<void> {
    return commitRepair(this.#context, groupId, request);
  }

  /** Throws the error that `commitRepair` would for this group's members, and changes nothing. @internal */
  async checkRepair(groupId: string, topicId: TopicId, options: CallOptions = {}): Promise<void> {
    const check: CoordinatorCall<unknown> = (groups, signal) =>
      groups.withholdTopic({ groupId, topicId, durationMs: undefined }, signal);
    await this.#context.coordinators.call(groupId, `repairing group ${groupId}`, check, options);
  }

  /** Deletes a group and its offsets. @throws {ClusterError} GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP */
  delete(groupId: string, options: CallOptions = {}): Promise<void> {
    return this.#delete(groupId, "group", (groups, signal) => groups.deleteGroup(groupId, signal), options);
  }

  /**
   * Deletes a group's committed offsets in these topics.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND, GROUP_SUBSCRIBED_TO_TOPIC,
   * UNKNOWN_TOPIC_OR_PARTITION
   */
  async deleteOffsets(groupId: string, topics: readonly TopicRef[], options: CallOptions = {}): Promise<void> {
    const described = await describeTopics(this.#context, topics.map(topicName<string>), "throw", options.signal);
    const named = described.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partition }) => partition),
    }));
    const call: CoordinatorCall<void> = (groups, signal) => groups.deleteOffsets(groupId, named, signal);
    await this.#delete(groupId, "offsets of group", call, options);
  }

  /**
   * Runs a deletion after checking that the group exists. The check comes first because a retry after a lost
   * response finds the group gone, which counts as success.
   */
  async #delete(groupId: string, what: string, call: CoordinatorCall<void>, options: CallOptions): Promise<void> {
    await this.describe(groupId, options);
    await this.#context.coordinators
      .call(groupId, `deleting ${what} ${groupId}`, call, options)
      .catch(ignoreMissingGroup);
  }
}
