// AMQP 0-9-1, AMQP 1.0 and STOMP with their real clients, alone and together, on one cluster of three nodes.

import amqplib, { type ConfirmChannel } from "amqplib";
import { Kafka, logLevel } from "kafkajs";
import type { Source } from "rhea";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { testStompFrames } from "../../../stomp/test/system/frames.ts";
import { testStomp } from "../../../stomp/test/system/scenarios.ts";
import { openStomp, patience } from "../../../stomp/test/system/stomp-client.ts";
import { testRabbitMqExtensions } from "./v10/rabbitmq.ts";
import { RheaClient } from "./v10/rhea-client.ts";
import { testAmqp10 } from "./v10/scenarios.ts";
import { testAmqp091 } from "./v091/scenarios.ts";
import { describeServers } from "./v091/servers.ts";

const cluster = await startProtocolCluster({ enable: ["amqp", "stomp"], hasHttp: true, hasKafka: true });
afterAll(cluster.stop);

describe("AMQP 0-9-1", () => describeServers(testAmqp091, cluster));
describe("AMQP 1.0", () => testAmqp10(cluster));
describe("AMQP 1.0 for RabbitMQ's clients", () => testRabbitMqExtensions(cluster));
describe("STOMP", () => {
  testStomp(cluster);
  testStompFrames(cluster);
});

/** Each is on another node. */
async function connectAll() {
  const connection = await amqplib.connect(`amqp://${cluster.protocolAddresses.amqp[1]}`);
  onTestFinished(() => connection.close());
  const channel: ConfirmChannel = await connection.createConfirmChannel();
  return {
    channel,
    stomp: await openStomp(cluster.ports.stomp[0]!),
    amqp10: await RheaClient.connect(cluster.ports.amqp[2]!),
  };
}

test("a message of each protocol is read by the other two, by work() and by a Kafka consumer", async () => {
  const { channel, stomp, amqp10 } = await connectAll();
  await channel.assertExchange("orders", "fanout");
  const seen: Record<string, string[]> = { amqp091: [], amqp10: [], stomp: [], work: [], kafka: [] };
  for (const name of ["amqp091", "amqp10", "stomp", "work"]) {
    await channel.assertQueue(`orders.${name}`);
    await channel.bindQueue(`orders.${name}`, "orders", "");
  }
  const see = (reader: string, ...parts: unknown[]) => void seen[reader]!.push(parts.join(" "));

  await stomp.send("/exchange/orders", "from STOMP", { shop: "north", "correlation-id": "1" });
  channel.publish("orders", "", Buffer.from("from 0-9-1"), { headers: { shop: "east" }, correlationId: "2" });
  await channel.waitForConfirms();
  const sender = await amqp10.sender("/exchanges/orders");
  await sender.sendAll(["from 1.0"], { application_properties: { shop: "west" }, correlation_id: "3" });

  await channel.consume("orders.amqp091", (message) =>
    see("amqp091", message!.content, message!.properties.headers!.shop, message!.properties.correlationId),
  );
  amqp10.connection
    .open_receiver("orders.amqp10")
    .on("message", ({ message }) =>
      see("amqp10", message.body.content ?? message.body, message.application_properties.shop, message.correlation_id),
    );
  stomp.stomp.subscribe("/queue/orders.stomp", ({ body, headers }) =>
    see("stomp", body, headers.shop, headers["correlation-id"]),
  );
  const worker = cluster.varve.work("orders.work", { group: "orders.work", concurrency: 1 }, (job) =>
    see("work", job.text(), job.header("shop"), job.header("varve.correlation.id")),
  );
  onTestFinished(() => worker.close());
  const kafka = new Kafka({ brokers: cluster.kafkaBootstrap!.split(","), logLevel: logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId: "audit", maxWaitTimeInMs: 100 });
  onTestFinished(() => consumer.disconnect());
  await consumer.subscribe({ topic: "orders.stomp", fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message: { value, headers } }) =>
      see("kafka", value, headers!.shop, headers!["varve.correlation.id"]),
  });

  const all = ["from STOMP north 1", "from 0-9-1 east 2", "from 1.0 west 3"];
  await expect.poll(() => seen, patience).toEqual({ amqp091: all, amqp10: all, stomp: all, work: all, kafka: all });
});

test("a responder of each protocol reaches the temporary reply address of each", async () => {
  const { channel, stomp, amqp10 } = await connectAll();
  const responders = ["rpc.amqp091", "rpc.amqp10", "rpc.stomp"];
  for (const queue of responders) await channel.assertQueue(queue);
  await channel.consume("rpc.amqp091", (request) => {
    channel.sendToQueue(request!.properties.replyTo, Buffer.from("rpc.amqp091"));
  });
  const relay = await amqp10.sender();
  amqp10.connection.open_receiver("rpc.amqp10").on("message", ({ message }) => {
    relay.link.send({ to: message.reply_to, body: "rpc.amqp10" });
  });
  stomp.stomp.subscribe("/queue/rpc.stomp", ({ headers }) =>
    stomp.stomp.publish({ destination: headers["reply-to"]!, body: "rpc.stomp" }),
  );

  const direct: string[] = [];
  await channel.consume("amq.rabbitmq.reply-to", (reply) => direct.push(`${reply!.content}`), { noAck: true });
  const dynamic = await amqp10.receiver({ source: { dynamic: true } as Source });
  for (const queue of responders) {
    channel.sendToQueue(queue, Buffer.from("ping"), { replyTo: "amq.rabbitmq.reply-to" });
    await relay.sendAll(["ping"], { to: queue, reply_to: dynamic.link.source.address });
    await stomp.send(`/queue/${queue}`, "ping", { "reply-to": "/temp-queue/replies" });
  }
  const replies = () => [
    direct.toSorted(),
    dynamic.received.map(({ message: { body } }) => `${body.content ?? body}`).sort(),
    stomp.replies.messages.map(({ body }) => body).sort(),
  ];
  await expect.poll(replies, patience).toEqual([responders, responders, responders]);
});

test("the nodes have logged no error", () => {
  expect(cluster.log.filter((line) => /\berror\b/i.test(line.slice(0, 80)))).toEqual([]);
});
