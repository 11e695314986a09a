// AWS's SDK and sqs-consumer against three real nodes, and their messages through Kafka and Varve's SDK.

import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, expect, test } from "vitest";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { scenarios } from "./scenarios.ts";
import { sqsClient } from "./sdk.ts";

const cluster = await startProtocolCluster({ enable: ["sqs"], hasKafka: true });
const clients = cluster.protocolAddresses.sqs.map((address) => sqsClient(address));
const [one, two] = clients;
afterAll(async () => {
  for (const client of clients) client.destroy();
  await cluster.stop();
});

for (const [at, [title, { run, expected }]] of Object.entries(scenarios).entries())
  test.concurrent(title, async () => expect(await run(clients, `s${at}-`)).toEqual(expected));

test("an existing topic becomes a queue, with the records of Kafka and the SDK, and outlives it", async () => {
  const { varve } = cluster;
  const topic = "orders";
  await varve.admin.createTopics([{ name: topic, partitions: 1 }]);
  const kafka = new Kafka({ brokers: cluster.kafkaBootstrap!.split(","), logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  await producer.send({ topic, messages: [{ key: "customer-7", value: "from Kafka", headers: { color: "red" } }] });
  await producer.disconnect();
  await varve.send(topic, { value: Uint8Array.of(0, 255) });

  const { QueueUrl } = await one.createQueue({ QueueName: topic });
  const names = { MessageAttributeNames: ["All"], MessageSystemAttributeNames: ["MessageGroupId" as const] };
  const { Messages } = await two.receiveMessage({ QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 10, ...names });
  expect(Messages).toMatchObject([
    {
      Body: "from Kafka",
      Attributes: { MessageGroupId: "customer-7" },
      MessageAttributes: { color: { StringValue: "red" } },
    },
    { Body: "AP8=", MessageAttributes: { "varve.encoding": { StringValue: "base64" } } },
  ]);
  expect(await varve.admin.queues.list()).toContainEqual(expect.objectContaining({ groupId: "sqs.orders" }));

  const MessageAttributes = { count: { DataType: "Number", StringValue: "7" } };
  await two.sendMessage({ QueueUrl, MessageBody: '{"from":"SQS"}', MessageGroupId: "customer-8", MessageAttributes });
  await one.deleteQueue({ QueueUrl });
  const record = (await Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" }))).at(-1)!;
  expect([record.keyText(), record.json(), record.header("count")]).toEqual(["customer-8", { from: "SQS" }, "7"]);

  const consumer = kafka.consumer({ groupId: "audit", maxWaitTimeInMs: 100 });
  const last = Promise.withResolvers<unknown[]>();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({
    async eachMessage({ message: { offset, key, value, headers } }) {
      if (offset === "2") last.resolve([key, value, headers!.count].map(String));
    },
  });
  expect(await last.promise.finally(() => consumer.disconnect())).toEqual(["customer-8", '{"from":"SQS"}', "7"]);
});
