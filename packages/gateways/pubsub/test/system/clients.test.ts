// Google's Node client against three real nodes, and against a test cluster. Only PUBSUB_EMULATOR_HOST is set.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { type Message, PubSub, type Subscription, v1 } from "@google-cloud/pubsub";
import { startCluster } from "@varve/testing";
import { loadHttp2Network } from "@varve/transport-grpc";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { PubSubClient } from "../driver.ts";

process.env.METADATA_SERVER_DETECTION = "none";
const cluster = await startProtocolCluster({ enable: ["pubsub"], hasKafka: true });
const [first, second] = cluster.protocolAddresses.pubsub.map(clientOf) as [PubSub, PubSub];
afterAll(async () => {
  await Promise.all([first.close(), second.close()]);
  await cluster.stop();
});

const patience = { timeout: 30_000, interval: 10 };

function clientOf(address: string): PubSub {
  process.env.PUBSUB_EMULATOR_HOST = address;
  const client = new PubSub({ projectId: "shop" });
  delete process.env.PUBSUB_EMULATOR_HOST;
  return client;
}

function listen(subscription: Subscription, handle = (message: Message): unknown => message.ack()): Message[] {
  const messages: Message[] = [];
  subscription.on("message", (message) => {
    messages.push(message);
    handle(message);
  });
  onTestFinished(() => subscription.close());
  return messages;
}

test("ordered messages arrive in order through another node, under flow control", async () => {
  const [topic] = await first.createTopic("orders");
  await topic.createSubscription("billing", { enableMessageOrdering: true });
  const messages = listen(second.subscription("billing", { flowControl: { maxMessages: 50 } }));
  const publisher = first.topic("orders", { messageOrdering: true });
  const numbers = Array.from({ length: 300 }, (_, at) => at);
  const ids = await Promise.all(
    numbers.map((at) => publisher.publishMessage({ data: Buffer.from(`${at}`), orderingKey: `k${at % 2}` })),
  );
  await expect.poll(() => messages.length, patience).toBe(300);
  const even = messages.filter(({ orderingKey }) => orderingKey === "k0");
  expect(even.map(({ data }) => Number(data.toString()))).toEqual(numbers.filter((number) => number % 2 === 0));
  expect(new Set(messages.map(({ id }) => id))).toEqual(new Set(ids));
  await expect(first.createTopic("orders")).rejects.toMatchObject({ code: 6 });
});

test("an IAM policy is stored, and a schema rejects a message", async () => {
  const schema = await first.createSchema("point", "AVRO", '{"type":"array","items":"int"}');
  const schemaSettings = { schema: await schema.getName(), encoding: "JSON" } as const;
  const [topic] = await first.createTopic({ name: "points", schemaSettings });
  await topic.publishMessage({ json: [1, 2] });
  await expect(topic.publishMessage({ json: ["x"] })).rejects.toMatchObject({ code: 3 });

  const [{ etag }] = await topic.iam.getPolicy();
  const bindings = [{ role: "roles/pubsub.publisher", members: ["user:alice@example.com"] }];
  await topic.iam.setPolicy({ etag, bindings });
  expect((await second.topic("points").iam.getPolicy())[0]).toMatchObject({ bindings });
  await expect(topic.iam.setPolicy({ etag, bindings: [] })).rejects.toMatchObject({ code: 10 });
  await expect.poll(() => cluster.log.join("\n")).toContain("stored but not enforced");
});

test("the client's REST transport publishes, pulls and acks on the same port", async () => {
  const [apiEndpoint, port] = cluster.protocolAddresses.pubsub[2]!.split(":");
  // With a client of its own, the library looks for no credentials.
  const authClient = first.auth.fromAPIKey("dummy") as never;
  const options = { fallback: true, protocol: "http", apiEndpoint, port: Number(port), authClient } as const;
  const [publisher, subscriber] = [new v1.PublisherClient(options), new v1.SubscriberClient(options)];
  const [topic, subscription] = ["projects/shop/topics/rest", "projects/shop/subscriptions/rest"];
  await publisher.createTopic({ name: topic });
  await subscriber.createSubscription({ name: subscription, topic, retryPolicy: { minimumBackoff: { seconds: 2 } } });
  const message = { data: Buffer.of(0, 255, 254), attributes: { color: "red" } };
  await publisher.publish({ topic, messages: [message] });
  const [{ receivedMessages }] = await subscriber.pull({ subscription, maxMessages: 5 });
  expect(receivedMessages).toMatchObject([{ message }]);
  await subscriber.acknowledge({ subscription, ackIds: [receivedMessages![0]!.ackId!] });
  const update = { topic: { name: topic, messageRetentionDuration: { seconds: 900 } } };
  await publisher.updateTopic({ ...update, updateMask: { paths: ["message_retention_duration"] } });
  expect((await first.topic("rest").getMetadata())[0].messageRetentionDuration).toMatchObject({ seconds: "900" });
  expect((await publisher.listTopicSubscriptions({ topic }))[0]).toEqual([subscription]);
});

test("the client confirms an exactly-once ack, and reports one that has lost its message", async () => {
  const [topic] = await first.createTopic("payments");
  const [subscription] = await topic.createSubscription("ledger", { enableExactlyOnceDelivery: true });
  await topic.publishMessage({ data: Buffer.from("a") });
  const messages = listen(subscription, () => {});
  await expect.poll(() => messages.length, patience).toBe(1);
  await subscription.seek(new Date(0));
  await expect.poll(() => messages.length, patience).toBe(2);
  await expect(messages[0]!.ackWithResponse()).rejects.toMatchObject({ errorCode: "INVALID" });
  expect(await messages[1]!.ackWithResponse()).toBe("SUCCESS");
});

test("a message of 10 MB is delivered, and a larger request is rejected", async () => {
  const [topic] = await first.createTopic("images");
  const [subscription] = await topic.createSubscription("thumbnails");
  const data = Buffer.alloc(10_000_000, "image");
  await topic.publishMessage({ data });
  await expect(topic.publishMessage({ data: Buffer.alloc(10_500_000) })).rejects.toMatchObject({ code: 3 });
  const messages = listen(subscription);
  await expect.poll(() => messages.length, patience).toBe(1);
  expect(messages[0]!.data.equals(data)).toBe(true);
});

test("a client that stops reading holds only a part of the backlog", async () => {
  const client = new PubSubClient(await loadHttp2Network(), cluster.protocolAddresses.pubsub[2]!);
  onTestFinished(() => client.close());
  const [topic] = await first.createTopic("videos");
  const [{ name }] = await topic.createSubscription("encoder");
  for (let round = 0; round < 5; round += 1) await client.publish(topic.name, Array(8).fill("x".repeat(1_000_000)));
  client.stream(name, { streamAckDeadlineSeconds: 600 }).wire.pause();
  const counts = async () => (await cluster.varve.admin.queues.describe("pubsub.shop.encoder")).counts;
  await expect.poll(async () => (await counts()).locked, patience).toBeGreaterThan(0);
  await sleep(1_000);
  expect((await counts()).locked).toBeLessThan(30);
});

test("Kafka clients and the SDK read Pub/Sub's messages, and the other way round", async () => {
  const [topic] = await first.createTopic("events");
  const messages = listen((await topic.createSubscription("audit"))[0]);
  const kafka = new Kafka({ brokers: cluster.kafkaBootstrap!.split(","), logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  const consumer = kafka.consumer({ groupId: "readers", maxWaitTimeInMs: 50 });
  onTestFinished(async () => void (await Promise.all([producer.disconnect(), consumer.disconnect()])));
  await Promise.all([producer.connect(), consumer.connect()]);
  await topic.publishMessage({ data: Buffer.from("1"), orderingKey: "k", attributes: { from: "pubsub" } });
  await producer.send({ topic: "events", messages: [{ key: "k", value: "2", headers: { from: "kafka" } }] });
  await cluster.varve.send("events", { key: "k", value: "3", headers: { from: "sdk" } });
  const expected = ["k 1 pubsub", "k 2 kafka", "k 3 sdk"];
  const delivered = () =>
    messages.map(({ orderingKey, data, attributes }) => `${orderingKey} ${data} ${attributes.from}`);
  await expect.poll(() => delivered().sort(), patience).toEqual(expected);
  const records = await Array.fromAsync(cluster.varve.consume("events", { from: "earliest", until: "end" }));
  expect(records.map((record) => `${record.keyText()} ${record.text()} ${record.header("from")}`)).toEqual(expected);
  const consumed: string[] = [];
  await consumer.subscribe({ topic: "events", fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message: { key, value, headers } }) => void consumed.push(`${key} ${value} ${headers!.from}`),
  });
  await expect.poll(() => consumed, patience).toEqual(expected);
});

test("a push follows no redirect, survives an endless response, and goes only to allowed hosts", async () => {
  const requests: string[] = [];
  const server = createServer(async (request, response) => {
    const count = requests.push(`${request.url} ${atob(JSON.parse(await text(request)).message.data)}`);
    if (count === 1) response.writeHead(307, { location: "/moved" }).end();
    else response.writeHead(200).write(Buffer.alloc(100_000));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const [topic] = await first.createTopic("hooks");
  await expect(topic.createSubscription("other", { pushEndpoint: `http://127.0.0.2:${port}/` })).rejects.toMatchObject({
    code: 3,
    details: `the push endpoint's host 127.0.0.2:${port} is not in the setting pubsub.push.allowed.hosts`,
  });
  await topic.createSubscription("webhook", { pushEndpoint: `http://127.0.0.1:${port}/push` });
  await topic.publishMessage({ data: Buffer.from("a") });
  const accepted = async () => (await cluster.varve.admin.queues.describe("pubsub.shop.webhook")).counts;
  await expect.poll(() => requests, patience).toEqual(["/push a", "/push a"]);
  await expect.poll(accepted, patience).toMatchObject({ depth: 0 });
});

test("a test cluster serves the client too", async () => {
  await using local = await startCluster({ brokers: 1, enable: ["pubsub"] });
  const client = clientOf(local.protocolAddresses.pubsub[0]!);
  const [topic] = await client.createTopic("greetings");
  const [subscription] = await topic.createSubscription("greeter");
  await topic.publishMessage({ data: Buffer.from("hello") });
  const [message] = (await once(subscription, "message")) as [Message];
  expect(message.data.toString()).toBe("hello");
  message.ack();
  const listing = await fetch(`http://${local.protocolAddresses.pubsub[0]}/v1/projects/shop/topics`);
  expect(await listing.json()).toMatchObject({ topics: [{ name: "projects/shop/topics/greetings" }] });
  await subscription.close();
  await client.close();
});
