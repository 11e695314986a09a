// What Kafka's tools and scripts expect of a broker without access control.

import { nodeTcp } from "@varve/runtime/node";
import { startCluster } from "@varve/testing";
import { schemas } from "@varve/transport-kafka";
import { afterAll, expect, test } from "vitest";
import { connectWire } from "../../support/clients/wire-client.ts";
import { topic } from "./admin-cluster.ts";
import { produceOf } from "./simulated-listener.ts";

const cluster = await startCluster({ brokers: 1, kafka: true, config: { "auto.create.topics.enable": false } });
const wire = await connectWire(nodeTcp, cluster.kafkaBootstrap[0]!);
const { call } = wire;
await call(schemas.CreateTopics, 7, { topics: [topic("orders")] });

afterAll(async () => {
  wire[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
});

test("the list of all topics has the internal ones, with their flag", async () => {
  await call(schemas.FindCoordinator, 3, { key: "billing" });
  const expected = [
    { name: "__consumer_offsets", isInternal: true },
    { name: "orders", isInternal: false },
  ];
  expect((await call(schemas.Metadata, 12, { topics: null })).topics).toMatchObject(expected);
  expect((await call(schemas.DescribeTopicPartitions, 0, {})).topics).toMatchObject(expected);
});

test("deleting every listed topic leaves the internal ones", async () => {
  await call(schemas.CreateTopics, 7, { topics: [topic("scratch")] });
  const { topics } = await call(schemas.Metadata, 12, { topics: [{ name: "__consumer_offsets" }] });
  const refused = { errorCode: 44, errorMessage: expect.stringContaining("every consumer group") };
  const byName = [{ name: "__consumer_offsets" }, { name: "scratch" }];
  const remove = async (topics) => (await call(schemas.DeleteTopics, 6, { topics, timeoutMs: 10_000 })).responses;
  expect(await remove(byName)).toMatchObject([refused, { errorCode: 0 }]);
  expect(await remove([{ name: null, topicId: topics[0].topicId }])).toMatchObject([refused]);
});

test("kafka.list.internal.topics=false keeps them out of lists, but not from a request by name", async () => {
  await using varve = await cluster.connect();
  await varve.admin.settings.alter({ set: { "kafka.list.internal.topics": false } });
  const listed = async (topics) => (await call(schemas.Metadata, 12, { topics })).topics;
  await expect.poll(() => listed(null)).toMatchObject([{ name: "orders" }]);
  expect((await call(schemas.DescribeTopicPartitions, 0, {})).topics).toMatchObject([{ name: "orders" }]);
  expect(await listed([{ name: "__consumer_offsets" }])).toMatchObject([{ errorCode: 0, isInternal: true }]);
});

test("ApiVersions reports a finalized metadata.version", async () => {
  expect((await call(schemas.ApiVersions, 4, {})).finalizedFeatures).toContainEqual({
    name: "metadata.version",
    minVersionLevel: 29,
    maxVersionLevel: 29,
  });
});

test("a topic that a client expects to be created is logged with the setting", async () => {
  await call(schemas.Metadata, 12, { topics: [{ name: "described" }], allowAutoTopicCreation: false });
  await call(schemas.Metadata, 12, { topics: [{ name: "expected" }], allowAutoTopicCreation: true });
  expect(cluster.log(1)).toMatch(/expected.*wire-client.*auto.create.topics.enable/);
  expect(cluster.log(1)).not.toContain("create described");
});

test("auto-creation follows the cluster's setting without a restart, and a broker's own outranks it", async () => {
  const { admin } = await cluster.connect();
  const key = "auto.create.topics.enable";
  const errorOf = async (name: string) =>
    (await call(schemas.Metadata, 12, { topics: [{ name }], allowAutoTopicCreation: true })).topics[0]!.errorCode;
  const unknownTopic = 3;
  await admin.settings.alter({ set: { [key]: true } });
  await expect.poll(() => errorOf("while-on")).toBe(0);
  await admin.settings.alter({ set: { [key]: false } }, { broker: 1 });
  expect(await errorOf("while-off")).toBe(unknownTopic);
  await admin.settings.alter({ unset: [key] });
  await admin.settings.alter({ unset: [key] }, { broker: 1 });
  expect(await errorOf("while-unset")).toBe(unknownTopic);
});

test("no user has SCRAM credentials", async () => {
  expect(await call(schemas.DescribeUserScramCredentials, 0, { users: null })).toMatchObject({
    errorCode: 0,
    results: [],
  });
});

test("common errors contain Kafka's key phrase", async () => {
  const create = async (name: string, replicationFactor: number) =>
    (await call(schemas.CreateTopics, 7, { topics: [{ ...topic(name), replicationFactor }] })).topics[0]!.errorMessage;
  expect(await create("orders", 1)).toBe("Topic 'orders' already exists.");
  expect(await create("wide", 3)).toContain("cannot be reached");
  await call(schemas.FindCoordinator, 3, { key: "none" });
  await expect
    .poll(async () => (await call(schemas.DescribeGroups, 6, { groups: ["none"] })).groups[0]!.errorMessage)
    .toBe("Group none not found.");
});

test("a group's heartbeat interval takes effect, and must stay below its session timeout", async () => {
  const set = async (name: string, value: string) =>
    (
      await call(schemas.IncrementalAlterConfigs, 1, {
        resources: [{ resourceType: 32, resourceName: "timed", configs: [{ name, value }] }],
      })
    ).responses[0]!;
  expect(await set("consumer.heartbeat.interval.ms", "5000")).toMatchObject({ errorCode: 0 });
  expect((await set("consumer.session.timeout.ms", "5000")).errorMessage).toContain("must be below");
  const join = {
    groupId: "timed",
    memberId: "a",
    rebalanceTimeoutMs: 1_000,
    subscribedTopicNames: ["orders"],
    topicPartitions: [],
  };
  await call(schemas.FindCoordinator, 3, { key: "timed" });
  await expect.poll(async () => (await call(schemas.ConsumerGroupHeartbeat, 1, join)).heartbeatIntervalMs).toBe(5_000);
});

// Last, because it mutes the connection.
test("a quota that the SDK sets for a client id throttles that Kafka client", async () => {
  await using varve = await cluster.connect();
  const { security } = varve.admin;
  await security.setQuota({ clientId: "other" }, { producer_byte_rate: 1_000 });
  await security.setQuota({ user: "ANONYMOUS", clientId: "*" }, { consumer_byte_rate: 2_000 });
  expect([await security.listQuotas(), await security.listClientQuotas()]).toEqual([
    [],
    [
      { user: "", clientId: "other", values: { producer_byte_rate: 1_000 } },
      { user: "ANONYMOUS", clientId: "*", values: { consumer_byte_rate: 2_000 } },
    ],
  ]);
  expect((await call(schemas.Produce, 9, produceOf(500_000))).throttleTimeMs).toBe(0);
  await security.setQuota({ clientId: "wire-client" }, { producer_byte_rate: 1_000 });
  expect((await call(schemas.Produce, 9, produceOf(500_000))).throttleTimeMs).toBeGreaterThan(10_000);
});
