// kafkajs against `startCluster({ kafka: true })`, in each mode and under its fault controls.

import { type ClusterOptions, startCluster, type TestCluster } from "@varve/testing";
import kafkajs from "kafkajs";
import { expect, test } from "vitest";

const patiently = { timeout: 60_000 };

async function kafkaClients({ kafkaBootstrap }: TestCluster) {
  const retry = { retries: 100, maxRetryTime: 200 };
  const kafka = new kafkajs.Kafka({
    brokers: kafkaBootstrap,
    logLevel: kafkajs.logLevel.NOTHING,
    requestTimeout: 3_000,
    retry,
  });
  const producer = kafka.producer();
  const admin = kafka.admin();
  await Promise.all([producer.connect(), admin.connect()]);
  return {
    send: (value: string) => producer.send({ topic: "orders", messages: [{ value }], timeout: 1_000 }),
    brokers: async () => (await admin.describeCluster()).brokers.map(({ host, port }) => `${host}:${port}`),
    leader: async () => (await admin.fetchTopicMetadata({ topics: ["orders"] })).topics[0]!.partitions[0]!.leader,
    [Symbol.asyncDispose]: async () => void (await Promise.all([producer.disconnect(), admin.disconnect()])),
  };
}

/** Without duplicates, since the producer is not idempotent. */
async function storedValues(cluster: TestCluster) {
  const varve = await cluster.connect();
  return [
    ...new Set(
      await Array.fromAsync(varve.consume("orders", { from: "earliest", until: "end" }), (record) => record.text()),
    ),
  ];
}

test.each<ClusterOptions>([{ brokers: 1 }, { ports: true }, { disk: "folder" }])(
  "a send creates its topic: %o",
  patiently,
  async (options) => {
    await using cluster = await startCluster({ ...options, kafka: true });
    await using kafka = await kafkaClients(cluster);
    expect(await kafka.brokers()).toEqual(cluster.kafkaBootstrap);
    const large = "x".repeat(900_000);
    await kafka.send(large);
    expect(await storedValues(cluster)).toEqual([large]);
  },
);

test("a client follows the leader through a kill, a stop and a network partition", { timeout: 180_000 }, async () => {
  await using cluster = await startCluster({ kafka: true });
  await using kafka = await kafkaClients(cluster);
  const { admin } = await cluster.connect();
  await kafka.send("first");
  for (const fault of ["kill", "stop"] as const) {
    const leader = await kafka.leader();
    await cluster[fault](leader);
    await kafka.send(fault);
    await cluster.restart(leader);
    await expect.poll(async () => (await admin.describeHealth()).underReplicated.count, patiently).toBe(0);
  }
  const isolated = await kafka.leader();
  cluster.partition(
    [1, 2, 3].filter((node) => node !== isolated),
    [isolated],
  );
  await expect.poll(async () => (await admin.describeHealth()).brokers[isolated - 1]!.isFenced, patiently).toBe(true);
  // kafkajs keeps retrying on a connection that has gone silent, so this takes a new client.
  await using second = await kafkaClients(cluster);
  await second.send("partition");
  cluster.heal();
  await kafka.send("healed");
  await expect.poll(kafka.brokers, patiently).toEqual(cluster.kafkaBootstrap);
  expect(await storedValues(cluster)).toEqual(["first", "kill", "stop", "partition", "healed"]);
});

test("auto-creation can be turned off", patiently, async () => {
  await using cluster = await startCluster({ brokers: 1, kafka: true, config: { "auto.create.topics.enable": false } });
  const producer = new kafkajs.Kafka({
    brokers: cluster.kafkaBootstrap,
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { retries: 0 },
  }).producer();
  await producer.connect();
  await expect(producer.send({ topic: "orders", messages: [{ value: "a" }] })).rejects.toThrow(
    "does not host this topic-partition",
  );
  await producer.disconnect();
});

test("options that Kafka clients cannot work with are rejected", async () => {
  await expect(startCluster({ kafka: true, clock: "virtual" })).rejects.toThrow("needs the real clock");
});

test(
  "after a leader has moved, kafkajs drops records unless it sends to one partition per call",
  patiently,
  async () => {
    await using cluster = await startCluster({ kafka: true });
    const { admin } = await cluster.connect();
    const topic = "orders";
    await admin.createTopic({ name: topic, partitions: 2, replicationFactor: 1 });
    const leaders = async () => (await admin.describeTopic(topic)).partitions.map(({ leader }) => leader!);
    const kafka = new kafkajs.Kafka({ brokers: cluster.kafkaBootstrap, logLevel: kafkajs.logLevel.NOTHING });
    // The backoff lets the other broker respond before the retry.
    const [together, apart] = [kafka.producer({ retry: { initialRetryTime: 1_000 } }), kafka.producer()];
    const messagesOf = (name: string) => [0, 1].map((partition) => ({ partition, value: `${name} ${partition}` }));
    await using producers = new AsyncDisposableStack();
    for (const producer of [together, apart]) {
      await producers.adopt(producer, () => producer.disconnect()).connect();
      await producer.send({ topic, messages: messagesOf("before") });
    }

    const target = (await leaders())[1]!;
    await admin.reassignPartitions([{ topic, partition: 0, replicas: [target] }]);
    await expect.poll(leaders, patiently).toEqual([target, target]);
    for (const message of messagesOf("apart")) await apart.send({ topic, messages: [message] });
    await together.send({ topic, messages: messagesOf("together") });
    expect((await storedValues(cluster)).sort()).toEqual(["apart 0", "apart 1", "before 0", "before 1", "together 1"]);
  },
);
