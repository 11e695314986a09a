// The state of the protocol gateways after a restore, with real clients. The target runs its gateways meanwhile.

import { once } from "node:events";
import { protocolNames } from "@varve/model";
import amqp from "amqplib";
import mqtt from "mqtt";
import { expect, test } from "vitest";
import { MemoryStore, site } from "../../../packages/backup/test/scenarios/world.ts";

const options = { clock: "real", enable: protocolNames };

async function clientsOf({ cluster: { protocolAddresses } }) {
  const connection = await amqp.connect(`amqp://${protocolAddresses.amqp[0]}`);
  return {
    channel: await connection.createConfirmChannel(),
    device: () => mqtt.connect(`mqtt://${protocolAddresses.mqtt[0]}`, { clientId: "device", clean: false }),
    publisher: () => mqtt.connectAsync(`mqtt://${protocolAddresses.mqtt[0]}`),
    registry: (path: string, body?: object) =>
      fetch(`http://${protocolAddresses.registry[0]}${path}`, {
        method: body ? "POST" : "GET",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(body),
      }).then((response) => response.json()),
    [Symbol.asyncDispose]: () => connection.close(),
  };
}

test("bindings, queued messages, sessions and schemas come back", async () => {
  const store = new MemoryStore();
  {
    await using source = await site(store, options);
    await using clients = await clientsOf(source);
    const { channel } = clients;
    await channel.assertExchange("events", "topic");
    await channel.assertQueue("billing");
    await channel.bindQueue("billing", "events", "order.*");
    for (const text of ["finished", "waiting"]) channel.publish("events", "order.paid", Buffer.from(text));
    await channel.waitForConfirms();
    channel.ack(await channel.get("billing"));
    await expect.poll(async () => (await source.admin.queues.list({ counts: true }))[0]?.counts?.depth).toBe(1);
    await channel.assertQueue("mine", { exclusive: true });
    const device = clients.device();
    await device.subscribeAsync("commands", { qos: 1 });
    await device.endAsync();
    const publisher = await clients.publisher();
    await publisher.publishAsync("commands", "reboot", { qos: 1 });
    await publisher.endAsync();
    await clients.registry("/subjects/orders-value/versions", { schema: '"string"' });
    await source.backUp();
  }

  await using target = await site(store, { ...options, seed: 2 });
  await target.cluster.pass(1_000);
  await target.restore();
  await using clients = await clientsOf(target);
  const { channel } = clients;
  channel.publish("events", "order.sent", Buffer.from("new"));
  await channel.waitForConfirms();
  const texts: string[] = [];
  await channel.consume("billing", (message) => texts.push(message.content.toString()), { noAck: true });
  await expect.poll(() => texts.sort(), { timeout: 60_000 }).toEqual(["new", "waiting"]);
  // Its owner was a connection to the other cluster, whose broker had the same id and epoch.
  await channel.assertQueue("mine", { exclusive: true });
  const device = clients.device();
  const [, payload] = await once(device, "message");
  await device.endAsync();
  expect(payload.toString()).toBe("reboot");
  expect(await clients.registry("/subjects/orders-value/versions/1")).toMatchObject({ id: 1, schema: '"string"' });
});
