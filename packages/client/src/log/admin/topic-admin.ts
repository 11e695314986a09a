// The admin calls on topics. Reads are retried across brokers. A metadata change is sent once,
// because it may have taken effect even if its response is lost.

import {
  type ConfigEntry,
  type DeletedTopic,
  type Isolation,
  type Outcome,
  type TopicDescription,
  type TopicSummary,
  unwrap,
} from "@varve/api";
import { ClusterError, type LogPlaceInput, type Offset } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { callBroker } from "../../connection/routing/call-broker.ts";
import { listPositions, type PartitionOffset } from "../../connection/routing/list-positions.ts";
import { listTopics, topicsPerPage } from "../../connection/routing/list-topics.ts";
import { resolvePlace } from "../consumer/places.ts";
import { publicOutcome } from "../topic-setup/public-outcome.ts";
import { configMap } from "../topic-setup/topic-spec.ts";
import { type TopicRef, topicName } from "../typed/topic.ts";
import type {
  ChangeOptions,
  ConfigChanges,
  CreateTopicOptions,
  GrowthOptions,
  RecordsBefore,
  TopicToCreate,
  WarnOptions,
} from "./admin-options.ts";
import { deleteRecords } from "./delete-records.ts";
import { createTopics } from "./topic-creation.ts";
import { type SizedTopic, withSizes } from "./topic-sizes.ts";
import { TopicWarnings } from "./topic-warnings.ts";

const sizesMs = 2_000;

/** Creates, describes, configures and deletes topics. `varve.admin` has all of these methods. */
export class TopicAdmin {
  readonly #context: ClientContext;
  readonly #warnings: TopicWarnings;

  constructor(context: ClientContext) {
    this.#context = context;
    this.#warnings = new TopicWarnings(context, this);
  }

  /** Lists all topics, sorted by name (UTF-16 code units). */
  async listTopics(options: CallOptions = {}): Promise<readonly TopicSummary[]> {
    return listTopics(this.#context, options.signal);
  }

  /**
   * Returns a topic's id, and its partitions' leaders and replicas.
   * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION.
   */
  async describeTopic(name: TopicRef, options: CallOptions = {}): Promise<TopicDescription> {
    return unwrap((await this.describeTopics([name], options))[0]!);
  }

  /** Describes several topics. @returns one outcome per name, in request order. */
  describeTopics(
    topics: readonly TopicRef[],
    options: CallOptions = {},
  ): Promise<readonly Outcome<TopicDescription>[]> {
    const references = topics.map((topic) => ({ name: topicName(topic) }));
    return this.#context.brokers.lookUp(
      "describing topics",
      async ({ admin }, signal) => (await admin.describeTopics(references, signal)).map(publicOutcome),
      options.signal,
    );
  }

  /**
   * Describes topics with their sizes. A broker that is down, or needs more than two seconds, is left out.
   * @returns those of the topics that exist and that the user may describe, in request order.
   */
  async describeSizes(names: readonly string[], options: CallOptions = {}): Promise<readonly SizedTopic[]> {
    const { signal } = options;
    const topics: TopicDescription[] = [];
    for (let at = 0; at < names.length; at += topicsPerPage)
      for (const outcome of await this.describeTopics(names.slice(at, at + topicsPerPage), options))
        if (outcome.kind === "ok") topics.push(outcome.value);
    const sized = await withSizes(topics, (brokerId, ids) =>
      withDeadline(this.#context.ports.clock, sizesMs, "reading log sizes", signal, (soon) =>
        callBroker(this.#context, brokerId, ({ admin }, within) => admin.describeReplicas(brokerId, ids, within), soon),
      ),
    );
    signal?.throwIfAborted();
    return sized;
  }

  /**
   * Creates a topic.
   * @throws {ClusterError} TOPIC_ALREADY_EXISTS, INVALID_TOPIC_EXCEPTION, INVALID_PARTITIONS,
   * INVALID_CONFIG, …
   */
  async createTopic(topic: TopicToCreate, options: CreateTopicOptions = {}): Promise<TopicSummary> {
    return unwrap((await this.createTopics([topic], options))[0]!);
  }

  /** Creates several topics. @returns one outcome per topic, in request order. */
  async createTopics(
    specs: readonly TopicToCreate[],
    options: CreateTopicOptions = {},
  ): Promise<readonly Outcome<TopicSummary>[]> {
    return createTopics(this.#context, this, specs, options);
  }

  /** Deletes a topic and its records. @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION. */
  async deleteTopic(name: TopicRef, options: WarnOptions = {}): Promise<DeletedTopic> {
    return unwrap((await this.deleteTopics([name], options))[0]!);
  }

  /**
   * Deletes topics, and warns if one holds a stateful pipeline's data.
   * @returns one outcome per name, in request order.
   */
  async deleteTopics(
    topics: readonly TopicRef[],
    options: WarnOptions = {},
  ): Promise<readonly Outcome<DeletedTopic>[]> {
    const names = topics.map((topic) => topicName(topic));
    const references = names.map((name) => ({ name }));
    for (const warning of options.warn === false ? [] : await this.#warnings.ofDeletion(names, options.signal))
      this.#context.warn(warning, { event: "topic.deleting-state" });
    const outcomes = await this.#context.brokers.change(
      "deleting topics",
      ({ admin }, signal) => admin.deleteTopics(references, signal),
      options.signal,
    );
    for (const outcome of outcomes)
      if (outcome.kind === "ok") this.#context.metadata.deleted(outcome.value.topicId, outcome);
    for (const name of names) this.#context.metadata.invalidate(name);
    return outcomes.map(publicOutcome);
  }

  /**
   * Says why adding partitions needs `force`: the topic is compacted, or a pipeline keeps state by its partitions.
   * Leaves out the pipelines that the user may not describe.
   */
  partitionWarnings(topic: TopicRef, options: CallOptions = {}): Promise<readonly string[]> {
    return this.#warnings.ofGrowth(topicName(topic), options.signal);
  }

  /**
   * Adds partitions to a topic. The SDK's readers and writers keep each key in order.
   * @param partitions the new total.
   * @throws {ClusterError} POLICY_VIOLATION while a partition cannot be written, or without `force` if there are
   * {@link partitionWarnings}. Both also apply with `validateOnly`.
   */
  async createPartitions(nameOrTopic: TopicRef, partitions: number, options: GrowthOptions = {}): Promise<void> {
    const topic = topicName(nameOrTopic);
    if (!Number.isInteger(partitions))
      throw new ClusterError("INVALID_PARTITIONS", "createPartitions takes a topic and its new total, a whole number");
    const { warn, force, ...others } = options;
    this.#context.unknownOptions.check("admin", others);
    const { validateOnly = false, signal } = options;
    const warnings = force && warn === false ? [] : await this.#warnings.ofGrowth(topic, signal, force);
    if (!force && warnings.length > 0)
      throw new ClusterError("POLICY_VIOLATION", `${warnings.join("; ")}. To add partitions anyway, force the change`);
    for (const warning of warnings) this.#context.warn(warning, { event: "topic.moving-keys", topic });
    await this.#context.brokers.change(
      `adding partitions to ${topic}`,
      ({ admin }, within) => admin.createPartitions(topic, partitions, validateOnly, within),
      signal,
    );
    await this.#context.metadata.refresh(topic);
  }

  /** Returns a topic's settings. */
  describeConfigs(nameOrTopic: TopicRef, options: CallOptions = {}): Promise<readonly ConfigEntry[]> {
    const topic = topicName(nameOrTopic);
    const what = `describing the configuration of ${topic}`;
    return this.#context.brokers.lookUp(
      what,
      ({ admin }, signal) => admin.describeConfigs(topic, signal),
      options.signal,
    );
  }

  /** Sets or resets the given topic settings, and leaves the others unchanged. */
  alterConfigs(nameOrTopic: TopicRef, changes: ConfigChanges, options: ChangeOptions = {}): Promise<void> {
    const topic = topicName(nameOrTopic);
    this.#context.unknownOptions.check("admin", options);
    const { validateOnly = false, signal } = options;
    this.#context.unknownOptions.check("alterConfigs", changes);
    const change = { topicName: topic, set: configMap(changes.set), unset: changes.unset ?? [], validateOnly };
    const what = `changing the configuration of ${topic}`;
    return this.#context.brokers.change(what, ({ admin }, within) => admin.alterConfigs(change, within), signal);
  }

  /**
   * Deletes the oldest records of partitions.
   * @returns the new log start offsets, in request order.
   */
  async deleteRecords(
    nameOrTopic: TopicRef,
    records: readonly RecordsBefore[],
    options: CallOptions = {},
  ): Promise<readonly Offset[]> {
    const topic = topicName(nameOrTopic);
    return deleteRecords(this.#context, topic, records, options);
  }

  /**
   * Resolves a position to offsets.
   * @param options `partitions` defaults to all. "latest" is the high watermark, or with the isolation
   * "read-committed" the last stable offset. With `allowPendingEnd`, a partition whose end is unknown below
   * `min.insync.replicas` returns what is known to be committed, marked with `pendingEnd`.
   * @returns one result per partition, in request order.
   * @throws {ClusterError} OFFSET_NOT_AVAILABLE without that option, if an end stays unknown for `requestTimeoutMs`.
   */
  async listOffsets(
    nameOrTopic: TopicRef,
    place: Exclude<LogPlaceInput, { readonly offset: number } | `@${number}`>,
    options: CallOptions & {
      readonly partitions?: readonly number[] | undefined;
      readonly isolation?: Isolation | undefined;
      readonly allowPendingEnd?: boolean | undefined;
    } = {},
  ): Promise<readonly PartitionOffset[]> {
    const { isolation, allowPendingEnd } = options;
    const topic = topicName(nameOrTopic);
    const position = resolvePlace(this.#context, "the position", place);
    if (typeof position === "object" && "offset" in position)
      throw new ClusterError("INVALID_CONFIG", "listOffsets takes the start, the end or a time, not an offset");
    const partitions = options.partitions ?? [
      ...(await this.#context.metadata.resolveFresh(topic, options.signal)).partitions.keys(),
    ];
    return listPositions(
      this.#context,
      partitions.map((partition) => ({ topic, partition, position, isolation, allowPendingEnd })),
      options.signal,
    );
  }
}
