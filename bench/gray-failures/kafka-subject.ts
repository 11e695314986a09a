// Three Apache Kafka nodes on the machines of the gray-failure tests, under librdkafka's share of their load.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import kafkajs, { type Admin } from "kafkajs";
import { startKafkaBroker } from "../../test/peers/kafka/broker.ts";
import type { Subprocess } from "../../test/peers/subprocess.ts";
import { brokers, ports } from "../../test/system/cycles/layout.ts";
import type { Fault } from "../../test/system/gray-failures/faults.ts";
import { partitionCount, SteadyLoad, topic } from "../../test/system/gray-failures/load/steady-load.ts";
import type { Machines } from "../../test/system/gray-failures/machines/machines.ts";
import { hostOf } from "../../test/system/gray-failures/machines/name-server.ts";
import type { Subject } from "../../test/system/gray-failures/trial.ts";
import { kafkaJvmOptions } from "../versus/cluster.ts";
import { until } from "../versus/polling.ts";

const properties = {
  // Varve's defaults.
  "min.insync.replicas": 2,
  "replica.lag.time.max.ms": 10_000,
  // kafkajs would create the topic with one replica by asking for it.
  "auto.create.topics.enable": false,
  // By default, retention starts after 30 s, and a node gets its leaderships back after up to 5 minutes.
  "log.initial.task.delay.ms": 0,
  "leader.imbalance.check.interval.seconds": 3,
};

export async function startKafka(machines: Machines, needs: Fault): Promise<Subject> {
  const { network } = machines;
  const addressOf = (nodeId: number, port: number) =>
    `${needs.usesHostNames ? hostOf(nodeId) : network.addressOf(nodeId)}:${port}`;
  const directoryOf = (nodeId: number) => join(machines.directory, `kafka-${nodeId}`);
  const nodes = new Map<number, Subprocess>();
  const start = async (nodeId: number) => {
    const node = await startKafkaBroker({
      nodeId,
      directory: directoryOf(nodeId),
      listener: addressOf(nodeId, ports.kafka),
      controllers: brokers.map((id) => addressOf(id, ports.cluster)),
      properties: { ...properties, ...needs.settings },
      jvmOptions: kafkaJvmOptions,
      launcher: ["ip", ...network.programOn(nodeId), "env", ...machines.variablesOf(nodeId)],
    });
    nodes.set(nodeId, node);
  };
  const starts = brokers.map(start);
  await Promise.all(starts);

  const bootstrap = brokers.map((nodeId) => addressOf(nodeId, ports.kafka));
  const withAdmin = async <Value>(use: (admin: Admin) => Promise<Value>) => {
    const retry = { retries: 0 };
    const admin = new kafkajs.Kafka({ brokers: bootstrap, logLevel: kafkajs.logLevel.NOTHING, retry }).admin({ retry });
    try {
      await admin.connect();
      return await use(admin);
    } finally {
      await admin.disconnect();
    }
  };
  const isRestored = async () => {
    const { topics } = await withAdmin((admin) => admin.fetchTopicMetadata({ topics: [topic] }));
    return topics[0]!.partitions.every(
      ({ leader, replicas, isr }) => leader === replicas[0] && isr.length === brokers.length,
    );
  };
  const topics = [{ topic, numPartitions: partitionCount, replicationFactor: brokers.length }];
  const create = () => withAdmin((admin) => admin.createTopics({ topics })).then(isRestored);
  await until("the topic", create, { intervalMs: 250, withinMs: 60_000 });
  const load = new SteadyLoad(bootstrap.join(","), needs);
  await load.startKafkaClients();

  const kill = (nodeId: number) => nodes.get(nodeId)!.stop("SIGKILL");
  return {
    machines,
    load,
    isRestored,
    processes: {
      pause: (nodeId) => nodes.get(nodeId)!.child.kill("SIGSTOP"),
      resume: (nodeId) => nodes.get(nodeId)!.child.kill("SIGCONT"),
      kill,
      start: (nodeIds) => starts.push(...nodeIds.map(start)),
    },
    // Kafka's metadata responses name a random broker as the controller.
    activeController: async () =>
      JSON.parse(readFileSync(join(directoryOf(1), "data/__cluster_metadata-0/quorum-state"), "utf8")).leaderId,
    async [Symbol.asyncDispose]() {
      await load[Symbol.asyncDispose]();
      await Promise.all(starts);
      await Promise.all(brokers.map(kill));
    },
  };
}
