// `varve.admin.queues`: inspects, configures, redrives, purges and deletes queues.

import type { QueueSummary } from "@varve/api";
import { ClusterError, deadLetterTopicConfig, type Offset, toFailure } from "@varve/model";
import type { ChangeOptions, ConfigChanges, TopicSpec } from "../admin/admin-options.ts";
import type { ClientContext } from "../client-context.ts";
import { describeTopics } from "../group-admin/partition-ranges.ts";
import { fetchOffsets, listGroups } from "../group-admin/queries.ts";
import type { CallOptions } from "../options/call-options.ts";
import { withDefaults } from "../options/options.ts";
import type { TopicPartition } from "../routing/leader-calls.ts";
import { deadLetterTopicKey, describeQueue, partitionsIn, type QueueDetails, type QueueScope } from "./describe.ts";
import { inParallel } from "./in-parallel.ts";
import { type PeekedJob, PeekedJobs, type PeekOptions, peekDeadLetters, peekedJobsMax, peekJobs } from "./peek.ts";
import { type PrunedQueue, type PruneOptions, prune } from "./prune.ts";
import { type RedriveOptions, type RedriveResult, redrive } from "./redrive.ts";

export interface PurgedPartition extends TopicPartition {
  /** Where the group continues. */
  readonly startOffset: Offset;
}

const peekBounds = {
  limit: { default: 10, min: 1, max: peekedJobsMax, about: "Jobs to return." },
  maxBytes: {
    default: Number.MAX_SAFE_INTEGER,
    min: 1,
    max: Number.MAX_SAFE_INTEGER,
    about: "Bytes of jobs to return.",
  },
};
const redriveBounds = {
  limit: { default: Number.MAX_SAFE_INTEGER, min: 1, max: Number.MAX_SAFE_INTEGER, about: "Jobs to put back." },
};
const pruneBounds = {
  idleMs: {
    default: 86_400_000,
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    about: "How long a queue must have been unused.",
  },
};
const parallelResetsMax = 16;

/** What `Admin` provides for dead-letter topics. */
interface TopicAdmin {
  createTopic(spec: TopicSpec, options: CallOptions): Promise<unknown>;
  deleteTopic(name: string, options: CallOptions): Promise<unknown>;
}

/**
 * A queue is a share group, named by its group id. Calls about an unknown one throw GROUP_ID_NOT_FOUND,
 * except `config` and `configure`. A change is sent once; its `ChangeError` says whether it may have applied.
 */
export class QueueAdmin {
  readonly #context: ClientContext;
  readonly #topics: TopicAdmin;

  constructor(context: ClientContext, topics: TopicAdmin) {
    this.#topics = topics;
    this.#context = context;
  }

  /** All queues, sorted by id. */
  async list({ signal }: CallOptions = {}): Promise<readonly QueueSummary[]> {
    const listed: QueueSummary[] = [];
    for (let more = true; more; ) {
      const after = listed.at(-1)?.groupId ?? "";
      const page = await this.#context.brokers.lookUp(
        "listing queues",
        ({ queues }, within) => queues.listQueues(after, within),
        signal,
      );
      listed.push(...page.queues);
      more = page.more && page.queues.length > 0;
    }
    return listed;
  }

  /** Settings, workers, and the depth of each partition in the scope. */
  async describe(groupId: string, options: QueueScope = {}): Promise<QueueDetails> {
    const queue = await describeQueue(this.#context, groupId, options.signal);
    return { ...queue, partitions: partitionsIn(queue, options) };
  }

  /** The settings that were set. An unknown queue has none. */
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
   * Creates the queue, and a dead-letter topic that `changes` names, if needed.
   * @throws {ClusterError} INVALID_CONFIG
   */
  async configure(groupId: string, changes: ConfigChanges, options: ChangeOptions = {}): Promise<void> {
    const { brokers, unknownOptions } = this.#context;
    unknownOptions.check("alterConfigs", changes);
    unknownOptions.check("admin", options);
    const { validateOnly = false, signal } = options;
    const set = new Map(Object.entries(changes.set ?? {}).map(([key, value]) => [key, String(value)]));
    const alter = (isCheck: boolean) => {
      const change = { groupId, set, unset: changes.unset ?? [], validateOnly: isCheck };
      return brokers.change(
        `configuring queue ${groupId}`,
        ({ queues }, within) => queues.alterQueueConfig(change, within),
        options.signal,
      );
    };
    const deadLetterTopic = set.get(deadLetterTopicKey);
    if (deadLetterTopic && !validateOnly) {
      await alter(true);
      const spec = { name: deadLetterTopic, config: deadLetterTopicConfig };
      const existing = await describeTopics(this.#context, [deadLetterTopic], "skip", signal);
      if (existing.length === 0) await this.#topics.createTopic(spec, { signal });
    }
    await alter(validateOnly);
  }

  /** The first unfinished jobs, or dead letters, with their records. Changes nothing. */
  async peek(groupId: string, options: PeekOptions = {}): Promise<readonly PeekedJob[]> {
    rejectUnknown("peek", options, ["limit", "maxBytes", "deadLetters", "topics", "partitions"]);
    const { limit, maxBytes } = withDefaults(peekBounds, options);
    const queue = await this.describe(groupId, { signal: options.signal });
    const found = new PeekedJobs(limit, maxBytes);
    await (options.deadLetters ? peekDeadLetters : peekJobs)(this.#context, queue, found, options);
    return found.jobs;
  }

  /**
   * Puts the queue's dead letters back as new jobs, up to where the dead-letter topic ends now. The
   * consumer group `<groupId>.redrive` holds the progress. After an interruption, or with two redrives
   * at once, a job may be put back twice.
   * @throws {ClusterError} INVALID_CONFIG if the queue has no dead-letter topic.
   */
  async redrive(groupId: string, options: RedriveOptions = {}): Promise<RedriveResult> {
    rejectUnknown("redrive", options, ["limit", "dryRun", "skipOrphans"]);
    const { limit } = withDefaults(redriveBounds, options);
    return redrive(this.#context, await this.describe(groupId, { signal: options.signal }), { ...options, limit });
  }

  /**
   * Drops all unfinished jobs, including locked and delayed ones. The records stay in their topics.
   * After an error, some partitions may be purged.
   */
  async purge(groupId: string, options: QueueScope = {}): Promise<readonly PurgedPartition[]> {
    rejectUnknown("purge", options, ["topics", "partitions"]);
    const { partitions } = await this.describe(groupId, options);
    const purged: PurgedPartition[] = [];
    for (let at = 0; at < partitions.length; at += parallelResetsMax) {
      const some = partitions.slice(at, at + parallelResetsMax);
      const offsets = await this.#context.brokers.change(
        `purging queue ${groupId}`,
        ({ queues }, signal) => Promise.all(some.map((id) => queues.resetQueue(groupId, id, "latest", signal))),
        options.signal,
      );
      purged.push(...some.map(({ topic, partition }, index) => ({ topic, partition, startOffset: offsets[index]! })));
    }
    return purged;
  }

  /**
   * Forgets the queue's settings and which jobs it has finished. With `topics`, forgets only the jobs of those.
   * @throws {ClusterError} NON_EMPTY_GROUP
   */
  async delete(groupId: string, options: Omit<QueueScope, "partitions"> = {}): Promise<void> {
    rejectUnknown("delete", options, ["topics"]);
    const { topics, signal } = options;
    const partitions = topics && (await this.describe(groupId, { topics, signal })).partitions;
    const topicIds = partitions && [...new Set(partitions.map(({ topicId }) => topicId))];
    await this.#context.brokers.change(
      `deleting queue ${groupId}`,
      ({ queues }, within) => queues.deleteQueue(groupId, topicIds, within),
      signal,
    );
  }

  /** Deletes the queues that have no workers and have long been unused, with their empty dead-letter topics. */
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
   * The consumer groups with offsets in the queue's topics, as far as the caller may see them. Their
   * members get redriven jobs as new records if they use a Kafka client, or an SDK before 0.3.
   */
  async groupsBeside(groupId: string, { signal }: CallOptions = {}): Promise<readonly string[]> {
    const topics = new Set((await this.describe(groupId, { signal })).partitions.map(({ topic }) => topic));
    return inParallel(await listGroups(this.#context, signal), async (group) => {
      const offsets = await fetchOffsets(this.#context, group.groupId, signal).catch((error: unknown) => {
        if (toFailure(error).code !== "GROUP_AUTHORIZATION_FAILED") throw error;
      });
      return offsets?.some(({ topic }) => topics.has(topic)) ? group.groupId : undefined;
    });
  }
}

/** An error rather than a warning: without its misspelt `topics` or `dryRun`, a call would do more than was meant. */
function rejectUnknown<Options extends CallOptions>(
  call: string,
  options: Options,
  known: readonly (keyof Options & string)[],
): void {
  const valid: readonly string[] = [...known, "signal"];
  const unknown = Object.entries(options).find(([name, value]) => value !== undefined && !valid.includes(name));
  if (unknown !== undefined)
    throw new ClusterError("INVALID_CONFIG", `queues.${call} has no option ${unknown[0]}; it has ${valid.join(", ")}`);
}
