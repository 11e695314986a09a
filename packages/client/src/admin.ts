// Administration: topics, their configuration, their offsets, the cluster. Any broker takes any call. Look-ups are repeated at other
// brokers until one answers; a change is sent once, to one that is there, since nobody knows of an unanswered one whether it took effect.

import type {
  ClusterDescription,
  ClusterHealth,
  ConfigEntry,
  DeletedTopic,
  DeleteRecordsEntry,
  ElectionKind,
  NewTopic,
  Outcome,
  RangeChecksum,
  TopicDescription,
  TopicSummary,
} from "@varve/api";
import { ClusterError, type NodeId, type Offset, type PartitionId } from "@varve/model";
import type { ClientContext } from "./client-context.ts";
import type { Connection } from "./connections.ts";
import { withDeadline } from "./deadline.ts";
import { GroupAdmin } from "./group-admin/group-admin.ts";
import { callLeaders, type LeaderCall, type TopicPartition } from "./leader-calls.ts";
import { listPositions, type PartitionOffset, type Position } from "./list-positions.ts";

/** Names in one answer to `listTopics`; all of them are gathered. */
const topicsPerPage = 1_000;

export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
}

export interface ChangeOptions extends CallOptions {
  /** Checks the change without making it. */
  readonly validateOnly?: boolean | undefined;
}

export interface TopicSpec {
  readonly name: string;
  /** The cluster's default when it is not given. */
  readonly partitions?: number | undefined;
  readonly replicationFactor?: number | undefined;
  /** Kafka's keys, and `durability`. */
  readonly config?: Readonly<Record<string, string | number | boolean>> | undefined;
}

export interface ConfigChanges {
  readonly set?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** Keys that go back to their defaults. */
  readonly unset?: readonly string[] | undefined;
}

export interface RecordsBefore {
  readonly partition: number;
  /** The new first offset; everything that is committed goes when it is not given. */
  readonly before?: Offset | undefined;
}

export interface PartitionMove extends TopicPartition {
  /** The preferred leader first; empty takes back a move that is under way. */
  readonly replicas: readonly NodeId[];
}

export interface ReplicaOffsets extends TopicPartition {
  readonly from: Offset;
  /** No batch that reaches past it. */
  readonly below: Offset;
}

export class Admin {
  readonly groups: GroupAdmin;
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
    this.groups = new GroupAdmin(context);
  }

  describeCluster(options: CallOptions = {}): Promise<ClusterDescription> {
    return this.#context.brokers.describeCluster("describing the cluster", options.signal);
  }

  /** All topics, by name in order of code units. */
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
  async describeTopic(name: string, options: CallOptions = {}): Promise<TopicDescription> {
    return theOne((await this.describeTopics([name], options))[0]!);
  }

  /** @returns one outcome for each name, in their order. */
  describeTopics(names: readonly string[], options: CallOptions = {}): Promise<readonly Outcome<TopicDescription>[]> {
    const references = names.map((name) => ({ name }));
    return this.#context.brokers.lookUp(
      "describing topics",
      ({ admin }, signal) => admin.describeTopics(references, signal),
      options.signal,
    );
  }

  /** @throws {ClusterError} TOPIC_ALREADY_EXISTS, INVALID_TOPIC_EXCEPTION, INVALID_PARTITIONS, INVALID_CONFIG, … */
  async createTopic(topic: TopicSpec, options: ChangeOptions = {}): Promise<TopicSummary> {
    return theOne((await this.createTopics([topic], options))[0]!);
  }

  /** @returns one outcome for each topic, in their order. */
  async createTopics(topics: readonly TopicSpec[], options: ChangeOptions = {}): Promise<readonly Outcome<TopicSummary>[]> {
    for (const topic of topics) this.#context.unknownOptions.check("createTopic", topic);
    const made: readonly NewTopic[] = topics.map(({ name, partitions, replicationFactor, config }) => ({
      name,
      partitionCount: partitions,
      replicationFactor,
      config: configMap(config),
    }));
    this.#context.unknownOptions.check("admin", options);
    const { validateOnly = false, signal } = options;
    const outcomes = await this.#context.brokers.change(
      "creating topics",
      ({ admin }, within) => admin.createTopics(made, validateOnly, within),
      signal,
    );
    for (const { name } of topics) this.#context.metadata.forget(name);
    return outcomes;
  }

  /** @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION. */
  async deleteTopic(name: string, options: CallOptions = {}): Promise<DeletedTopic> {
    return theOne((await this.deleteTopics([name], options))[0]!);
  }

  /** @returns one outcome for each name, in their order. */
  async deleteTopics(names: readonly string[], options: CallOptions = {}): Promise<readonly Outcome<DeletedTopic>[]> {
    const references = names.map((name) => ({ name }));
    const outcomes = await this.#context.brokers.change(
      "deleting topics",
      ({ admin }, signal) => admin.deleteTopics(references, signal),
      options.signal,
    );
    for (const outcome of outcomes) if (outcome.kind === "ok") this.#context.metadata.deleted(outcome.value.topicId);
    for (const name of names) this.#context.metadata.forget(name);
    return outcomes;
  }

  /** @param partitions how many the topic has afterwards. */
  async createPartitions(topic: string, partitions: number, options: ChangeOptions = {}): Promise<void> {
    this.#context.unknownOptions.check("admin", options);
    const { validateOnly = false, signal } = options;
    await this.#context.brokers.change(
      `adding partitions to ${topic}`,
      ({ admin }, within) => admin.createPartitions(topic, partitions, validateOnly, within),
      signal,
    );
    await this.#context.metadata.refresh(topic);
  }

  describeConfigs(topic: string, options: CallOptions = {}): Promise<readonly ConfigEntry[]> {
    const what = `describing the configuration of ${topic}`;
    return this.#context.brokers.lookUp(what, ({ admin }, signal) => admin.describeConfigs(topic, signal), options.signal);
  }

  alterConfigs(topic: string, changes: ConfigChanges, options: ChangeOptions = {}): Promise<void> {
    this.#context.unknownOptions.check("admin", options);
    const { validateOnly = false, signal } = options;
    this.#context.unknownOptions.check("alterConfigs", changes);
    const change = { topicName: topic, set: configMap(changes.set), unset: changes.unset ?? [], validateOnly };
    const what = `changing the configuration of ${topic}`;
    return this.#context.brokers.change(what, ({ admin }, within) => admin.alterConfigs(change, within), signal);
  }

  /** Deletes records from the front of partitions. @returns the first offset that each then has, in the order of the request. */
  async deleteRecords(topic: string, records: readonly RecordsBefore[], options: CallOptions = {}): Promise<readonly Offset[]> {
    for (const entry of records) this.#context.unknownOptions.check("deleteRecords", entry);
    // Named before the first attempt: one that comes late must not take what was written since.
    const open = records
      .filter(({ before }) => before === undefined)
      .map(({ partition }) => ({ topic, partition, position: "latest" }) as const);
    const ends = (await listPositions(this.#context, open, options.signal)).values();
    const operation: LeaderCall<TopicPartition & RecordsBefore, DeleteRecordsEntry, Offset> = {
      what: `deleting records of ${topic}`,
      entryOf: ({ before }, id) => ({ id, before }),
      call: ({ admin }, entries, signal) => admin.deleteRecords(entries, signal),
    };
    const items = records.map(({ partition, before }) => ({ topic, partition, before: before ?? ends.next().value?.offset }));
    records.forEach((entry, at) => {
      // Ignoring a misnamed `before` would delete records that the caller means to keep.
      const misnamed = Object.entries(entry).find(
        ([key, value]) => /offset|before/i.test(key) && Number(value) >= 0 && Number(value) < items[at]!.before!,
      );
      if (entry.before !== undefined || misnamed === undefined) return;
      throw new ClusterError("INVALID_CONFIG", `deleteRecords: unknown option "${misnamed[0]}"; use before. Nothing was deleted`);
    });
    return callLeaders(this.#context, operation, items, options.signal);
  }

  /** @param partitions all of the topic when they are not given. @returns one for each partition, in their order. */
  async listOffsets(
    topic: string,
    position: Position,
    options: CallOptions & { readonly partitions?: readonly number[] | undefined } = {},
  ): Promise<readonly PartitionOffset[]> {
    const partitions = options.partitions ?? [...(await this.#context.metadata.resolveAnew(topic, options.signal)).partitions.keys()];
    return listPositions(
      this.#context,
      partitions.map((partition) => ({ topic, partition, position })),
      options.signal,
    );
  }

  /** Who is there, and which partitions want something, as one broker knows it. */
  describeHealth(options: CallOptions = {}): Promise<ClusterHealth> {
    return this.#context.brokers.lookUp("asking how the cluster is", ({ admin }, signal) => admin.describeHealth(signal), options.signal);
  }

  /**
   * @param partitions all that have another leader than they could, when there are none.
   * @returns who leads: one outcome for each partition, in their order.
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

  /** Answered when the moves have begun; they are through when all replicas are in sync. @returns one outcome for each, in their order. */
  async reassignPartitions(moves: readonly PartitionMove[], options: CallOptions = {}): Promise<readonly Outcome<void>[]> {
    const ids = await this.#idsOf(moves, options.signal);
    const changes = moves.map(({ replicas }, at) => ({ id: ids[at]!, replicas }));
    const reassign = ({ admin }: Connection, signal: AbortSignal) => admin.reassignPartitions(changes, signal);
    return this.#context.brokers.change("moving partitions", reassign, options.signal);
  }

  /**
   * Has a broker hand its leaderships to others and take none, until it is told otherwise or starts again.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE: the cluster has no such broker.
   */
  setDraining(brokerId: NodeId, isDraining: boolean, options: CallOptions = {}): Promise<void> {
    return this.#tell(brokerId, ({ admin }, signal) => admin.setDraining(brokerId, isDraining, signal), options.signal);
  }

  /**
   * Forgets a node that will not come back, and holds nothing; where it is a controller, it votes no more.
   * @throws {ClusterError} BROKER_ID_NOT_REGISTERED: there is none, or it has been removed, perhaps by an earlier call that was not answered;
   * INVALID_REQUEST while it is up or has replicas, or where the other controllers have to be up first.
   */
  removeBroker(brokerId: NodeId, options: CallOptions = {}): Promise<void> {
    const remove = ({ admin }: Connection, signal: AbortSignal) => admin.removeBroker(brokerId, signal);
    return this.#context.brokers.change(`removing broker ${brokerId}`, remove, options.signal);
  }

  /**
   * Makes a node that runs with the role of a controller one of those that agree on the metadata. Answered when it gets the metadata; it votes, and
   * `describeHealth` names it, when it has all of it. Nothing happens to one that is a controller already.
   * @param address `host:port` of its `cluster.listener`. @throws {ClusterError} INVALID_REQUEST with what has to come first.
   */
  addController(nodeId: NodeId, address: string, options: CallOptions = {}): Promise<void> {
    const add = ({ admin }: Connection, signal: AbortSignal) => admin.addController(nodeId, address, signal);
    return this.#context.brokers.change(`adding controller ${nodeId}`, add, options.signal);
  }

  /**
   * What one replica holds of a range, to be compared with others. @param range below the high watermark.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE as above; OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE.
   */
  async checksumRecords(brokerId: NodeId, range: ReplicaOffsets, options: CallOptions = {}): Promise<RangeChecksum> {
    const [id] = await this.#idsOf([range], options.signal);
    const { from, below } = range;
    const ask = ({ admin }: Connection, signal: AbortSignal) => admin.checksumRecords(brokerId, { id: id!, from, below }, signal);
    return this.#tell(brokerId, ask, options.signal);
  }

  /** To this broker and no other. */
  async #tell<T>(
    brokerId: NodeId,
    call: (connection: Connection, signal: AbortSignal) => Promise<T>,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    const { brokers, ports, requestTimeoutMs } = this.#context;
    const address = brokers.addressOf(brokerId);
    if (address === undefined) throw new ClusterError("BROKER_NOT_AVAILABLE", `the cluster has no broker ${brokerId}, or it is down`);
    return withDeadline(ports.clock, requestTimeoutMs, `asking broker ${brokerId}`, signal, (within) =>
      brokers.call(address, (connection) => call(connection, within)),
    );
  }

  async #idsOf(partitions: readonly TopicPartition[], signal: AbortSignal | undefined): Promise<readonly PartitionId[]> {
    const ids: PartitionId[] = [];
    for (const { topic, partition } of partitions)
      ids.push({ topicId: (await this.#context.metadata.resolve(topic, signal)).topicId, partition });
    return ids;
  }
}

function theOne<T>(outcome: Outcome<T>): T {
  if (outcome.kind === "ok") return outcome.value;
  throw new ClusterError(outcome.failure.code, outcome.failure.message);
}

function configMap(config: TopicSpec["config"]): ReadonlyMap<string, string> {
  return new Map(Object.entries(config ?? {}).map(([key, value]) => [key, String(value)]));
}
