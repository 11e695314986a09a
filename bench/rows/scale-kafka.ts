// Creation, rejoin and controlled shutdown with many partitions, against Apache Kafka. kafkajs drives
// both systems. Each keeps its default durability, so only Varve fsyncs before it acks.

import { existsSync, rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import kafkajs, { type Admin, type PartitionMetadata, type Producer } from "kafkajs";
import { interleaved, type Row, type RunContext, rowOfPairs } from "../row.ts";
import { Cluster, type System } from "../versus/cluster.ts";
import { until } from "../versus/polling.ts";
import { comparedPhases, quickPartitions, type Topic, topicsFor } from "./scale.ts";

const partitionsPreset = 10_000;
const nodeCount = 3;
const phaseMsMax = 900_000;
/** A write is repeated after this long. Right after a failover, Kafka can hold one until the next arrives. */
const writeMsMax = 20_000;
const pollMs = 250;
const exitPollMs = 10;
/** The idle time before the crash, per partition. It lets both systems finish their background writes. */
const idleMsPerPartition = 12;
/** The index of the node that crashes and later shuts down. */
const victim = nodeCount - 1;

type PhaseSeconds = Readonly<Record<(typeof comparedPhases)[number], number>>;

function poll(what: string, attempt: () => Promise<unknown>, intervalMs = pollMs): Promise<void> {
  return until(what, attempt, { intervalMs, withinMs: phaseMsMax });
}

/** Uses a new client for each attempt, since kafkajs refreshes the metadata of every topic that it has seen. */
class Driver {
  readonly #cluster: Cluster;
  readonly #topics: readonly Topic[];

  constructor(cluster: Cluster, topics: readonly Topic[]) {
    this.#cluster = cluster;
    this.#topics = topics;
  }

  whenRegistered(): Promise<void> {
    return this.#pollAdmin(
      "all brokers",
      async (admin) => (await admin.describeCluster()).brokers.length === nodeCount,
    );
  }

  async create(): Promise<void> {
    const configEntries = [{ name: "min.insync.replicas", value: "2" }];
    for (const { name, partitions } of this.#topics) {
      const topics = [{ topic: name, numPartitions: partitions, replicationFactor: nodeCount, configEntries }];
      await this.#pollAdmin(`the creation of ${name}`, async (admin) => {
        await admin.createTopics({ topics, waitForLeaders: false, timeout: phaseMsMax });
      });
    }
  }

  /** Resolves when every partition has acked a record. */
  async writeToEach(): Promise<void> {
    const options = { allowAutoTopicCreation: false, createPartitioner: kafkajs.Partitioners.DefaultPartitioner };
    for (const { name, partitions } of this.#topics) {
      const messages = Array.from({ length: partitions }, (_, partition) => ({ partition, value: "x" }));
      const send = async (producer: Producer) =>
        (await producer.send({ topic: name, messages, acks: -1, timeout: writeMsMax })).length === partitions;
      await poll(`a write to ${name}`, () => connected(this.#client().producer(options), send));
    }
  }

  async whenEach(what: string, holds: (state: PartitionMetadata) => boolean): Promise<void> {
    for (const { name } of this.#topics) {
      await this.#pollAdmin(`${what} of ${name}`, async (admin) => {
        const { topics } = await admin.fetchTopicMetadata({ topics: [name] });
        return topics[0]!.partitions.every(holds);
      });
    }
  }

  #pollAdmin(what: string, attempt: (admin: Admin) => Promise<unknown>): Promise<void> {
    return poll(what, () => connected(this.#client().admin({ retry: { retries: 0 } }), attempt));
  }

  /** Never bootstraps from the victim, whose metadata may be stale after its restart. */
  #client(): kafkajs.Kafka {
    return new kafkajs.Kafka({
      brokers: this.#cluster.nodes.slice(0, victim).map(({ kafka }) => kafka),
      logLevel: kafkajs.logLevel.NOTHING,
      connectionTimeout: 30_000,
      requestTimeout: phaseMsMax,
      retry: { retries: 0 },
    });
  }
}

async function connected<Client extends Admin | Producer>(client: Client, use: (client: Client) => Promise<unknown>) {
  try {
    await client.connect();
    return await use(client);
  } finally {
    await client.disconnect();
  }
}

/** Asks a node to shut down, and resolves when its process is gone. */
async function stop(pid: number): Promise<void> {
  process.kill(pid, "SIGTERM");
  await poll("the shutdown", async () => !existsSync(`/proc/${pid}`), exitPollMs);
}

async function measure(system: System, context: RunContext): Promise<PhaseSeconds> {
  const partitions = context.partitions ?? (context.isQuick ? quickPartitions : partitionsPreset);
  await using cluster = await Cluster.start(system, nodeCount, context.directory);
  // An interrupted run exits without disposing. Disposal sends its signals before its first await.
  const abandon = () => {
    void cluster[Symbol.asyncDispose]();
    rmSync(cluster.directory, { recursive: true, force: true, maxRetries: 5 });
  };
  process.once("exit", abandon);
  using _listening = { [Symbol.dispose]: () => void process.off("exit", abandon) };
  const driver = new Driver(cluster, topicsFor(partitions));
  const whenInSync = () => driver.whenEach("a full ISR", ({ isr }) => isr.length === nodeCount);
  const timed = async (phase: string, run: () => Promise<void>) => {
    const startMs = performance.now();
    await run();
    const seconds = (performance.now() - startMs) / 1_000;
    process.stderr.write(`scale-kafka: ${phase} took ${seconds.toFixed(1)} s on ${system}\n`);
    return seconds;
  };
  await driver.whenRegistered();
  const create = await timed("create", () => driver.create().then(() => driver.writeToEach()));
  await whenInSync();
  await delay(partitions * idleMsPerPartition);
  await cluster.killNode(victim);
  await driver.whenEach("the failover", ({ leader, isr }) => leader > 0 && !isr.includes(victim + 1));
  await driver.writeToEach();
  const rejoin = await timed("rejoin", () => cluster.startNode(victim).then(whenInSync));
  const shutdown = await timed("shutdown", () => stop(cluster.pids[victim]!));
  return { create, rejoin, shutdown };
}

export const scaleVersusKafka: Row = rowOfPairs(
  {
    name: "scale-kafka",
    about:
      `--partitions (${partitionsPreset}), 3 replicas on 3 nodes, against Kafka: create and write to each; ` +
      "restart a killed node that has missed a write to each, until in sync; stop it",
    measures: Object.fromEntries(
      comparedPhases.map((name) => [name, { unit: "s", goal: { kind: "ratio at most", ratio: 0.5 } }]),
    ),
    pairs: 1,
    longSeconds: 20,
  },
  async (context, at) => {
    const cells = [() => measure("Varve", context), () => measure("Kafka", context)] as const;
    const [ours, kafkas] = await interleaved(at, cells);
    return Object.fromEntries(comparedPhases.map((name) => [name, { value: ours[name], floor: kafkas[name] }]));
  },
);
