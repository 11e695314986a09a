// Frozen sessions, subscriptions and queues of the protocol gateways.

import { deepStrictEqual } from "node:assert/strict";
import { nodeTcp } from "@varve/runtime/node";
import amqp from "amqplib";
import mqtt from "mqtt";
import { sns } from "../../../sim/product/workloads/sns-driver.ts";
import { queueDrivers } from "../../../support/protocols/drivers.ts";
import type { QueueClient, QueueDriver } from "../../../support/protocols/queue-driver.ts";
import { becomes, eventually, type Feature, type Site } from "./feature.ts";

const session = {
  protocolVersion: 5,
  clientId: "sleeper",
  clean: false,
  reconnectPeriod: 0,
  properties: { sessionExpiryInterval: 86_400 },
} as const;

const mqttSessions: Feature = {
  name: "mqtt",
  since: 5,
  async fill({ cluster }) {
    const url = `mqtt://${cluster.listeners[0]!.mqtt}`;
    const sleeper = await mqtt.connectAsync(url, session);
    await sleeper.subscribeAsync("news/#", { qos: 1 });
    await sleeper.endAsync();
    const sender = await mqtt.connectAsync(url, { reconnectPeriod: 0 });
    await sender.publishAsync("news/1", "while away", { qos: 1 });
    await sender.publishAsync("status", "retained", { qos: 1, retain: true });
    await sender.endAsync();
  },
  async use({ cluster }) {
    const messages: string[] = [];
    const sleeper = mqtt.connect(`mqtt://${cluster.listeners[1]!.mqtt}`, session);
    sleeper.on("message", (_, payload) => messages.push(String(payload)));
    try {
      await becomes(() => messages, ["while away"]);
      await sleeper.subscribeAsync("status", { qos: 1 });
      await sleeper.publishAsync("news/2", "after the upgrade", { qos: 1 });
      await becomes(() => messages.toSorted(), ["after the upgrade", "retained", "while away"]);
    } finally {
      await sleeper.endAsync(true);
    }
  },
};

function connectAmqp({ auth, listeners }: Site["cluster"], node: number) {
  return amqp.connect(`amqp://${auth!.username}:${encodeURIComponent(auth!.password)}@${listeners[node]!.amqp}`);
}

const amqpBindings: Feature = {
  name: "amqp",
  since: 5,
  async fill({ cluster }) {
    const connection = await connectAmqp(cluster, 0);
    const channel = await connection.createConfirmChannel();
    await channel.assertExchange("shop", "topic");
    await channel.assertQueue("parcels");
    await channel.bindQueue("parcels", "shop", "parcel.*");
    channel.publish("shop", "parcel.sent", Buffer.from("waiting"), { persistent: true, headers: { weight: 3 } });
    await channel.waitForConfirms();
    await connection.close();
  },
  async use({ cluster }) {
    const connection = await connectAmqp(cluster, 1);
    const channel = await connection.createConfirmChannel();
    channel.publish("shop", "parcel.lost", Buffer.from("new"), { headers: { weight: 4 } });
    const messages: unknown[] = [];
    await channel.consume("parcels", (message) => {
      messages.push([message!.fields.routingKey, String(message!.content), message!.properties.headers!.weight]);
    });
    const expected = [
      ["parcel.lost", "new", 4],
      ["parcel.sent", "waiting", 3],
    ];
    await becomes(() => messages.toSorted(), expected).finally(() => connection.close());
  },
};

/** A named queue with one acknowledged message and one that waits. */
function namedQueue(name: string, since: number, driver: QueueDriver): Feature {
  async function visit({ cluster, varve }: Site, work: (client: QueueClient) => Promise<void>): Promise<void> {
    const address = cluster.listeners[0]![driver.protocol as "sqs" | "pubsub" | "pulsar"];
    const client = driver.connect({ ...varve.raw.ports, tcp: nodeTcp }, address);
    await work(client).finally(() => client.destroy());
  }
  async function expectMessages(client: QueueClient, expected: readonly string[]): Promise<void> {
    const payloads: string[] = [];
    await eventually(async () => {
      for (const { payload, ack } of await client.receive(name)) await ack().then(() => payloads.push(payload));
      deepStrictEqual(payloads.toSorted(), expected);
    });
  }
  return {
    name,
    since,
    fill: (site) =>
      visit(site, async (client) => {
        await client.create(name);
        await client.send(name, "acknowledged");
        await expectMessages(client, ["acknowledged"]);
        await client.send(name, "waiting");
      }),
    use: (site) =>
      visit(site, async (client) => {
        await client.send(name, "new");
        await expectMessages(client, ["new", "waiting"]);
      }),
  };
}

export const gatewayFeatures = [
  mqttSessions,
  amqpBindings,
  ...queueDrivers.map((driver) => namedQueue(`${driver.protocol}-queue`, 5, driver)),
  namedQueue("sns-queue", 6, sns),
];
