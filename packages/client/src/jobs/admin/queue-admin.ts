// `varve.admin.queues`: inspects, configures, pauses, redrives, purges and deletes queues.

import { type QueueSummary, unwrap } from "@varve/api";
import { ClusterError, deadLetterTopicConfig, toFailure, validateGroupId } from "@varve/model";
import { inParallel } from "../../base/async/in-parallel.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import { withDefaults } from "../../base/options/options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { describeTopics } from "../../connection/routing/partition-ranges.ts";
import type { ChangeOptions, ConfigChanges } from "../../log/admin/admin-options.ts";
import { fetchOffsets, listGroups } from "../../log/group-admin/queries.ts";
import { sendNewTopics } from "../../log/topic-setup/create-topic.ts";
import { configMap, type TopicSpec } from "../../log/topic-setup/topic-spec.ts";
import type { TopicRefs } from "../../log/typed/inference.ts";
import { type WithTopicRef, type WithTopicRefs, withTopicName, withTopicNames } from "../../log/typed/topic.ts";
import { topicNames } from "../../log/typed/topic-reader.ts";
import type { DeadLetterCount } from "../dead-letters/dead-letter-counts.ts";
import { type DeadLetterOptions, findOwner } from "../dead-letters/dead-letter-owner.ts";
import {
  type DiscardOptions,
  type DiscardResult,
  discard,
  type LetterPosition,
  type RedriveOptions,
  type RedriveResult,
  redrive,
} from "../dead-letters/redrive.ts";
import { JobLookups } from "../handles/job-lookups.ts";
import type { JobRef } from "../handles/job-status.ts";
import { type FinishedJob, listFinished } from "../listing/finished.ts";
import { type DeadLetterErrors, groupByError } from "../listing/letter-errors.ts";
import { Overviews, type QueueOverview } from "../listing/overview.ts";
import {
  type JobList,
  type ListDeadLettersOptions,
  type ListJobsOptions,
  listDeadLetters,
  listJobs,
  type PageOptions,
  type PeekedJob,
  type PeekOptions,
  peekedJobsMax,
} from "../listing/peek.ts";
import {
  deadLetterTopicKey,
  describeQueue,
  partitionsIn,
  type QueueScope,
  type QueueState,
} from "../queue-state/describe.ts";
import { gatewaysUsing, type QueueGateway, requireDeletable } from "../queue-state/gateway-queues.ts";
import { rateLimitSettings } from "../settings/option-settings.ts";
import type { RateLimit } from "../settings/work-options.ts";
import { type CreateQueueOptions, createQueue } from "./create.ts";
import { type EmptyOptions, empty } from "./empty.ts";
import { describeFlow, type FlowStatus } from "./flow.ts";
import { type DescribeJobOptions, describeJob, type JobDetails } from "./job-details.ts";
import { type PauseKeyOptions, pauseMsOf, setKeyPause } from "./key-pauses.ts";
import { listQueues } from "./list-queues.ts";
import { checkStates, pageOptions, peekBounds, pruneBounds, redriveBounds, rejectUnknown } from "./option-checks.ts";
import { type PrunedQueue, type PruneOptions, prune } from "./prune.ts";
import { type PurgedPartition, type PurgeOptions, purge } from "./purge.ts";

/** A queue's settings, workers, partitions and job counts, as `describe` returns them. */
export interface QueueDetails extends QueueState, QueueOverview {}

export interface ListQueuesOptions extends CallOptions {
  /**
   * Adds each queue's job counts, pause state and rate limit. They are missing for queues that the
   * caller may not describe, or that were not reached within 10 s.
   */
  readonly counts?: boolean | undefined;
}

export interface ListedQueue extends QueueSummary, Partial<QueueOverview> {}

/** The admin calls by which `QueueAdmin` creates and deletes dead-letter topics. */
interface TopicAdmin {
  createTopic(spec: TopicSpec, options: CallOptions): Promise<unknown>;
  deleteTopic(name: string, options: CallOptions): Promise<unknown>;
}

/**
 * Inspects and manages queues, as `varve.admin.queues`. A queue is a share group, named by its group
 * id. Calls about an unknown queue throw GROUP_ID_NOT_FOUND, except `create`, `config` and
 * `configure`. A request that changes a queue is sent only once. If it fails, its `ChangeError` says
 * whether the change may have applied.
 */
export class QueueAdmin {
  readonly #context: ClientContext;
  readonly #topics: TopicAdmin;
  readonly #overviews: Overviews;
  #jobs: JobLookups | undefined;

  constructor(context: ClientContext, topics: TopicAdmin) {
    this.#topics = topics;
    this.#context = context;
    this.#overviews = new Overviews(context);
  }

  /** All queues, sorted by id. */
  async list({ counts = false, signal }: ListQueuesOptions = {}): Promise<readonly ListedQueue[]> {
    const queues = await listQueues(this.#context, signal);
    const listed = queues.map(({ groupId, memberCount }) => ({ groupId, memberCount }));
    return counts ? this.#overviews.addTo(listed, signal) : listed;
  }

  /**
   * Returns a queue's settings, workers and job counts. `topics` and `partitions` narrow the job
   * counts, but the dead-letter count always covers the whole queue.
   */
  async describe(groupId: string, options: WithTopicRefs<QueueScope> = {}): Promise<QueueDetails> {
    const queue = await describeQueue(this.#context, groupId, options.signal);
    const scoped = { ...queue, partitions: partitionsIn(queue, withTopicNames<QueueScope>(options)) };
    return { ...scoped, ...(await this.#overviews.of(scoped, options.signal)) };
  }

  /**
   * Creates a queue before its first worker starts: stores its settings and its start offsets. From then
   * on retention keeps its unfinished jobs. The call is safe to repeat.
   */
  async create(
    groupId: string,
    options: Omit<CreateQueueOptions, "topics"> & { readonly topics: TopicRefs },
  ): Promise<void> {
    validateGroupId(groupId);
    const { topics, ...shared } = options ?? {};
    this.#context.unknownOptions.check("work", shared);
    await createQueue(this.#context, groupId, { ...shared, topics: topicNames(topics) });
  }

  /**
   * Pauses a queue, so that no worker gets a job until `resume`. Running jobs finish, and prefetched
   * jobs may still start within 250 ms.
   */
  pause(groupId: string, options: CallOptions = {}): Promise<void> {
    return this.#configureKnown(groupId, { set: { "share.paused": "true" } }, options);
  }

  /** Lets a paused queue deliver jobs again. */
  resume(groupId: string, options: CallOptions = {}): Promise<void> {
    return this.#configureKnown(groupId, { unset: ["share.paused"] }, options);
  }

  /**
   * Stops the delivery of jobs with this key, for `delayMs` or until `resumeKey`. It never shortens an
   * existing pause.
   */
  async pauseKey(groupId: string, key: string, options: PauseKeyOptions = {}): Promise<void> {
    await setKeyPause(this.#context, groupId, key, pauseMsOf(options), options.signal);
  }

  /** Ends the pause of a key, if it has one. */
  resumeKey(groupId: string, key: string, { signal }: CallOptions = {}): Promise<void> {
    return setKeyPause(this.#context, groupId, key, 0, signal);
  }

  /** Limits how many jobs a queue delivers per interval, to all workers together. `false` removes the limit. */
  async setRateLimit(groupId: string, limit: RateLimit | false, options: CallOptions = {}): Promise<void> {
    await this.#configureKnown(groupId, { set: Object.fromEntries(rateLimitSettings(limit)) }, options);
  }

  /**
   * Changes the settings of a queue that must exist. `configure` alone would create a queue for a
   * mistyped id, and leave the intended queue unchanged.
   */
  async #configureKnown(groupId: string, changes: ConfigChanges, { signal }: CallOptions): Promise<void> {
    if (Object.keys(await this.config(groupId, { signal })).length === 0)
      await describeQueue(this.#context, groupId, signal);
    await this.configure(groupId, changes, { signal });
  }

  /** Returns the settings that are stored for a queue, without defaults. An unknown queue has none. */
  async config(groupId: string, { signal }: CallOptions = {}): Promise<Readonly<Record<string, string>>> {
    const what = `reading the settings of queue ${groupId}`;
    return Object.fromEntries(
      await this.#context.brokers.lookUp(
        what,
        ({ queues }, within) => queues.describeQueueConfig(groupId, within),
        signal,
      ),
    );
  }

  /**
   * Sets or resets a queue's settings. Creates the queue if needed, and any dead-letter topic that
   * `changes` names. A value holds against the options of workers until it is unset.
   * @throws {ClusterError} INVALID_CONFIG
   */
  async configure(groupId: string, changes: ConfigChanges, options: ChangeOptions = {}): Promise<void> {
    const { brokers, unknownOptions } = this.#context;
    unknownOptions.check("alterConfigs", changes);
    unknownOptions.check("admin", options);
    const { validateOnly = false, signal } = options;
    const set = new Map(Object.entries(changes.set ?? {}).map(([key, value]) => [key, String(value)]));
    const alter = (isCheck: boolean) => {
      const change = { groupId, set, unset: changes.unset ?? [], validateOnly: isCheck, pins: true };
      return brokers.change(
        `configuring queue ${groupId}`,
        ({ queues }, within) => queues.alterQueueConfig(change, within),
        options.signal,
      );
    };
    const deadLetterTopic = set.get(deadLetterTopicKey);
    if (deadLetterTopic && !validateOnly) {
      await alter(true);
      const existing = await describeTopics(this.#context, [deadLetterTopic], "skip", signal);
      if (existing.length === 0) {
        const counts = { partitionCount: undefined, replicationFactor: undefined };
        const topic = {
          name: deadLetterTopic,
          ...counts,
          config: configMap(deadLetterTopicConfig),
          isDeadLetter: true,
        };
        unwrap((await sendNewTopics(this.#context, [topic], false, signal))[0]!);
      }
    }
    await alter(validateOnly);
  }

  /** A page of unfinished jobs with their records, by partition and offset. Changes nothing. */
  async jobs(groupId: string, options: WithTopicRefs<ListJobsOptions> = {}): Promise<JobList> {
    rejectUnknown("jobs", options, [...pageOptions, "states"]);
    checkStates(options.states);
    const page = { ...withTopicNames<ListJobsOptions>(options), ...withDefaults(peekBounds, options) };
    return listJobs(this.#context, await describeQueue(this.#context, groupId, options.signal), page);
  }

  /** The latest finished jobs, newest first. A queue lists up to `share.history.jobs` per partition. */
  async finished(
    groupId: string,
    options: WithTopicRefs<Omit<PageOptions, "after">> = {},
  ): Promise<readonly FinishedJob[]> {
    rejectUnknown("finished", options, ["limit", "maxBytes", "topics", "partitions"]);
    const page = { ...withTopicNames<PageOptions>(options), ...withDefaults(peekBounds, options) };
    return listFinished(this.#context, await describeQueue(this.#context, groupId, options.signal), page);
  }

  /**
   * Describes the whole flow (tree of parent and child jobs) that a job belongs to. Undefined if the job
   * is in no flow, or the flow's records are deleted.
   */
  async describeFlow(
    groupId: string,
    ref: WithTopicRef<JobRef>,
    options: CallOptions = {},
  ): Promise<FlowStatus | undefined> {
    rejectUnknown("describeFlow", options, []);
    this.#jobs ??= new JobLookups(this.#context);
    return describeFlow(this.#jobs, groupId, withTopicName(ref), options.signal);
  }

  /** Returns one job's status together with its record, or with its dead letter and error stack. */
  async describeJob(groupId: string, ref: WithTopicRef<JobRef>, options: DescribeJobOptions = {}): Promise<JobDetails> {
    rejectUnknown("describeJob", options, ["deadLetterTopic", "steps"]);
    this.#jobs ??= new JobLookups(this.#context);
    return describeJob(this.#jobs, groupId, withTopicName(ref), options);
  }

  /**
   * Lists a page of the dead letters that have been neither requeued nor discarded.
   * @param groupId the id of a queue, or of the consumer group of `varve.run` or `varve.pipeline`.
   * @throws {ClusterError} INVALID_CONFIG if the queue has no dead-letter topic.
   */
  async deadLetters(groupId: string, options: WithTopicRefs<ListDeadLettersOptions> = {}): Promise<JobList> {
    rejectUnknown("deadLetters", options, [...pageOptions, "deadLetterTopic"]);
    const page = { ...withTopicNames<ListDeadLettersOptions>(options), ...withDefaults(peekBounds, options) };
    return listDeadLetters(this.#context, await findOwner(this.#context, groupId, options), page);
  }

  /**
   * Groups a queue's dead letters by error message, leaving out those already requeued or discarded.
   * Reads at most 1,000 records, or 16 MiB.
   * @param groupId the id of a queue, or of the consumer group of `varve.run` or `varve.pipeline`.
   */
  async deadLetterErrors(groupId: string, options: DeadLetterOptions = {}): Promise<DeadLetterErrors> {
    rejectUnknown("deadLetterErrors", options, ["deadLetterTopic"]);
    const { jobs, next } = await this.deadLetters(groupId, { ...options, limit: peekedJobsMax, maxBytes: 16_777_216 });
    return { errors: groupByError(jobs), isComplete: next === undefined };
  }

  /**
   * Counts the dead letters that have been neither requeued nor discarded.
   * @param groupId the id of a queue, or of the consumer group of `varve.run` or `varve.pipeline`.
   */
  async countDeadLetters(groupId: string, options: DeadLetterOptions = {}): Promise<DeadLetterCount> {
    rejectUnknown("countDeadLetters", options, ["deadLetterTopic"]);
    return this.#overviews.letters.count(await findOwner(this.#context, groupId, options), options.signal);
  }

  /**
   * Copies dead letters back to their topics as new jobs: those in `options.letters`, or all that
   * exist now. Concurrent calls take turns, and the consumer group `<groupId>.redrive` records what
   * was copied. A dead letter is copied twice only if a caller fails before it has recorded the copy.
   * @param groupId the id of a queue, or of the consumer group of `varve.run` or `varve.pipeline`.
   */
  async redrive(groupId: string, options: RedriveOptions = {}): Promise<RedriveResult> {
    rejectUnknown("redrive", options, [
      "limit",
      "endOffsets",
      "dryRun",
      "skipOrphans",
      "restart",
      "letters",
      "deadLetterTopic",
    ]);
    const { limit } = withDefaults(redriveBounds, options);
    return redrive(this.#context, await findOwner(this.#context, groupId, options), { ...options, limit });
  }

  /**
   * Marks dead letters as handled without running them again. Their records stay in the dead-letter
   * topic.
   * @param groupId the id of a queue, or of the consumer group of `varve.run` or `varve.pipeline`.
   */
  async discard(
    groupId: string,
    letters: readonly LetterPosition[] | "all",
    options: DiscardOptions = {},
  ): Promise<DiscardResult> {
    rejectUnknown("discard", options, ["limit", "endOffsets", "dryRun", "deadLetterTopic"]);
    if (letters !== "all" && !Array.isArray(letters))
      throw new ClusterError("INVALID_CONFIG", 'queues.discard takes a list of dead letters\' positions, or "all"');
    const chosen = {
      ...options,
      ...withDefaults(redriveBounds, options),
      letters: letters === "all" ? undefined : letters,
    };
    return discard(this.#context, await findOwner(this.#context, groupId, options), chosen);
  }

  /**
   * Lists a queue's first unfinished jobs, or with `deadLetters` its first dead letters. Locks and
   * changes nothing.
   */
  async peek(groupId: string, options: WithTopicRefs<PeekOptions> = {}): Promise<readonly PeekedJob[]> {
    rejectUnknown("peek", options, ["limit", "maxBytes", "deadLetters", "topics", "partitions"]);
    const { deadLetters, ...page } = options;
    return (await (deadLetters ? this.deadLetters(groupId, page) : this.jobs(groupId, page))).jobs;
  }

  /**
   * Drops the unfinished jobs in `states`, or all, including locked and delayed ones. The records stay in
   * their topics. Waits for an open transaction that has committed jobs behind it, and keeps the jobs of one
   * that has none. After an error, some jobs may be purged.
   */
  async purge(groupId: string, options: WithTopicRefs<PurgeOptions> = {}): Promise<readonly PurgedPartition[]> {
    rejectUnknown("purge", options, ["topics", "partitions", "states"]);
    checkStates(options.states);
    return purge(this.#context, groupId, withTopicNames<PurgeOptions>(options));
  }

  /**
   * Drops all jobs and dead letters, and deletes the jobs' records, so that nothing can run them again.
   * The settings stay.
   * @throws {ClusterError} INVALID_REQUEST if the topics were not created by `varve.queue`, and so may
   *   have other readers. `force` skips this check.
   */
  async empty(groupId: string, options: EmptyOptions = {}): Promise<void> {
    rejectUnknown("empty", options, ["force"]);
    await empty(this.#context, groupId, options);
  }

  /**
   * Deletes a queue: its settings, and its record of which jobs are finished. The topics stay. With
   * `topics`, deletes only the queue's state in those topics.
   * @throws {ClusterError} NON_EMPTY_GROUP; INVALID_REQUEST for a queue of SQS or Pub/Sub, unless
   * `force` is set.
   */
  async delete(
    groupId: string,
    options: WithTopicRefs<Omit<QueueScope, "partitions">> & { readonly force?: boolean | undefined } = {},
  ): Promise<void> {
    rejectUnknown("delete", options, ["topics", "force"]);
    const { topics, signal } = withTopicNames<QueueScope>(options);
    if (!options.force && /^(sqs|pubsub)\./.test(groupId))
      requireDeletable(groupId, await this.config(groupId, { signal }));
    const partitions = topics && partitionsIn(await describeQueue(this.#context, groupId, signal), { topics });
    const topicIds = partitions && [...new Set(partitions.map(({ topicId }) => topicId))];
    await this.#context.brokers.change(
      `deleting queue ${groupId}`,
      ({ queues }, within) => queues.deleteQueue(groupId, topicIds, undefined, within),
      signal,
    );
  }

  /**
   * Returns the protocol, such as SQS or AMQP, whose clients use this queue; undefined for an ordinary
   * queue. That protocol's gateway would recreate the queue if it were deleted.
   */
  async gateway(groupId: string, options: CallOptions = {}): Promise<QueueGateway | undefined> {
    rejectUnknown("gateway", options, []);
    const queue = await describeQueue(this.#context, groupId, options.signal);
    return (await gatewaysUsing(this.#context, [queue], options.signal)).get(groupId);
  }

  /** Deletes the queues that have no workers or gateway and have long been unused, with their empty dead-letter topics. */
  async prune(options: PruneOptions = {}): Promise<readonly PrunedQueue[]> {
    rejectUnknown("prune", options, ["prefix", "idleMs", "withJobs", "dryRun"]);
    const { signal } = options;
    const { idleMs } = withDefaults(pruneBounds, options);
    const groupIds = (await this.list({ signal })).map(({ groupId }) => groupId);
    const deleteQueue = (groupId: string) => this.delete(groupId, { signal });
    const deleteTopic = (name: string) => this.#topics.deleteTopic(name, { signal: options.signal });
    return prune(this.#context, { groupIds, deleteQueue, deleteTopic }, { ...options, idleMs });
  }

  /**
   * Lists the consumer groups that also read the queue's topics, as far as the caller may see them.
   * Check this before requeuing dead letters: a group that uses a Kafka client, or an SDK before 0.3,
   * would receive those records a second time.
   */
  async groupsBeside(groupId: string, { signal }: CallOptions = {}): Promise<readonly string[]> {
    const topics = new Set((await describeQueue(this.#context, groupId, signal)).partitions.map(({ topic }) => topic));
    return inParallel(await listGroups(this.#context, signal), async (group) => {
      const offsets = await fetchOffsets(this.#context, group.groupId, signal).catch((error: unknown) => {
        if (toFailure(error).code !== "GROUP_AUTHORIZATION_FAILED") throw error;
      });
      return offsets?.some(({ topic }) => topics.has(topic)) ? group.groupId : undefined;
    });
  }
}
