// An in-memory cluster with topics and elections. Tests inject faults through `onProduce` and
// `onFetch`, which can replace a broker's response before or after it does the work.

import type {
  ClusterApi,
  FetchRequest,
  NewTopic,
  Outcome,
  ProduceRequest,
  TopicDescription,
  TopicReference,
  TopicSummary,
} from "@varve/api";
import { ClusterError, type Compression, type PartitionId, type TopicId, uuidToText } from "@varve/model";
import { readRecords } from "@varve/record";
import type { Clock, Timer } from "@varve/runtime";
import { type BrokerHost, FakeBroker, type FetchHook, type ProduceHook, type View } from "./fake-broker.ts";
import { FakePartition, failed } from "./fake-partition.ts";

export interface FakeTopic {
  readonly name: string;
  readonly topicId: TopicId;
  readonly partitions: FakePartition[];
}

export class FakeCluster implements BrokerHost {
  readonly topics: Map<string, FakeTopic> = new Map();
  readonly brokers: FakeBroker[] = [];
  clusterId = "test";
  readonly produceRequests: ProduceRequest[] = [];
  readonly fetchRequests: FetchRequest[] = [];
  /** How long a write takes. */
  produceDelayMs = 0;
  /** The replication delay, which also delays a new leader's high watermark. */
  replicationMs = 0;
  /** Whether a fetch above the high watermark fails instead of waiting. */
  rejectsAboveWatermark = false;
  onProduce: ProduceHook = (_entry, store) => store();
  onFetch: FetchHook = (_entry, read) => read();
  batchBytesMax = 1_048_588;
  producerIds = 0;
  readonly compression: Compression;
  readonly #clock: Clock;
  #topicIds = 0;

  /** @param address of the first broker. @param clock of a node that stays alive. */
  constructor(clock: Clock, compression: Compression, address: string) {
    this.#clock = clock;
    this.compression = compression;
    this.register(1, address);
  }

  /** The first broker's. */
  get api(): ClusterApi {
    return this.brokers[0]!.api;
  }

  /** Starts or restarts a broker, and bumps the epochs of the partitions that it leads. */
  register(id: number, address: string): FakeBroker {
    const epoch = Math.max(0, ...this.brokers.map((broker) => broker.epoch)) + 1;
    const known = this.brokers.find((broker) => broker.id === id);
    if (known === undefined) {
      const broker = new FakeBroker(id, address, epoch, this);
      this.brokers.push(broker);
      return broker;
    }
    known.address = address;
    known.epoch = epoch;
    known.catchUp();
    for (const { partitions } of this.topics.values())
      for (const log of partitions) if (log.leader === id) this.elect(log, id);
    return known;
  }

  broker(id: number): FakeBroker {
    return this.brokers.find((broker) => broker.id === id)!;
  }

  /** The current metadata. */
  #lastIndex = 0;

  get view(): View {
    return {
      index: ++this.#lastIndex,
      brokers: this.brokers.map(({ address, epoch, id }) => ({ address, epoch, id })),
      topics: [...this.topics.values()].map((topic) => described(topic)),
    };
  }

  create(name: string, partitionCount = 1): FakeTopic {
    this.#topicIds += 1;
    const bytes = new Uint8Array(16);
    bytes[15] = this.#topicIds;
    const leaders = this.brokers.map(({ id }) => id);
    const partitions = Array.from(
      { length: partitionCount },
      (_, at) => new FakePartition(leaders[at % leaders.length]),
    );
    const topic = { name, topicId: uuidToText(bytes) as TopicId, partitions };
    this.topics.set(name, topic);
    return topic;
  }

  delete(name: string): void {
    const topic = this.topics.get(name);
    this.topics.delete(name);
    for (const partition of topic?.partitions ?? []) partition.wake();
  }

  partition(name: string, partition = 0): FakePartition {
    return this.topics.get(name)!.partitions[partition]!;
  }

  log({ topicId, partition }: PartitionId): FakePartition | undefined {
    for (const topic of this.topics.values()) if (topic.topicId === topicId) return topic.partitions[partition];
    return undefined;
  }

  /**
   * Changes or removes a partition's leader.
   * @param keptEnd the new leader's log end; never below acked records.
   */
  elect(log: FakePartition, leader: number | undefined, keptEnd: number = log.end): void {
    for (const broker of this.brokers) broker.keepFork(log);
    log.leader = leader;
    if (leader === undefined) {
      log.wake();
      return;
    }
    log.leaderEpoch += 1;
    log.cutTo(Math.max(log.promisedEnd, keptEnd));
    if (this.replicationMs > 0) {
      log.replicatedEnd = Math.max(log.logStart, log.promisedEnd - 2);
      this.replicate(log);
    }
    log.wake();
  }

  /** Replicates the log up to its current end. */
  replicate(log: FakePartition): void {
    const { end, leaderEpoch } = log;
    if (this.replicationMs === 0) {
      log.promisedEnd = end;
      return;
    }
    log.replicatedEnd ??= log.promisedEnd;
    this.after(this.replicationMs, () => {
      if (log.leaderEpoch !== leaderEpoch) return;
      log.promisedEnd = Math.max(log.promisedEnd, end);
      log.replicatedEnd = log.promisedEnd;
      log.wake();
    });
  }

  /** Values of a partition as text, in the order of the log. */
  values(name: string, partition = 0): readonly string[] {
    const decoder = new TextDecoder();
    const values: string[] = [];
    for (const { bytes } of this.partition(name, partition).batches) {
      for (const { value } of readRecords(bytes, 0, this.compression))
        values.push(decoder.decode(value ?? new Uint8Array(0)));
    }
    return values;
  }

  nowMs(): number {
    return this.#clock.monotonicMs();
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  after(delayMs: number, act: () => void): Timer {
    return this.#clock.setTimer(delayMs, act);
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.after(delayMs, resolve));
  }

  /** The admin API of `broker`. Changes take effect immediately. */
  adminOf(broker: FakeBroker): Omit<ClusterApi, keyof FakeBroker["data"]> {
    const versioned = <T>(outcomes: Outcome<T>[], { index } = this.view) =>
      outcomes.map((outcome) => ({
        ...outcome,
        metadataVersion: { quorumId: this.clusterId, index, brokerId: broker.id },
      }));
    return {
      describeCluster: async () => ({
        clusterId: this.clusterId,
        controllerId: broker.id,
        brokers: broker.view.brokers,
      }),
      listTopics: async (after, limit = 2) => {
        const names = [...this.topics.keys()].sort().filter((name) => name > after);
        return {
          topics: names.slice(0, limit).map((name) => summary(this.topics.get(name)!)),
          more: names.length > limit,
        };
      },
      describeTopics: async (references) => {
        broker.lookUps += 1;
        return versioned(
          references.map((reference): Outcome<TopicDescription> => {
            const topic = broker.view.topics.find((one) => isMeant(one, reference));
            return topic === undefined ? missing() : { kind: "ok", value: topic };
          }),
          broker.view,
        );
      },
      createTopics: async (topics, validateOnly) =>
        versioned(topics.map((topic) => this.#createOne(topic, validateOnly))),
      deleteTopics: async (references) =>
        versioned(
          references.map((reference) => {
            const topic = [...this.topics.values()].find((one) => isMeant(one, reference));
            if (topic === undefined) return missing();
            this.delete(topic.name);
            return { kind: "ok", value: { name: topic.name, topicId: topic.topicId } };
          }),
        ),
      createPartitions: async (name, count) => {
        const { partitions } = this.topics.get(name)!;
        while (partitions.length < count) partitions.push(new FakePartition());
      },
      describeConfigs: async (name) => [
        { key: "retention.ms", value: name, isSet: false, defaultValue: "604800000", about: "How long." },
      ],
      alterConfigs: async ({ set }) => {
        if (set.has("nonsense")) throw new ClusterError("INVALID_CONFIG", "nonsense is no key");
      },
      describeReplicas: notPlayed,
      describeSettings: notPlayed,
      alterSettings: notPlayed,
      describeHealth: notPlayed,
      listArchivedTopics: notPlayed,
      describeArchivedTopic: notPlayed,
      restorePartition: notPlayed,
      describeTraffic: notPlayed,
      electLeaders: notPlayed,
      reassignPartitions: notPlayed,
      setDraining: notPlayed,
      balanceCluster: notPlayed,
      describeBalance: notPlayed,
      alterBalance: notPlayed,
      removeBroker: notPlayed,
      setDemoted: notPlayed,
      addController: notPlayed,
      checksumRecords: notPlayed,
      initProducerId: async () => {
        this.producerIds += 1;
        return { producerId: 1_000 + this.producerIds, producerEpoch: 0 };
      },
    };
  }

  #createOne({ name, partitionCount = 1 }: NewTopic, validateOnly: boolean): Outcome<TopicSummary> {
    if (this.topics.has(name)) return failed("TOPIC_ALREADY_EXISTS", `topic ${name} exists`);
    if (!validateOnly) return { kind: "ok", value: summary(this.create(name, partitionCount)) };
    return {
      kind: "ok",
      value: { name, topicId: uuidToText(new Uint8Array(16)) as TopicId, partitionCount, replicationFactor: 1 },
    };
  }
}

function described({ name, partitions, topicId }: FakeTopic): TopicDescription {
  return {
    name,
    topicId,
    partitions: partitions.map(({ leader, leaderEpoch }, partition) => ({
      partition,
      leader,
      leaderEpoch,
      replicas: [1],
      inSyncReplicas: [1],
      targetReplicas: [],
    })),
  };
}

function isMeant({ name, topicId }: Pick<FakeTopic, "name" | "topicId">, reference: TopicReference): boolean {
  return "name" in reference ? reference.name === name : reference.topicId === topicId;
}

function summary({ name, topicId, partitions }: FakeTopic): TopicSummary {
  return { name, topicId, partitionCount: partitions.length, replicationFactor: 1 };
}

function missing(): ReturnType<typeof failed> {
  return failed("UNKNOWN_TOPIC_OR_PARTITION", "no such topic");
}

/** The SDK passes these on as they are. */
async function notPlayed(): Promise<never> {
  throw new ClusterError("UNSUPPORTED_VERSION", "this cluster is played by a test");
}
