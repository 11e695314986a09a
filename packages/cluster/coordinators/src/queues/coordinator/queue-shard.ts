// The queue coordinator for one partition of the queue topic, during one leader epoch.

import {
  type QueueConfig,
  type QueueConfigChange,
  type QueueDescription,
  type QueueHeartbeatRequest,
  type QueueHeartbeatResponse,
  type QueuePage,
  type QueuePermits,
  type QueueReader,
  type QueueStatePage,
  type QueueStateQuery,
  type QueueStateWrite,
  type UnusedPermits,
  unknownTopicName,
  type WrittenQueueState,
} from "@varve/api";
import { type MetadataImage, topicByName } from "@varve/metadata";
import {
  ClusterError,
  deletedQueueOwnerPrefix,
  errorOf,
  failureOf,
  type Offset,
  type PartitionId,
  parseQueueConfig,
  type TopicId,
  temporaryQueueOwner,
} from "@varve/model";
import type { MemoryGate, Timer } from "@varve/runtime";
import type { CoordinatorLog, ReplicatedState } from "../../shard/index.ts";
import { JobLedger } from "../ledger/job-ledger.ts";
import type { LedgerOptions } from "../ledger/ledger-keeper.ts";
import { queueHeartbeatIntervalMs as heartbeatIntervalMs, queueFills, queuesPerPageMax } from "../limits.ts";
import { type QueueUsage, shardFillOf, usageOf } from "./capacity.ts";
import { checkDeadLetterTopic, withInitialValues, withPins } from "./config-rules.ts";
import {
  alterConfig,
  configOf,
  groupNotFound,
  loadState,
  requireOwner,
  tombstonesPerStep,
  topicTombstones,
  withKeyPause,
  writeState,
} from "./decisions.ts";
import { forgetDeleted, rememberDeleted } from "./deleted-topics.ts";
import { Members } from "./members.ts";
import { takePermits } from "./permits.ts";
import { hasReservation, storedStartOf } from "./progress.ts";
import type { QueueRecord } from "./records.ts";
import {
  type LoadedShard,
  loadOutcomes,
  loadShard,
  type QueueOwner,
  type ShardLoadOptions,
  type ShardParts,
} from "./shard-load.ts";
import type { ShardState } from "./state.ts";
import { disagreement, reconciled } from "./worker-options.ts";

export interface QueueShardOptions extends ShardLoadOptions, LedgerOptions {
  /**
   * Returns the cluster's metadata. The coordinator deletes the queue state of any topic that is missing
   * from it, so it must be at least as recent as the metadata that earlier coordinators saw.
   */
  image(): MetadataImage;
  readonly gates?: Readonly<Record<QueueOwner, MemoryGate>>;
}

export interface StoredQueue {
  readonly groupId: string;
  readonly topicIds: readonly TopicId[];
}

/**
 * The queue coordinator for one partition of the queue state topic. It is *active* from `load`, and
 * *closed* for good once `signal` aborts.
 *
 * A deposed leader must not overwrite its successor's state. So each load of a queue partition gets a
 * higher state epoch, and writes with any other epoch are rejected.
 */
export class QueueShard {
  /**
   * The job ids, outcomes, results and progress that this coordinator keeps, to detect duplicate jobs
   * and to serve clients' lookups.
   */
  readonly ledger: JobLedger;
  readonly parts: ShardParts;
  readonly #replicated: ReplicatedState<ShardState, QueueRecord>;
  readonly #options: QueueShardOptions;
  readonly #members = new Members();
  /** The topics with queue state that `topicsChanged` must still check for deletion, with their names. */
  readonly #unchecked: Map<TopicId, string>;
  #checkedTopics: MetadataImage["topics"];
  #sweep: Timer | undefined;

  private constructor({ replicated, parts }: LoadedShard, options: QueueShardOptions) {
    this.parts = parts;
    for (const { spiller } of Object.values(parts)) if (spiller !== undefined) spiller.isLoading = false;
    this.#replicated = replicated;
    this.#options = options;
    this.#unchecked = new Map(Array.from(replicated.state.readers.keys(), (topicId) => [topicId, unknownTopicName]));
    this.#checkedTopics = options.image().topics;
    this.ledger = new JobLedger(replicated, {
      ...options,
      canSpill: () => options.spill !== undefined && !parts.queues.isStuck,
      isFullOfNotes: () => this.#isOutOfMemory("results"),
    });
    replicated.signal.addEventListener("abort", () => {
      this.#sweep?.cancel();
      for (const { spiller } of Object.values(parts)) spiller?.close();
    });
  }

  /**
   * Rebuilds a queue coordinator from its log, apart from the older results and errors. Call `loadDeferred` next.
   * @throws {ClusterError} if the log cannot be read or decoded.
   */
  static async load(log: CoordinatorLog, options: QueueShardOptions): Promise<QueueShard> {
    return new QueueShard(await loadShard(log, options), options);
  }

  /** Loads the results and errors that `load` has deferred, while the shard serves. Closes the shard if that fails. */
  async loadDeferred(log: CoordinatorLog): Promise<void> {
    try {
      await loadOutcomes(log, this.#options, { replicated: this.#replicated, parts: this.parts });
      this.ledger.deferredLoaded();
    } catch (error) {
      this.close(`the job results cannot be loaded: ${failureOf(error).message}`);
    }
  }

  get signal(): AbortSignal {
    return this.#replicated.signal;
  }

  get groupCount(): number {
    return this.#replicated.state.groups.size;
  }

  /** The size of the state that is on disk for lack of memory. */
  get spilledBytes(): number {
    return Object.values(this.parts).reduce((sum, { spiller }) => sum + (spiller?.scratch.bytes ?? 0), 0);
  }

  get usage(): Omit<QueueUsage, "residentNoteBytes"> {
    const { partitionCount, bytes, ledger } = this.#replicated.state;
    return {
      partitions: partitionCount,
      stateBytes: bytes,
      entryBytes: ledger.entryBytes,
      noteBytes: ledger.noteBytes,
    };
  }

  /** Yields each share group that is coordinated here, with how much it uses of each limited kind of state. */
  *usages(): Iterable<readonly [string, QueueUsage]> {
    const { state } = this.#replicated;
    for (const groupId of state.groups.keys()) yield [groupId, usageOf(state, groupId)];
  }

  /**
   * Lists the share groups that are coordinated here, with their topics. It includes uncommitted changes, so use
   * it only for monitoring.
   */
  queues(): StoredQueue[] {
    return [...this.#replicated.state.groups].map(([groupId, { topics }]) => ({
      groupId,
      topicIds: [...topics.keys()],
    }));
  }

  /** The topics in which the group has stored state, including uncommitted changes. */
  topicIdsOf(groupId: string): TopicId[] {
    return [...(this.#replicated.state.groups.get(groupId)?.topics.keys() ?? [])];
  }

  /**
   * Whether a partition's leader is allowed to deliver some of the group's jobs before storing their
   * locks, and so without contacting this coordinator.
   */
  isReserved(groupId: string): boolean {
    const topics = this.#replicated.state.groups.get(groupId)?.topics.values() ?? [];
    return [...topics].some(({ partitions }) => [...partitions.values()].some(hasReservation));
  }

  hasMembers(groupId: string): boolean {
    return this.#members.has(groupId);
  }

  /** The group's own settings, including uncommitted changes. `config` returns only committed settings. */
  configOf(groupId: string): QueueConfig {
    return configOf(this.#replicated.state, groupId);
  }

  /**
   * The offset below which the group has finished every record of the partition, including uncommitted
   * changes.
   */
  startOf(groupId: string, { topicId, partition }: PartitionId): number {
    return storedStartOf(this.#replicated.state.groups.get(groupId)?.topics.get(topicId)?.partitions.get(partition));
  }

  /**
   * Lists the share groups coordinated here that read a partition, each with the offset of its first unfinished
   * job.
   * @param includesStrict whether to include the groups with `share.retention.strict`, for which retention does
   * not wait.
   */
  readers(id: PartitionId, includesStrict = false): Promise<QueueReader[]> {
    return this.#replicated.read((state) => {
      const readers: QueueReader[] = [];
      for (const groupId of state.readers.get(id.topicId) ?? []) {
        const config = configOf(state, groupId);
        const reader = { groupId, startOffset: this.startOf(groupId, id) as Offset };
        const owner = config.get("share.owner") ?? "";
        const isUnused = owner.startsWith(deletedQueueOwnerPrefix) && !this.hasMembers(groupId);
        if (!isStrict(config) || (includesStrict && !isUnused)) readers.push(reader);
        else if (owner === temporaryQueueOwner) readers.push({ ...reader, isTemporary: true });
      }
      return readers;
    });
  }

  /** Lists the share groups that write dead letters to a topic. A gateway's queues are left to their own rules. */
  letterOwners(topicName: string): Promise<QueueReader[]> {
    return this.#replicated.read(({ groups }) => {
      const owners: QueueReader[] = [];
      for (const [groupId, { config }] of groups)
        if (config?.get("errors.deadletterqueue.topic.name") === topicName && !config.get("share.owner"))
          owners.push({ groupId, startOffset: 0 as Offset });
      return owners;
    });
  }

  heartbeat({
    groupId,
    isLeaving,
    memberId,
    clientId,
    clientHost,
    topicNames,
    options,
  }: QueueHeartbeatRequest): Omit<QueueHeartbeatResponse, "missingTopic"> {
    this.signal.throwIfAborted();
    if (isLeaving) {
      this.#members.remove(groupId, memberId);
      return { heartbeatIntervalMs, assignment: [], problems: [] };
    }
    const member = { memberId, clientId, clientHost, topicNames };
    this.#members.renew(groupId, member, this.#options.clock.monotonicMs(), options?.settings);
    const problem =
      options &&
      disagreement(groupId, { ...member, ...options }, this.configOf(groupId), this.#members.optionsOf(groupId));
    this.#sweepLater();
    const topics = [...new Set(topicNames)].flatMap((name) => topicByName(this.#options.image(), name) ?? []);
    return {
      heartbeatIntervalMs,
      assignment: topics.map(({ topicId, partitions }) => ({ topicId, partitions: [...partitions.keys()] })),
      problems: problem === undefined ? [] : [problem],
    };
  }

  config(groupId: string): Promise<QueueConfig> {
    return this.#replicated.read((state) => configOf(state, groupId));
  }

  alterConfig(change: QueueConfigChange): Promise<void> {
    const { groupId } = change;
    return this.#replicated.execute((state) => {
      const config = configOf(state, groupId);
      const remaining = reconciled(withInitialValues(change, config), config, this.#members.optionsOf(groupId));
      const image = this.#options.image();
      const topicNames = this.#members.of(groupId).flatMap((member) => member.topicNames);
      checkDeadLetterTopic(remaining, { topicIds: this.topicIdsOf(groupId), topicNames }, image);
      const paused = withKeyPause(state, remaining, this.#options.clock.wallMs());
      const decision = alterConfig(state, withPins(paused, config, image));
      this.#requireMemory(groupId);
      return decision;
    });
  }

  /**
   * Returns a group's settings, members and topics.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND
   */
  describe(groupId: string): Promise<StoredQueue & Pick<QueueDescription, "config" | "members" | "deletedTopics">> {
    return this.#replicated.read((state) => {
      const group = state.groups.get(groupId);
      const members = this.#members.of(groupId);
      if (group === undefined && members.length === 0) throw groupNotFound(groupId);
      const topicIds = [...(group?.topics.keys() ?? [])];
      return {
        groupId,
        config: configOf(state, groupId),
        members,
        topicIds,
        deletedTopics: group?.deletedTopics ?? [],
      };
    });
  }

  list(after: string): Promise<QueuePage> {
    return this.#replicated.read(({ groups }) => {
      const ids = [...new Set([...groups.keys(), ...this.#members.groupIds()])]
        .filter((groupId) => groupId > after)
        .sort();
      const queues = ids.slice(0, queuesPerPageMax).map((groupId) => ({
        groupId,
        memberCount: this.#members.of(groupId).length,
        deadLetterTopic: this.configOf(groupId).get("errors.deadletterqueue.topic.name") ?? "",
      }));
      return { queues, more: ids.length > queues.length };
    });
  }

  /**
   * Deletes a group's state in the given topics, or the whole group if `topicIds` is undefined.
   * @param ifOwner if given, nothing is deleted unless the group's `share.owner` setting has this value.
   *   A protocol gateway labels its queues with that setting, so that it deletes only its own.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND if the group is missing or does not match `ifOwner`, or
   *   NON_EMPTY_GROUP while it has members.
   */
  async delete(groupId: string, topicIds: readonly TopicId[] | undefined, ifOwner?: string): Promise<void> {
    const step = (state: ShardState) => {
      requireOwner(state, groupId, ifOwner);
      const { length } = this.#members.of(groupId);
      if (length > 0)
        throw new ClusterError("NON_EMPTY_GROUP", `queue group ${groupId} has ${length} workers; stop them first`);
      const group = state.groups.get(groupId);
      if (group === undefined) throw groupNotFound(groupId);
      const records = topicTombstones(groupId, group, topicIds ?? group.topics.keys());
      if (records.length >= tombstonesPerStep) return { records, response: false, canSplit: true };
      if (topicIds === undefined && group.grants !== undefined)
        records.push({ kind: "permits", key: { groupId }, value: null });
      if (topicIds === undefined && group.deletedTopics !== undefined)
        records.push({ kind: "deleted", key: { groupId }, value: null });
      if (topicIds === undefined) records.push({ kind: "group", key: { groupId }, value: null });
      return { records, response: true, canSplit: true };
    };
    for (let isDone = false; !isDone;) isDone = await this.#replicated.execute(step);
    this.ledger.wakeAll(groupId);
  }

  async loadState(query: QueueStateQuery): Promise<QueueStatePage> {
    const page = await this.#replicated.execute((state) => {
      const topic = this.#options.image().topics.get(query.id.topicId);
      if (topic === undefined) throw new ClusterError("UNKNOWN_TOPIC_ID", `no topic has the id ${query.id.topicId}`);
      if (!this.#checkedTopics.has(topic.topicId)) this.#unchecked.set(topic.topicId, topic.name);
      const decision = loadState(state, query, topic.partitions.size, this.#options.clock.wallMs());
      this.#requireMemory(query.groupId);
      if (state.groups.get(query.groupId)?.topics.has(topic.topicId)) return decision;
      return { ...decision, records: [...decision.records, ...forgetDeleted(state, query.groupId, topic.name)] };
    });
    if (query.resume === undefined) await this.ledger.loaded({ groupId: query.groupId, ...query.id }, page.stateEpoch);
    return page;
  }

  writeState(write: QueueStateWrite): Promise<WrittenQueueState> {
    return this.ledger
      .write(write, (ledgerRecords) =>
        this.#replicated.execute((state) => {
          const decision = writeState(state, write);
          return ledgerRecords.length === 0
            ? decision
            : { ...decision, records: ledgerRecords.concat(decision.records) };
        }),
      )
      .then((config) => ({ config, fill: this.#fillOf(write.groupId) }));
  }

  takePermits(groupId: string, wanted: number, unused: UnusedPermits): Promise<QueuePermits> {
    const nowMs = Math.floor(this.#options.clock.wallMs());
    return this.#replicated.execute((state) => takePermits(state, groupId, wanted, unused, nowMs));
  }

  /**
   * Deletes the queue state of topics that no longer exist. Call when the metadata changes. If the
   * coordinator's log rejects the deletion, it is retried in the background.
   */
  topicsChanged(): void {
    const { topics } = this.#options.image();
    const { state } = this.#replicated;
    const { groups, readers } = state;
    for (const { kind, key } of topics.changesSince(this.#checkedTopics))
      if (kind === "removed") this.#unchecked.set(key, this.#checkedTopics.get(key)!.name);
    this.#checkedTopics = topics;
    try {
      for (const [topicId, name] of this.#unchecked) {
        for (const groupId of topics.has(topicId) ? [] : [...(readers.get(topicId) ?? [])]) {
          this.#replicated.accept(rememberDeleted(state, groupId, name));
          const records = topicTombstones(groupId, groups.get(groupId)!, [topicId]);
          this.#replicated.accept(records, true);
          if (records.length >= tombstonesPerStep)
            return void this.#replicated.committed().then(() => this.topicsChanged(), failureOf);
        }
        this.#unchecked.delete(topicId);
      }
    } catch (error) {
      failureOf(error);
      this.#sweepLater();
    }
  }

  close(reason: string): void {
    this.#replicated.close(reason);
  }

  /** Whether one part of the state can neither grow in memory nor spill. */
  #isOutOfMemory(owner: QueueOwner): boolean {
    const part = this.parts[owner];
    if (part.isStuck) part.spiller!.check();
    return part.isStuck && this.#options.gates?.[owner].wouldReject("growth") === true;
  }

  #fillOf(groupId: string): number {
    return this.#isOutOfMemory("queues") ? queueFills.outOfMemory : shardFillOf(this.#replicated.state, groupId);
  }

  /**
   * Checks that the node has memory for a queue that is new. An existing queue may always read another partition,
   * since a rejection would end its workers.
   * @throws {ClusterError} POLICY_VIOLATION
   */
  #requireMemory(groupId: string): void {
    if (this.#replicated.state.groups.has(groupId)) return;
    const failure = this.#options.gates?.queues.rejectionOfNew(`queue ${JSON.stringify(groupId)}`);
    if (failure) throw errorOf(failure);
  }

  #sweepLater(): void {
    if (this.signal.aborted) return;
    const { clock } = this.#options;
    this.#sweep ??= clock.setTimer(heartbeatIntervalMs, () => {
      this.#sweep = undefined;
      this.#members.expire(clock.monotonicMs());
      this.topicsChanged();
      const [anyGroup] = this.#members.groupIds();
      if (anyGroup !== undefined) this.#sweepLater();
    });
  }
}

/** Whether the group has `share.retention.strict`. Parses only that setting, since compiling filters is costly. */
function isStrict(config: QueueConfig): boolean {
  const key = "share.retention.strict";
  return config.has(key) && parseQueueConfig(new Map([[key, config.get(key)!]]))[key];
}
