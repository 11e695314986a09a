// The admin client. Reads are retried across brokers. A metadata change is sent once, because it
// may have taken effect even if its response is lost.

import type {
  BrokerTraffic,
  ClusterDescription,
  ClusterHealth,
  ConfigEntry,
  DeletedTopic,
  ElectionKind,
  Isolation,
  Outcome,
  RangeChecksum,
  TopicDescription,
  TopicSummary,
} from "@varve/api";
import {
  ClusterError,
  featureLevels,
  type LogPlaceInput,
  type NodeId,
  type Offset,
  type PartitionId,
  requireFeature,
} from "@varve/model";
import type { ClientContext } from "../client-context.ts";
import { resolvePlace } from "../consumer/places.ts";
import { GroupAdmin } from "../group-admin/group-admin.ts";
import type { CallOptions } from "../options/call-options.ts";
import { QueueAdmin } from "../queue-admin/queue-admin.ts";
import { withDeadline } from "../retries/deadline.ts";
import type { Connection } from "../routing/connections.ts";
import type { TopicPartition } from "../routing/leader-calls.ts";
import { listPositions, type PartitionOffset } from "../routing/list-positions.ts";
import { ScheduleAdmin } from "../schedules/schedule-admin.ts";
import { SchemaAdmin } from "../schemas/schema-admin.ts";
import { SecurityAdmin } from "../security-admin/security-admin.ts";
import { type TopicRef, topicName } from "../typed/topic.ts";
import type { CreateTopicOptions, PartitionMove, RecordsBefore, ReplicaOffsets, WarnOptions } from "./admin-options.ts";
import { type ChangeOptions, type ConfigChanges, configMap, type TopicToCreate } from "./admin-options.ts";
import { AmqpAdmin } from "./amqp-admin.ts";
import { ArchiveAdmin } from "./archive-admin.ts";
import { BackupCalls } from "./backup-calls.ts";
import { BalancingAdmin } from "./balancing-admin.ts";
import { deleteRecords } from "./delete-records.ts";
import { type ConnectionListOptions, type ConnectionPage, listConnections } from "./list-connections.ts";
import { MirrorAdmin } from "./mirror-admin.ts";
import { SettingsAdmin } from "./settings-admin.ts";
import { createTopics } from "./topic-creation.ts";
import { type SizedTopic, withSizes } from "./topic-sizes.ts";
import { TopicWarnings } from "./topic-warnings.ts";
import { TransactionAdmin } from "./transaction-admin.ts";

const topicsPerPage = 1_000;
const sizesMs = 2_000;

/** Manages topics, groups, queues, transactions, security and the cluster. Available as `varve.admin`. */
export class Admin {
  readonly balancing: BalancingAdmin;
  readonly groups: GroupAdmin;
  readonly queues: QueueAdmin;
  readonly schedules: ScheduleAdmin;
  /** The exchanges, queues and bindings of AMQP and STOMP. */
  readonly amqp: AmqpAdmin;
  /** The tiered topics in the object store, and their restore. */
  readonly archive: ArchiveAdmin;
  /** The schema registry. */
  readonly schemas: SchemaAdmin;
  readonly transactions: TransactionAdmin;
  readonly security: SecurityAdmin;
  readonly settings: SettingsAdmin;
  readonly mirrors: MirrorAdmin;
  /** For `varve backup`. @internal */
  readonly backupCalls: BackupCalls;
  readonly #context: ClientContext;
  readonly #warnings: TopicWarnings;

  constructor(context: ClientContext) {
    this.#context = context;
    this.#warnings = new TopicWarnings(context, this);
    this.balancing = new BalancingAdmin(context);
    this.mirrors = new MirrorAdmin(context);
    this.backupCalls = new BackupCalls(context);
    this.groups = new GroupAdmin(context);
    this.queues = new QueueAdmin(context, this);
    this.schedules = new ScheduleAdmin(context);
    this.amqp = new AmqpAdmin(context);
    this.archive = new ArchiveAdmin(context, this);
    this.schemas = new SchemaAdmin(context);
    this.transactions = new TransactionAdmin(context);
    this.security = new SecurityAdmin(context);
    this.settings = new SettingsAdmin(context);
  }

  /** Returns the cluster id and its brokers. */
  describeCluster(options: CallOptions = {}): Promise<ClusterDescription> {
    return this.#context.brokers.describeCluster("describing the cluster", options.signal);
  }

  /** Lists all topics, sorted by name (UTF-16 code units). */
  async listTopics(options: CallOptions = {}): Promise<readonly TopicSummary[]> {
    const topics: TopicSummary[] = [];
    for (let more = true; more; ) {
      const after = topics.at(-1)?.name ?? "";
      const page = await this.#context.brokers.lookUp(
        "listing topics",
        ({ admin }, signal) => admin.listTopics(after, topicsPerPage, signal),
        options.signal,
      );
      topics.push(...page.topics);
      more = page.more && page.topics.length > 0;
    }
    return topics;
  }

  /** @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION. */
  async describeTopic(name: TopicRef, options: CallOptions = {}): Promise<TopicDescription> {
    return unwrap((await this.describeTopics([name], options))[0]!);
  }

  /** @returns one outcome per name, in request order. */
  describeTopics(
    topics: readonly TopicRef[],
    options: CallOptions = {},
  ): Promise<readonly Outcome<TopicDescription>[]> {
    const references = topics.map((topic) => ({ name: topicName(topic) }));
    return this.#context.brokers.lookUp(
      "describing topics",
      ({ admin }, signal) => admin.describeTopics(references, signal),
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
        this.#callBroker(brokerId, ({ admin }, within) => admin.describeReplicas(brokerId, ids, within), soon),
      ),
    );
    signal?.throwIfAborted();
    return sized;
  }

  /** @throws {ClusterError} TOPIC_ALREADY_EXISTS, INVALID_TOPIC_EXCEPTION, INVALID_PARTITIONS, INVALID_CONFIG, … */
  async createTopic(topic: TopicToCreate, options: CreateTopicOptions = {}): Promise<TopicSummary> {
    return unwrap((await this.createTopics([topic], options))[0]!);
  }

  /** @returns one outcome per topic, in request order. */
  async createTopics(
    specs: readonly TopicToCreate[],
    options: CreateTopicOptions = {},
  ): Promise<readonly Outcome<TopicSummary>[]> {
    return createTopics(this.#context, this, specs, options);
  }

  /** @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION. */
  async deleteTopic(name: TopicRef, options: WarnOptions = {}): Promise<DeletedTopic> {
    return unwrap((await this.deleteTopics([name], options))[0]!);
  }

  /** Deletes topics, with a warning for those of a pipeline. @returns one outcome per name, in request order. */
  async deleteTopics(
    topics: readonly TopicRef[],
    options: WarnOptions = {},
  ): Promise<readonly Outcome<DeletedTopic>[]> {
    const names = topics.map((topic) => topicName(topic));
    const references = names.map((name) => ({ name }));
    for (const warning of options.warn === false ? [] : await this.#warnings.ofDeletion(names, options.signal))
      this.#context.warn(warning, { event: "topic.deleting-state" });
    const { outcomes, address } = await this.#context.brokers.change(
      "deleting topics",
      async ({ admin, address }, signal) => ({ outcomes: await admin.deleteTopics(references, signal), address }),
      options.signal,
    );
    for (const outcome of outcomes)
      if (outcome.kind === "ok") this.#context.metadata.deleted(outcome.value.topicId, address);
    for (const name of names) this.#context.metadata.invalidate(name);
    return outcomes;
  }

  /**
   * Says what adding partitions would do to a compacted topic, and to the pipelines that keep state for it.
   * Leaves out what the user may not describe, or what takes over two seconds to look up.
   */
  partitionWarnings(topic: TopicRef, options: CallOptions = {}): Promise<readonly string[]> {
    return this.#warnings.ofGrowth(topicName(topic), options.signal);
  }

  /**
   * Adds partitions to a topic. It first emits the `partitionWarnings`, also with `validateOnly`.
   * @param partitions the new total.
   */
  async createPartitions(
    nameOrTopic: TopicRef,
    partitions: number,
    options: ChangeOptions & WarnOptions = {},
  ): Promise<void> {
    const topic = topicName(nameOrTopic);
    const { warn, ...others } = options;
    this.#context.unknownOptions.check("admin", others);
    const { validateOnly = false, signal } = options;
    for (const warning of warn === false ? [] : await this.#warnings.ofGrowth(topic, signal))
      this.#context.warn(warning, { event: "topic.moving-keys", topic });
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
   * "read-committed" the last stable offset.
   * @returns one result per partition, in request order.
   */
  async listOffsets(
    nameOrTopic: TopicRef,
    place: Exclude<LogPlaceInput, { readonly offset: number } | `@${number}`>,
    options: CallOptions & {
      readonly partitions?: readonly number[] | undefined;
      readonly isolation?: Isolation | undefined;
    } = {},
  ): Promise<readonly PartitionOffset[]> {
    const topic = topicName(nameOrTopic);
    const position = resolvePlace(this.#context, "the position", place);
    if (typeof position === "object" && "offset" in position)
      throw new ClusterError("INVALID_CONFIG", "listOffsets takes the start, the end or a time, not an offset");
    const partitions = options.partitions ?? [
      ...(await this.#context.metadata.resolveFresh(topic, options.signal)).partitions.keys(),
    ];
    return listPositions(
      this.#context,
      partitions.map((partition) => ({ topic, partition, position, isolation: options.isolation })),
      options.signal,
    );
  }

  /** Reports broker liveness and unhealthy partitions, as seen by one broker. */
  describeHealth(options: CallOptions = {}): Promise<ClusterHealth> {
    return this.#context.brokers.lookUp(
      "describing cluster health",
      ({ admin }, signal) => admin.describeHealth(signal),
      options.signal,
    );
  }

  /**
   * One broker's produce and fetch totals since it started. Not retried.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE if the broker is unknown.
   */
  describeTraffic(brokerId: NodeId, options: CallOptions = {}): Promise<BrokerTraffic> {
    return this.#callBroker(brokerId, ({ admin }, signal) => admin.describeTraffic(brokerId, signal), options.signal);
  }

  /**
   * One page of the client connections of all brokers, in every protocol. Needs `describe` on the cluster.
   * A broker that is down, slow or too old is named in `unreachable`.
   * @throws {ClusterError} BROKER_ID_NOT_REGISTERED for an unknown `nodeId`; UNSUPPORTED_VERSION if all brokers are too old.
   */
  listConnections(options: ConnectionListOptions = {}): Promise<ConnectionPage> {
    return listConnections(this.#context, options);
  }

  /**
   * Runs leader elections.
   * @param partitions empty selects every partition that needs this kind of election.
   * @returns the leader of each partition, in request order.
   */
  async electLeaders(
    partitions: readonly TopicPartition[],
    kind: ElectionKind,
    options: CallOptions = {},
  ): Promise<readonly Outcome<{ readonly id: PartitionId; readonly leader: NodeId }>[]> {
    const ids = await this.#idsOf(partitions, options.signal);
    const elect = ({ admin }: Connection, signal: AbortSignal) => admin.electLeaders(ids, kind, signal);
    return this.#context.brokers.change("electing leaders", elect, options.signal);
  }

  /**
   * Starts reassignments and resolves without waiting for them. One completes when all its new
   * replicas are in sync.
   * @returns one outcome per move, in request order.
   */
  async reassignPartitions(
    moves: readonly PartitionMove[],
    options: CallOptions = {},
  ): Promise<readonly Outcome<void>[]> {
    const ids = await this.#idsOf(moves, options.signal);
    const changes = moves.map(({ replicas, throttleBytesPerSecond: rate }, at) => {
      if (rate === undefined) return { id: ids[at]!, replicas };
      if (Number.isSafeInteger(rate) && rate >= 0) return { id: ids[at]!, replicas, throttleBytesPerSecond: rate };
      throw new ClusterError("INVALID_REQUEST", `throttleBytesPerSecond must be a whole number from 0, not ${rate}`);
    });
    if (moves.some(({ throttleBytesPerSecond }) => throttleBytesPerSecond)) {
      // An older broker would run the move without its limit.
      const { featureLevel = featureLevels.base } = await this.describeHealth(options);
      requireFeature("a throttled move", featureLevels.moveThrottles, featureLevel);
    }
    const reassign = ({ admin }: Connection, signal: AbortSignal) => admin.reassignPartitions(changes, signal);
    return this.#context.brokers.change("moving partitions", reassign, options.signal);
  }

  /**
   * A draining broker hands off its leaderships and takes no new ones, until draining is turned off
   * or the broker restarts.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE if the broker is unknown.
   */
  setDraining(brokerId: NodeId, isDraining: boolean, options: CallOptions = {}): Promise<void> {
    return this.#callBroker(
      brokerId,
      ({ admin }, signal) => admin.setDraining(brokerId, isDraining, signal),
      options.signal,
    );
  }

  /**
   * Unregisters a decommissioned node, and removes it from the quorum if it is a controller.
   * @throws {ClusterError} BROKER_ID_NOT_REGISTERED if it is unknown or already removed, possibly
   * by a call whose response was lost; INVALID_REQUEST if it is up, still has replicas, or other
   * controllers must be up first.
   */
  removeBroker(brokerId: NodeId, options: CallOptions = {}): Promise<void> {
    const remove = ({ admin }: Connection, signal: AbortSignal) => admin.removeBroker(brokerId, signal);
    return this.#context.brokers.change(`removing broker ${brokerId}`, remove, options.signal);
  }

  /**
   * Adds a running node with the controller role to the quorum; a no-op for an existing controller.
   * Resolves when the node starts replicating metadata. It votes, and appears in `describeHealth`,
   * once it has caught up.
   * @param address `host:port` of its `cluster.listener`.
   * @throws {ClusterError} INVALID_REQUEST, naming the unmet precondition.
   */
  addController(nodeId: NodeId, address: string, options: CallOptions = {}): Promise<void> {
    const add = ({ admin }: Connection, signal: AbortSignal) => admin.addController(nodeId, address, signal);
    return this.#context.brokers.change(`adding controller ${nodeId}`, add, options.signal);
  }

  /**
   * Checksums an offset range on one replica, for comparison with the others.
   * @param range must be below the high watermark.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE, OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE.
   */
  async checksumRecords(brokerId: NodeId, range: ReplicaOffsets, options: CallOptions = {}): Promise<RangeChecksum> {
    const [id] = await this.#idsOf([range], options.signal);
    const { from, below } = range;
    const checksum = ({ admin }: Connection, signal: AbortSignal) =>
      admin.checksumRecords(brokerId, { id: id!, from, below }, signal);
    return this.#callBroker(brokerId, checksum, options.signal);
  }

  async #callBroker<T>(
    brokerId: NodeId,
    call: (connection: Connection, signal: AbortSignal) => Promise<T>,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    const { brokers, ports, requestTimeoutMs } = this.#context;
    const address = brokers.addressOf(brokerId);
    if (address === undefined)
      throw new ClusterError("BROKER_NOT_AVAILABLE", `the cluster has no broker ${brokerId}, or it is down`);
    return withDeadline(ports.clock, requestTimeoutMs, `calling broker ${brokerId}`, signal, (within) =>
      brokers.call(address, (connection) => call(connection, within)),
    );
  }

  async #idsOf(
    partitions: readonly TopicPartition[],
    signal: AbortSignal | undefined,
  ): Promise<readonly PartitionId[]> {
    const { metadata } = this.#context;
    // Another client may have recreated a cached topic. A refresh of the cache would delay a producer's next lookup.
    const cached = [...new Set(partitions.map(({ topic }) => metadata.get(topic)))].filter(
      (one) => one?.kind === "known",
    );
    for (let at = 0; at < cached.length; at += topicsPerPage) {
      const page = cached.slice(at, at + topicsPerPage);
      const names = page.map(({ name }) => name);
      for (const [index, outcome] of (await this.describeTopics(names, { signal })).entries())
        if (outcome.kind === "ok" && outcome.value.topicId !== page[index]!.topicId) metadata.invalidate(names[index]!);
    }
    const ids: PartitionId[] = [];
    for (const { topic, partition } of partitions)
      ids.push({ topicId: (await metadata.resolve(topic, signal)).topicId, partition });
    return ids;
  }
}

function unwrap<T>(outcome: Outcome<T>): T {
  if (outcome.kind === "ok") return outcome.value;
  throw new ClusterError(outcome.failure.code, outcome.failure.message);
}
