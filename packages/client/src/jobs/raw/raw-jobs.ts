// `varve.raw.jobs`: takes and acknowledges jobs without a worker, for gateways. It keeps no state,
// so any client can acknowledge a job that another took. Nothing renews the locks.

import type {
  JobAction,
  JobPage,
  JobQuery,
  JobSubscription,
  QueueConfig,
  QueueStart,
  SubscriptionEnded,
} from "@varve/api";
import {
  ClusterError,
  hasOwnQueueSettings,
  type NodeId,
  type Offset,
  type PartitionId,
  type TopicId,
  uuidToText,
} from "@varve/model";
import { inParallel } from "../../base/async/in-parallel.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { byPriority } from "../../log/job-records/job-fields.ts";
import { jobStates, type PeekedJob, summariesOf, withRecords } from "../listing/peek.ts";
import { describeQueue, type QueueState } from "../queue-state/describe.ts";
import { callQueueLeader } from "../queue-state/leader-call.ts";
import { GroupSettings, newWorkGroup } from "../settings/group-settings.ts";
import { deadLetterKey } from "../settings/option-settings.ts";
import { forEachJob, storedCodecsOf } from "../worker/acquired-jobs.ts";
import { sendHeartbeats } from "../worker/heartbeats.ts";
import { type AckFailure, type AckOptions, acknowledgeJobs, type JobLocation } from "./raw-acks.ts";
import { type TakenJob, type TakeOptions, takeJobs } from "./raw-take.ts";
import { resolvePinned, type TopicPin } from "./topic-pin.ts";

export interface RawQueueOptions extends CallOptions {
  /** Stored only if the group has none, unless `overridesSettings`. */
  readonly settings: ReadonlyMap<string, string>;
  /** Saves reading the group's settings, and the backoff before the topic's lookup. The topic must exist. */
  readonly overridesSettings?: boolean | undefined;
  readonly from: QueueStart;
  /** The group reads only this topic. It then reads a recreated one from its start, whatever a later call asks for. */
  readonly isSoleTopic?: boolean | undefined;
}

export type StartOptions = Pick<TakeOptions, "from" | "ifOwner" | "signal">;

export interface ListingOptions {
  readonly clientId: string;
  readonly leaving: AbortSignal;
  /** Cancels the heartbeat in flight. */
  readonly signal: AbortSignal;
}

const startKey = "share.auto.offset.reset";

export class RawJobs {
  /** For the responses of a subscription. */
  readonly decoding: {
    readonly storedCodecsOf: typeof storedCodecsOf;
    readonly forEachJob: typeof forEachJob;
    readonly byPriority: typeof byPriority;
  } = { storedCodecsOf, forEachJob, byPriority };
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /** Gives a new group the settings that `work` gives it, and a dead-letter topic. */
  async prepare(groupId: string, topic: string, signal: AbortSignal): Promise<void> {
    await this.#context.metadata.resolveFresh(topic, signal);
    await new GroupSettings(this.#context, [topic], groupId, new Map(), newWorkGroup).store(signal);
  }

  /** Whether `prepare` would change nothing. */
  async isPrepared(groupId: string, topic: string, signal: AbortSignal): Promise<boolean> {
    await this.#context.metadata.resolveFresh(topic, signal);
    return (await this.#settingsOf(groupId, signal)).has(deadLetterKey);
  }

  /**
   * Creates the group with exactly these settings, and fixes its start in the topic. Idempotent.
   * @returns its `share.owner`, for `ifOwner`. With `overridesSettings`, that of the given settings.
   */
  async create(groupId: string, topic: string, options: RawQueueOptions): Promise<string> {
    const { settings, overridesSettings, from, isSoleTopic, signal } = options;
    const { brokers, metadata } = this.#context;
    const what = `creating queue ${groupId}`;
    const store = (set: QueueConfig) => {
      const change = { groupId, set, unset: [], validateOnly: false };
      return brokers.change(what, ({ queues }, within) => queues.alterQueueConfig(change, within), signal);
    };
    const [{ partitions }] = await Promise.all([
      overridesSettings ? metadata.resolveAtOnce(topic, signal) : metadata.resolveFresh(topic, signal),
      overridesSettings && store(settings),
    ]);
    const stored = overridesSettings ? settings : await this.#settingsOf(groupId, signal);
    const isNew = !overridesSettings && !hasOwnQueueSettings(stored.keys());
    if (isNew) await store(settings);
    const ifOwner = (isNew ? settings : stored).get("share.owner");
    await this.#start(groupId, topic, partitions.length, { from, ifOwner, signal });
    // Only now that the start is fixed: the setting overrides every caller's `from`.
    if (isSoleTopic && from === "latest" && !stored.has(startKey)) await store(new Map([[startKey, "earliest"]]));
    return ifOwner ?? "";
  }

  /** Fixes the group's start in the topic, unless it has one. @throws {ClusterError} GROUP_ID_NOT_FOUND */
  async start(groupId: string, topic: string, options: StartOptions): Promise<void> {
    const { partitions } = await this.#context.metadata.resolveAtOnce(topic, options.signal);
    await this.#start(groupId, topic, partitions.length, options);
  }

  /**
   * @param topicIds deletes only its state in these topics.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND, also if its `share.owner` differs; NON_EMPTY_GROUP
   */
  deleteIfOwner(groupId: string, owner: string, signal: AbortSignal, topicIds?: readonly TopicId[]): Promise<void> {
    return this.#context.brokers.change(
      `deleting queue ${groupId}`,
      ({ queues }, within) => queues.deleteQueue(groupId, topicIds, owner, within),
      signal,
    );
  }

  /**
   * @param owner undefined for any, which also creates the group.
   * @param reset keys that return to their defaults, unless they are in `set`.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND, also if its `share.owner` differs.
   */
  configureIfOwner(
    groupId: string,
    owner: string | undefined,
    set: QueueConfig,
    signal: AbortSignal,
    reset: readonly string[] = [],
  ): Promise<void> {
    const change = { groupId, set, unset: reset.filter((key) => !set.has(key)), validateOnly: false, ifOwner: owner };
    return this.#context.brokers.change(
      `configuring queue ${groupId}`,
      ({ queues }, within) => queues.alterQueueConfig(change, within),
      signal,
    );
  }

  /** Lists the caller as a member until it leaves, which keeps the group from being deleted. Never rejects. */
  stayListed(groupId: string, topic: string, { clientId, leaving, signal }: ListingOptions): Promise<void> {
    const context = this.#context;
    const memberId = uuidToText(context.ports.entropy.bytes(16));
    const member = { groupId, memberId, topicNames: [topic], clientId, clientHost: "" };
    return sendHeartbeats({ context, member, closing: leaving, ended: signal, onResponse() {} });
  }

  /**
   * Locks up to `limit` jobs, or about `acquireBytesMax`, the most urgent first.
   * A new group gets the settings that `work` gives it.
   * @throws {ClusterError} only if no job was taken; a retriable one only if no partition responded.
   */
  async take(groupId: string, topic: string, options: TakeOptions): Promise<readonly TakenJob[]> {
    const signal = options.signal ?? new AbortController().signal;
    if (!options.isPrepared && options.ifOwner === undefined) await this.prepare(groupId, topic, signal);
    return takeJobs(this.#context, groupId, topic, options, signal);
  }

  /**
   * Resolves once the changes are durable. INVALID_RECORD_STATE: the lock has expired, or the job is finished.
   * @returns for each job, undefined or why its acknowledgement failed.
   */
  acknowledge(
    groupId: string,
    jobs: readonly JobLocation[],
    action: JobAction,
    options: AckOptions = {},
  ): Promise<readonly (AckFailure | undefined)[]> {
    return acknowledgeJobs(this.#context, groupId, jobs, action, options);
  }

  /** @throws {ClusterError} LEADER_NOT_AVAILABLE until a lookup of the topic has found the broker's address. */
  subscribe(topic: string, broker: NodeId, ended: SubscriptionEnded): JobSubscription {
    const { brokers, metadata } = this.#context;
    const address = brokers.addressOf(broker);
    if (address !== undefined) return brokers.subscribe(address, ended);
    void metadata.refresh(topic);
    throw new ClusterError("LEADER_NOT_AVAILABLE", `the address of broker ${broker} is unknown`);
  }

  /** Settings, workers and each partition's status. Unlike `admin.queues.describe`, it reads no dead letters. */
  describe(groupId: string, signal: AbortSignal): Promise<QueueState> {
    return describeQueue(this.#context, groupId, signal);
  }

  /** Drops the unfinished jobs below an offset, and never those of a later topic of that name. Idempotent. */
  async purgeBefore(
    groupId: string,
    place: TopicPartition & PartitionId,
    before: Offset,
    signal: AbortSignal,
  ): Promise<void> {
    const id = { topicId: place.topicId, partition: place.partition };
    const request = { groupId, id, states: jobStates, beforeOffset: before };
    for (let more = true; more; )
      ({ more } = await callQueueLeader(this.#context, place, `purging queue ${groupId}`, signal, (queues, _, within) =>
        queues.purgeJobs(request, within),
      ));
  }

  /**
   * Drops the group's state in a partition, and continues at `offset`. Never affects a later topic of that name.
   * @param ifOwner as in `TakeOptions`.
   */
  async reset(
    groupId: string,
    place: TopicPartition & PartitionId,
    offset: Offset,
    signal: AbortSignal,
    ifOwner?: string,
  ): Promise<void> {
    const id = { topicId: place.topicId, partition: place.partition };
    await callQueueLeader(this.#context, place, `resetting queue ${groupId}`, signal, (queues, _, within) =>
      queues.resetQueue(groupId, id, offset, ifOwner, within),
    );
  }

  /** Resolves once this client's calls by name reach that incarnation of the topic. */
  async awaitTopic(topic: string, pin: TopicPin, signal: AbortSignal): Promise<void> {
    await resolvePinned(this.#context, topic, pin, signal);
  }

  /** The topic's partitions, in one list per leader. */
  async partitionsByLeader(topic: string, pin: TopicPin, signal: AbortSignal): Promise<readonly (readonly number[])[]> {
    const { partitions } = await resolvePinned(this.#context, topic, pin, signal);
    return [...Map.groupBy(partitions.keys(), (partition) => partitions[partition]!.leader).values()];
  }

  /** Cancels up to `changedJobsMax` jobs. Running and finished ones stay, as do a later topic's of that name. */
  async cancel(
    groupId: string,
    place: TopicPartition & PartitionId,
    all: readonly Offset[],
    signal: AbortSignal,
  ): Promise<void> {
    const id = { topicId: place.topicId, partition: place.partition };
    const what = `cancelling jobs of queue ${groupId}`;
    for (let offsets = all; offsets.length > 0; ) {
      const results = await callQueueLeader(this.#context, place, what, signal, (queues, _, within) =>
        queues.changeJobs({ groupId, id, offsets, action: "cancel" }, within),
      );
      offsets = offsets.filter((_, at) => results[at] === "unread");
    }
  }

  /** A page of unfinished jobs without their records. Undefined if the queue has not read the partition. */
  summaries(partition: TopicPartition, query: Omit<JobQuery, "id">, signal: AbortSignal): Promise<JobPage | undefined> {
    return summariesOf(this.#context, partition, query, signal);
  }

  /** The records of a page's jobs, as copies. Leaves out those that have just been deleted. */
  records(partition: TopicPartition, { jobs }: JobPage, signal: AbortSignal): AsyncIterable<PeekedJob> {
    return withRecords(this.#context, partition, jobs, signal);
  }

  async #start(groupId: string, topic: string, partitionCount: number, options: StartOptions): Promise<void> {
    const { from, ifOwner, signal } = options;
    await inParallel([...Array(partitionCount).keys()], (partition) =>
      callQueueLeader(this.#context, { topic, partition }, `creating queue ${groupId}`, signal, (queues, id, within) =>
        queues.startQueue(groupId, id, from, ifOwner, within),
      ),
    );
  }

  #settingsOf(groupId: string, signal: AbortSignal | undefined): Promise<QueueConfig> {
    return this.#context.brokers.lookUp(
      `describing queue ${groupId}`,
      ({ queues }, within) => queues.describeQueueConfig(groupId, within),
      signal,
    );
  }
}
