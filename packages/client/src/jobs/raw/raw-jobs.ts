// `varve.raw.jobs`: takes and acknowledges jobs without a worker, for gateways. It keeps no state,
// so any client can acknowledge a job that another took. Nothing renews the locks.

import type {
  JobAction,
  JobChangeRequest,
  JobChangeResult,
  JobPage,
  JobQuery,
  JobSubscription,
  PurgeRequest,
  QueueConfig,
  QueueStart,
  SubscriptionEnded,
} from "@varve/api";
import {
  ClusterError,
  hasOwnQueueSettings,
  type NodeId,
  newWorkGroup,
  type Offset,
  type PartitionId,
  type TopicId,
} from "@varve/model";
import { inParallel } from "../../base/async/in-parallel.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { byPriority } from "../../log/job-records/job-fields.ts";
import { jobStates, type PeekedJob, summariesOf, withRecords } from "../listing/peek.ts";
import { describeQueue, type QueueState } from "../queue-state/describe.ts";
import { callQueueLeader } from "../queue-state/leader-call.ts";
import { GroupSettings } from "../settings/group-settings.ts";
import { deadLetterKey } from "../settings/option-settings.ts";
import { forEachJob, storedCodecsOf } from "../worker/acquired-jobs.ts";
import { type AckFailure, type AckOptions, acknowledgeJobs, type JobLocation } from "./raw-acks.ts";
import { type TakenJob, type TakeOptions, takeJobs } from "./raw-take.ts";
import { resolvePinned, type TopicPin } from "./topic-pin.ts";

export interface RawQueueOptions extends CallOptions {
  /** The queue's settings. They are stored only if it has none yet, unless `overridesSettings` is set. */
  readonly settings: ReadonlyMap<string, string>;
  /**
   * Stores `settings` even if the queue already has some. The queue's topic must exist. This makes
   * `RawJobs.create` faster, since it does not read the stored settings, and fetches the topic's
   * metadata without a backoff.
   */
  readonly overridesSettings?: boolean | undefined;
  readonly from: QueueStart;
  /**
   * Whether the queue reads only this topic. If so, `from: "latest"` applies only at the queue's
   * creation: should the topic be deleted and recreated, the queue reads the new topic from its start.
   */
  readonly isSoleTopic?: boolean | undefined;
}

export type StartOptions = Pick<TakeOptions, "from" | "ifOwner" | "signal">;

const startKey = "share.auto.offset.reset";

/**
 * Acquires and acknowledges jobs without a worker, for gateways. It keeps no state and renews no locks,
 * so any client can acknowledge a job that another acquired.
 */
export class RawJobs {
  /**
   * Functions that decode the jobs which a broker sends on a `subscribe` stream, and sort them by
   * priority.
   */
  readonly decoding: {
    readonly storedCodecsOf: typeof storedCodecsOf;
    readonly forEachJob: typeof forEachJob;
    readonly byPriority: typeof byPriority;
  } = { storedCodecsOf, forEachJob, byPriority };
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /** Gives a new queue the default settings of `work`, and a dead-letter topic. */
  async prepare(groupId: string, topic: string, signal: AbortSignal): Promise<void> {
    await this.#context.metadata.resolveFresh(topic, signal);
    await new GroupSettings(this.#context, [topic], groupId, new Map(), newWorkGroup).store(signal);
  }

  /**
   * Whether the queue already has its initial settings, so that `prepare` can be skipped. The test is
   * whether a dead-letter setting is stored.
   */
  async isPrepared(groupId: string, topic: string, signal: AbortSignal): Promise<boolean> {
    await this.#context.metadata.resolveFresh(topic, signal);
    return (await this.#settingsOf(groupId, signal)).has(deadLetterKey);
  }

  /**
   * Creates a queue on `topic` with the given settings instead of the SDK's defaults, and stores the
   * offsets at which it starts reading. Idempotent.
   * @returns the queue's `share.owner` setting, or "". A protocol gateway stores an id there, to tell
   * its queue from others that have had the same name. With `overridesSettings`, the value comes from
   * `options.settings`.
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

  /**
   * Stores the queue's start offset in each partition of the topic where it has none.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND
   */
  async start(groupId: string, topic: string, options: StartOptions): Promise<void> {
    const { partitions } = await this.#context.metadata.resolveAtOnce(topic, options.signal);
    await this.#start(groupId, topic, partitions.length, options);
  }

  /**
   * Deletes a queue, unless it has been replaced by another queue of the same name.
   * @param owner the id that the gateway stored in the queue's `share.owner` setting at its creation.
   * @param topicIds deletes only the queue's state in these topics.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND, also if the owner differs; NON_EMPTY_GROUP
   */
  deleteIfOwner(groupId: string, owner: string, signal: AbortSignal, topicIds?: readonly TopicId[]): Promise<void> {
    return this.#context.brokers.change(
      `deleting queue ${groupId}`,
      ({ queues }, within) => queues.deleteQueue(groupId, topicIds, owner, within),
      signal,
    );
  }

  /**
   * Changes a queue's settings, unless it has been replaced by another queue of the same name.
   * @param owner the id expected in the queue's `share.owner` setting. Undefined skips the check, and
   *   creates the queue if needed.
   * @param reset keys that return to their defaults, unless they are in `set`.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND, also if the owner differs.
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

  /**
   * Locks and returns up to `limit` jobs, or about 1 MiB, highest priority first. A new queue gets the
   * default settings of `work`.
   * @throws {ClusterError} only if no job was acquired; a retriable one only if no partition responded.
   */
  async take(groupId: string, topic: string, options: TakeOptions): Promise<readonly TakenJob[]> {
    const signal = options.signal ?? new AbortController().signal;
    if (!options.isPrepared && options.ifOwner === undefined) await this.prepare(groupId, topic, signal);
    return takeJobs(this.#context, groupId, topic, options, signal);
  }

  /**
   * Applies `action`, such as accept or release, to locked jobs, and resolves once that is durable.
   * @returns for each job, undefined or its failure. INVALID_RECORD_STATE means that the lock has
   * expired or the job is finished.
   */
  acknowledge(
    groupId: string,
    jobs: readonly JobLocation[],
    action: JobAction,
    options: AckOptions = {},
  ): Promise<readonly (AckFailure | undefined)[]> {
    return acknowledgeJobs(this.#context, groupId, jobs, action, options);
  }

  /**
   * Opens a stream to one broker, on which the caller acquires and acknowledges jobs.
   * @throws {ClusterError} LEADER_NOT_AVAILABLE until a lookup of the topic has found the broker's
   * address.
   */
  subscribe(topic: string, broker: NodeId, ended: SubscriptionEnded): JobSubscription {
    const { brokers, metadata } = this.#context;
    const address = brokers.addressOf(broker);
    if (address !== undefined) return brokers.subscribe(address, ended);
    void metadata.refresh(topic);
    throw new ClusterError("LEADER_NOT_AVAILABLE", `the address of broker ${broker} is unknown`);
  }

  /**
   * Returns a queue's settings, workers and the status of each partition. Unlike
   * `admin.queues.describe`, it reads no dead letters.
   */
  describe(groupId: string, signal: AbortSignal): Promise<QueueState> {
    return describeQueue(this.#context, groupId, signal);
  }

  /**
   * Drops a partition's unfinished jobs below the offset `before`. Idempotent. It goes by topic id, so a
   * recreated topic is never affected.
   */
  async purgeBefore(
    groupId: string,
    place: TopicPartition & PartitionId,
    before: Offset | undefined,
    signal: AbortSignal,
    states: PurgeRequest["states"] = jobStates,
  ): Promise<void> {
    const id = { topicId: place.topicId, partition: place.partition };
    const request = { groupId, id, states, beforeOffset: before };
    for (let more = true; more;)
      ({ more } = await callQueueLeader(this.#context, place, `purging queue ${groupId}`, signal, (queues, _, within) =>
        queues.purgeJobs(request, within),
      ));
  }

  /**
   * Drops a queue's record of locked and finished jobs in one partition, and makes it continue at `offset`. It
   * goes by topic id, so a recreated topic is never affected.
   * @param ifOwner guards against a recreated queue: the call fails unless the queue's `share.owner` setting holds
   * this id.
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

  /** Resolves once this client's metadata maps the topic's name to `pin.topicId`. */
  async awaitTopic(topic: string, pin: TopicPin, signal: AbortSignal): Promise<void> {
    await resolvePinned(this.#context, topic, pin, signal);
  }

  /** The topic's partitions, in one list per leader. */
  async partitionsByLeader(topic: string, pin: TopicPin, signal: AbortSignal): Promise<readonly (readonly number[])[]> {
    const { partitions } = await resolvePinned(this.#context, topic, pin, signal);
    return [...Map.groupBy(partitions.keys(), (partition) => partitions[partition]!.leader).values()];
  }

  /**
   * Cancels the jobs at up to `changedJobsMax` offsets, except running and finished ones. It goes by
   * topic id, so a recreated topic is never affected.
   */
  async cancel(
    groupId: string,
    place: TopicPartition & PartitionId,
    all: readonly Offset[],
    signal: AbortSignal,
  ): Promise<void> {
    for (let offsets = all; offsets.length > 0;) {
      const results = await this.change(place, { groupId, offsets, action: "cancel" }, signal);
      offsets = offsets.filter((_, at) => results[at] === "unread");
    }
  }

  /** Calls `changeJobs` at a partition's leader, again after a transient failure. It goes by topic id. */
  change(
    place: TopicPartition & PartitionId,
    request: Omit<JobChangeRequest, "id">,
    signal: AbortSignal,
  ): Promise<readonly JobChangeResult[]> {
    const id = { topicId: place.topicId, partition: place.partition };
    const what = `changing jobs of queue ${request.groupId}`;
    return callQueueLeader(this.#context, place, what, signal, (queues, _, within) =>
      queues.changeJobs({ ...request, id }, within),
    );
  }

  /**
   * Lists a page of a queue's unfinished jobs in one partition, without their records. Undefined if the queue has
   * not read the partition.
   */
  summaries(partition: TopicPartition, query: Omit<JobQuery, "id">, signal: AbortSignal): Promise<JobPage | undefined> {
    return summariesOf(this.#context, partition, query, signal);
  }

  /**
   * Fetches the records of a page that `summaries` returned. Jobs whose records have been deleted
   * meanwhile are left out.
   */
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
