// The topics of a pipeline with state: creates its own, and checks that they still fit its inputs.

import { hasCode, parseRestoreOrigins, parseStagedEpochs, type RestoreOrigin, validateTopicName } from "@varve/model";
import { Backoff } from "@varve/runtime";
import { invalidConfig, rebuildAdvice, repartitionAdvice, StateError } from "../../base/errors/state-errors.ts";
import { producerBounds } from "../../base/options/options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { Admin } from "../../facade/admin.ts";
import { retryIndefinitely } from "../../log/consumer/locator.ts";
import type { OwnedPartition } from "../../log/group/owned-partition.ts";
import { checkTableRetention } from "../../log/tables/check-retention.ts";
import { createTopicIfMissing } from "../../log/topic-setup/create-topic.ts";
import type { TopicSpec } from "../../log/topic-setup/topic-spec.ts";
import { topicName } from "../../log/typed/topic.ts";
import type { Operator } from "./operator.ts";

/**
 * The settings of a pipeline's own topics. They override each cluster default that could delete or
 * reject their records.
 */
export const ownConfig: Readonly<Record<string, string | number>> = {
  "max.message.bytes": producerBounds.batchBytesMax.default,
  "message.timestamp.type": "CreateTime",
  "message.timestamp.after.max.ms": Number.MAX_SAFE_INTEGER,
  "message.timestamp.before.max.ms": Number.MAX_SAFE_INTEGER,
  "retention.ms": -1,
  "retention.bytes": -1,
  // The active segment is never compacted or deleted, so its size adds to every restore.
  "segment.bytes": 33_554_432,
};

export const changelogOf = (id: string): string => `${id}.changelog`;
export const repartitionOf = (id: string): string => `${id}.repartition`;

export interface Changelog {
  readonly topicId: string;
  readonly partitionCount: number;
  /**
   * Identifies this changelog topic by its cluster id, its topic id, and the leader epoch of its last
   * failover to a mirror cluster. A local state store saves this text, and is rebuilt if it changes.
   */
  readonly source: string;
  /** The topic's `delete.retention.ms`. */
  readonly tombstoneMs: number;
  /**
   * The leader epoch at which the changelog topic last failed over to a mirror cluster (its
   * `mirror.promoted.epoch` setting). It rises with each failover, and is undefined before the first.
   */
  readonly promotedEpoch: number | undefined;
  /**
   * The leader epochs of earlier failovers to a mirror cluster, oldest first. They tell whether
   * mirrored pipeline state is safe to resume from. If a mirror copies a state change before the
   * output of the same transaction, a failover can lose that output. An epoch is listed only if all
   * mirroring since then has copied the output first, so state written after it is safe.
   */
  readonly stagedEpochs: readonly number[];
}

export class StateTopics {
  readonly id: string;
  readonly admin: Admin;
  readonly changelogName: string;
  readonly table: string | undefined;
  /**
   * The input topics that the pipeline reads without touching state: it only merges them by time, or
   * copies them to its repartition topic.
   */
  readonly sources: readonly string[];
  readonly repartition: string | undefined;
  /** The topic for the late records of windows without `lateTopic`. The first such record creates it. */
  readonly defaultLateName: string | undefined;
  /**
   * The topic whose partition 0 serves as a lock: the pipeline instance that is assigned it reads all
   * input partitions, in time order. Undefined if the instances share the input partitions as usual.
   */
  readonly lockTopic: string | undefined;
  /**
   * The last known partition count of each topic in `sources`. Set only if one instance reads all
   * their partitions in time order.
   */
  sourceCounts: readonly number[] = [];
  /**
   * The topics whose records are applied to the state; their partitions with equal numbers are
   * processed together. A join's table comes first, so that its rows precede stream records of the same
   * time.
   */
  readonly inputs: readonly string[];
  /** The identity and settings of the changelog topic. Set by `prepare`. */
  changelog!: Changelog;
  readonly #context: ClientContext;
  readonly #lateTopic: string | undefined;
  /** By input topic id, the cached list of earlier topics from whose backups that topic was restored. */
  readonly #origins = new Map<string, readonly RestoreOrigin[]>();

  /**
   * Works out which topics a stateful pipeline reads, and the names of its changelog and repartition
   * topics.
   * @throws {ClusterError} INVALID_CONFIG, INVALID_TOPIC_EXCEPTION
   */
  constructor(
    context: ClientContext,
    id: string,
    { streams, table, groupBy, repartition, onMerged, eventTime }: Operator,
  ) {
    const names = streams.map(topicName<string>);
    this.id = id;
    this.admin = new Admin(context);
    this.changelogName = changelogOf(id);
    this.table = topicName(table);
    const isMerged = repartition === true || onMerged !== undefined;
    const tables = [this.table ?? []].flat();
    this.repartition = groupBy !== undefined || repartition ? repartitionOf(id) : undefined;
    this.lockTopic = isMerged ? (this.repartition ?? this.changelogName) : undefined;
    this.sources = isMerged ? [...tables, ...names] : groupBy === undefined ? [] : names;
    this.inputs = [tables, names, this.repartition ?? []].flat().filter((name) => !this.sources.includes(name));
    this.#context = context;
    this.#lateTopic = eventTime?.lateTopic;
    this.defaultLateName = eventTime?.hasWindows && this.#lateTopic === undefined ? `${id}.late` : undefined;
    const late = this.#lateTopic ?? this.defaultLateName ?? [];
    const all = [...this.sources, ...this.inputs, this.changelogName, late].flat();
    for (const name of all) validateTopicName(name);
    const twice = all.find((name, at) => all.indexOf(name) !== at);
    if (twice !== undefined) throw invalidConfig(`pipeline ${id} uses the topic ${twice} in two roles`);
  }

  /**
   * Creates the changelog, repartition and late-record topics if they are missing, and sets
   * `changelog`.
   * @throws {StateError} if the existing topics do not fit the pipeline.
   */
  async prepare(signal: AbortSignal): Promise<void> {
    const { admin, changelogName: name, id, repartition, table } = this;
    const create = (spec: TopicSpec) =>
      createTopicIfMissing(this.#context, spec, `pipeline ${id} needs the topic ${spec.name}`, signal);
    const given = this.inputs.filter((input) => input !== repartition);
    const counts = await this.#partitionCounts(given.length > 0 ? given : this.sources, signal);
    if (given.length > 0) this.#checkEqual(given, counts);
    if (table !== undefined)
      await this.retry(signal, () => checkTableRetention(this.#context, table, signal).then(() => true));
    await create({
      name,
      partitions: this.inputs.length === 0 ? 1 : Math.max(...counts),
      config: { ...ownConfig, "cleanup.policy": "compact" },
    });
    const { topicId, partitions } = await this.#lookUp(name, signal);
    const [{ clusterId }, entries] = await this.retry(signal, () =>
      Promise.all([admin.describeCluster({ signal }), admin.describeConfigs(name, { signal })]),
    );
    const config = new Map(entries.map(({ key, value }) => [key, value]));
    if (config.get("cleanup.policy") !== "compact") {
      const problem = `${name} has cleanup.policy=${config.get("cleanup.policy")}, so retention would delete state`;
      throw new StateError(
        id,
        "changelog",
        `${problem}; set it to compact, or use another id if the topic is not its changelog`,
      );
    }
    const tombstoneMs = Number(config.get("delete.retention.ms"));
    const promotedEpoch = Number(config.get("mirror.promoted.epoch")) || undefined;
    // Until its promotion, a copy has only its source's epochs.
    const stagedEpochs = config.get("mirror.name") ? [] : parseStagedEpochs(config.get("mirror.staged.since"));
    // A cluster that returns keeps both ids, although it discards the changes that its standby lacked.
    const source = [clusterId, topicId, promotedEpoch ?? []].flat().join(" ");
    this.changelog = { topicId, partitionCount: partitions.length, source, tombstoneMs, promotedEpoch, stagedEpochs };
    if (repartition !== undefined)
      await create({
        name: repartition,
        partitions: partitions.length,
        config: { ...ownConfig, "cleanup.policy": "delete" },
      });
    if (this.#lateTopic !== undefined)
      await create({ name: this.#lateTopic, config: { "max.message.bytes": ownConfig["max.message.bytes"]! } });
    await this.check(signal);
  }

  /**
   * Checks that the changelog topic still exists, and that the inputs' partition counts still match it.
   * @throws {StateError} if keys no longer map to the partitions that hold their state.
   */
  async check(signal: AbortSignal): Promise<void> {
    const { changelog, changelogName, id, inputs } = this;
    const found = await this.#lookUp(changelogName, signal).catch((error: unknown) => {
      if (!hasCode(error, "UNKNOWN_TOPIC_OR_PARTITION")) throw error;
    });
    if (found?.topicId !== changelog.topicId) throw this.lostChangelogError();
    if (this.lockTopic !== undefined) await this.countSourcePartitions(signal);
    const counts = await this.#partitionCounts(inputs, signal);
    const at = counts.findIndex((count) => count !== changelog.partitionCount);
    if (at < 0) return;
    const problem = `${inputs[at]} has ${counts[at]} partitions, but the state was built for ${changelog.partitionCount}, so keys would miss their state`;
    throw new StateError(id, "partition-count", `${problem}; ${repartitionAdvice(id)}`);
  }

  /**
   * Refreshes the partition counts of the input topics that are read in time order, so that added
   * partitions are noticed.
   * @returns the total number of partitions.
   */
  async countSourcePartitions(signal: AbortSignal): Promise<number> {
    const lookUp = (name: string) => this.retry(signal, () => this.#context.metadata.resolveAtOnce(name, signal));
    this.sourceCounts = (await Promise.all(this.sources.map(lookUp))).map(({ partitions }) => partitions.length);
    return this.sourceCounts.reduce((sum, count) => sum + count);
  }

  /**
   * If an input topic was restored from a backup, returns the topics that it descends from, oldest first, except
   * those that are inputs themselves. Empty if the user may not read the topic's settings.
   */
  async originsOf({ id, topic }: OwnedPartition, signal: AbortSignal): Promise<readonly RestoreOrigin[]> {
    const known = this.#origins.get(id.topicId);
    if (known !== undefined) return known;
    const entries = await this.retry(signal, () => this.admin.describeConfigs(topic, { signal })).catch(
      (error: unknown) => {
        if (!hasCode(error, "TOPIC_AUTHORIZATION_FAILED")) throw error;
      },
    );
    const all = parseRestoreOrigins(entries?.find(({ key }) => key === "restore.origins")?.value);
    const names = all.length === 0 ? [] : [...this.sources, ...this.inputs];
    const inputs = await Promise.all(names.map((name) => this.#lookUp(name, signal)));
    const origins = all.filter(({ topicId }) => inputs.every((input) => input.topicId !== topicId));
    this.#origins.set(id.topicId, origins);
    return origins;
  }

  lostChangelogError(): StateError {
    const problem = `${this.changelogName} was deleted or emptied, so the state for the committed offsets is lost`;
    return new StateError(this.id, "changelog", `${problem}; ${rebuildAdvice(this.id)}`);
  }

  #checkEqual(names: readonly string[], counts: readonly number[]): void {
    if (counts.every((count) => count === counts[0])) return;
    const listed = names.map((name, at) => `${name} has ${counts[at]}`).join(", ");
    const problem = `the inputs differ in their partition counts (${listed}), so equal keys would not meet`;
    const advice = `pass repartition: true; if the pipeline has run before, first ${rebuildAdvice(this.id)}`;
    throw new StateError(this.id, "partition-count", `${problem}; ${advice}`);
  }

  #partitionCounts(names: readonly string[], signal: AbortSignal): Promise<number[]> {
    return Promise.all(names.map(async (name) => (await this.#lookUp(name, signal)).partitions.length));
  }

  #lookUp(name: string, signal: AbortSignal): ReturnType<ClientContext["metadata"]["resolveFresh"]> {
    return this.retry(signal, () => this.#context.metadata.resolveFresh(name, signal));
  }

  /** Repeats `work` until it succeeds, or fails for good. */
  retry<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const { ports, retryBackoffMs, retryBackoffMsMax } = this.#context;
    return retryIndefinitely(
      this.#context,
      new Backoff(ports.entropy, retryBackoffMs, retryBackoffMsMax),
      signal,
      work,
    );
  }
}
