// Scenarios of declarations, their lifetimes and their errors.

import type { Channel } from "amqplib";
import { expect } from "vitest";
import { eventually, type Scenario, type Scene } from "./scene.ts";

async function exists(scene: Scene, check: (channel: Channel) => Promise<unknown>): Promise<boolean> {
  const connection = await scene.connect(2);
  const channel = (await connection.createChannel()).on("error", () => {});
  return check(channel).then(
    () => true,
    ({ code }) => code !== 404,
  );
}

export function testDeclaring(scenario: Scenario): void {
  scenario("a failed declaration closes only its channel, with RabbitMQ's code and text", async (scene) => {
    const [queue, exchange] = [await scene.queue("q", { "x-unknown": 1 }), await scene.exchange("direct")];
    const own = await scene.exclusiveQueue();
    await scene.publisher.bindQueue(queue, exchange, "k");
    await scene.send(queue, ["one"]);
    const cases: [(channel: Channel) => Promise<unknown>, number, string][] = [
      [(on) => on.checkQueue("missing"), 404, "NOT_FOUND - no queue 'missing' in vhost '/'"],
      [(on) => on.checkExchange("missing"), 404, "NOT_FOUND - no exchange 'missing' in vhost '/'"],
      [(on) => on.consume("missing", () => {}), 404, "no queue 'missing'"],
      [(on) => on.bindQueue(queue, "missing", "k"), 404, "no exchange 'missing'"],
      [(on) => on.purgeQueue(""), 404, "no previously declared queue"],
      [(on) => on.assertQueue(queue, { durable: false }), 406, `inequivalent arg 'durable' for queue '${queue}'`],
      [(on) => on.assertQueue(queue, { messageTtl: 5 }), 406, "inequivalent arg 'x-message-ttl'"],
      [(on) => on.assertQueue(scene.name("bad"), { messageTtl: -1 }), 406, "invalid arg 'x-message-ttl'"],
      [(on) => on.assertExchange(exchange, "topic"), 406, "inequivalent arg 'type'"],
      [(on) => on.assertExchange(scene.name("bad"), "unknown"), 406, "exchange type 'unknown'"],
      [(on) => on.deleteQueue(queue, { ifEmpty: true }), 406, "not empty"],
      [(on) => on.deleteExchange(exchange, { ifUnused: true }), 406, "in use"],
      [(on) => on.assertExchange("amq.own", "direct"), 403, "reserved prefix 'amq.*'"],
      [(on) => on.assertQueue("amq.own"), 403, "reserved prefix 'amq.*'"],
      [(on) => on.bindQueue(queue, "", "k"), 403, "operation not permitted on the default exchange"],
      [(on) => on.get(own), 405, "RESOURCE_LOCKED - cannot obtain exclusive access to locked queue"],
    ];
    const errors = await Promise.all(cases.map(([act]) => scene.channelError(act)));
    expect(errors.map(({ code, message }) => [code, message])).toEqual(
      cases.map(([, code, text]) => [code, expect.stringContaining(text)]),
    );
    expect(await scene.consumer.deleteQueue(queue)).toEqual({ messageCount: 1 });
  });

  scenario("a name that no topic could have works, and an empty one means the last queue", async (scene) => {
    const { publisher } = scene;
    const queue = await scene.queue("celery@host:Größe/1");
    const exchange = await scene.exchange("direct", {}, "Shop:OrderPlaced");
    await publisher.bindQueue("", exchange, "");
    await scene.publish(exchange, [queue]);
    expect(await scene.takeAll(queue)).toEqual([queue]);
  });

  scenario("an exclusive queue ends with its connection, and its auto-delete exchange with it", async (scene) => {
    const exchange = await scene.exchange("fanout", { autoDelete: true });
    const connection = await scene.connect(1);
    const channel = await connection.createChannel();
    const { queue } = await channel.assertQueue("", { exclusive: true });
    expect(queue).toMatch(/^amq\.gen-/);
    await channel.bindQueue(queue, exchange, "");
    await connection.close();
    await eventually(() => exists(scene, (on) => on.checkQueue(queue)), false);
    await eventually(() => exists(scene, (on) => on.checkExchange(exchange)), false);
  });

  scenario("an auto-delete queue outlives its declarer, and ends with its last consumer", async (scene) => {
    const queue = scene.name("results");
    const declarer = await scene.connect(2);
    await (await declarer.createChannel()).assertQueue(queue, { autoDelete: true });
    await declarer.close();
    await scene.send(queue, ["result"]);
    const { texts, consumerTag } = await scene.collect(queue, { noAck: true });
    await eventually(() => texts, ["result"]);
    expect(await scene.publisher.checkQueue(queue)).toMatchObject({ consumerCount: 1 });
    await scene.consumer.cancel(consumerTag);
    await eventually(() => exists(scene, (on) => on.checkQueue(queue)), false);
  });

  scenario("a virtual host has its own queues", async (scene) => {
    const queue = await scene.queue();
    const connecting = scene.connect(0, "/tenant");
    // In RabbitMQ, an operator creates it first.
    if (!scene.isVarve) return expect(connecting).rejects.toThrow("ConnectionClose");
    await scene.send(queue, ["default"]);
    const channel = await (await connecting).createChannel();
    expect(await channel.assertQueue(queue)).toEqual({ queue, messageCount: 0, consumerCount: 0 });
  });
}
