// Scenarios of routing, confirms, returns and message properties.

import { once } from "node:events";
import type { Message } from "amqplib";
import { expect } from "vitest";
import { eventually, exactly, numbers, type Scenario } from "./scene.ts";

export function testPublishing(scenario: Scenario): void {
  scenario("confirmed messages reach a consumer on another node in order", async (scene) => {
    const queue = await scene.queue();
    const { texts, messages } = await scene.collect(queue);
    await scene.send(queue, numbers(1_500));
    await eventually(() => texts, numbers(1_500));
    expect(messages.at(-1)!.fields).toMatchObject({ deliveryTag: 1_500, redelivered: false, exchange: "" });
    scene.consumer.ackAll();
    await scene.consumer.close();
    expect(await scene.publisher.checkQueue(queue)).toEqual({ queue, messageCount: 0, consumerCount: 0 });
  });

  scenario("properties, header types and bodies of several frames arrive unchanged", async (scene) => {
    const queue = await scene.queue();
    const properties = {
      contentType: "text/plain",
      contentEncoding: "identity",
      deliveryMode: 2,
      priority: 3,
      correlationId: "größe",
      replyTo: "elsewhere",
      expiration: "600000",
      messageId: "m1",
      timestamp: 1_700_000_000,
      type: "order",
      userId: "guest",
      appId: "shop",
      headers: {
        text: "é",
        numbers: [1, -300, 70_000, 2 ** 40, 1.5],
        nested: { flag: true, none: null, bytes: Buffer.from([0, 255]) },
        time: { "!": "timestamp", value: 1_700_000_001 },
        price: { "!": "decimal", value: { places: 2, digits: 1_999 } },
      },
    };
    const bodies = [0, 1, 300_000].map((size) => Buffer.from(Array.from({ length: size }, (_, at) => at % 251)));
    const smallFrames = await (await scene.connect(2, "?frameMax=8192")).createChannel();
    const { messages } = await scene.collect(queue, { noAck: true }, smallFrames);
    for (const body of bodies) scene.publisher.sendToQueue(queue, body, properties);
    await eventually(() => messages.length, 3);
    expect(messages.map(({ content }, at) => content.equals(bodies[at]!))).toEqual([true, true, true]);
    expect(messages[2]!.properties).toEqual(properties);
  });

  scenario("each exchange type routes by its rule, with one copy per queue", async (scene) => {
    const { consumer } = scene;
    const [direct, fanout, topic, headers] = await Promise.all(
      ["direct", "fanout", "topic", "headers"].map((type) => scene.exchange(type)),
    );
    const queue = await scene.exclusiveQueue();
    await consumer.bindQueue(queue, direct!, "red");
    await consumer.bindQueue(queue, fanout!, "ignored");
    for (const pattern of ["a.*.c", "a.#.z", "*.b.c"]) await consumer.bindQueue(queue, topic!, pattern);
    await consumer.bindQueue(queue, headers!, "", { "x-match": "all", size: 1, color: "red" });
    await scene.publish(direct!, ["red", "blue"]);
    await scene.publish(fanout!, ["any"]);
    await scene.publish(topic!, ["a.b.c", "a.c", "a.z", "a.1.2.z", "a.b.c.d"]);
    await scene.publish(headers!, ["both"], { headers: { size: 1, color: "red", more: 2 } });
    await scene.publish(headers!, ["one"], { headers: { size: 1 } });
    await consumer.unbindQueue(queue, direct!, "red");
    await scene.publish(direct!, ["red"]);
    expect(await scene.takeAll(queue)).toEqual(["red", "any", "a.b.c", "a.z", "a.1.2.z", "both"]);
  });

  scenario("exchange bindings may form a cycle, and an alternate exchange takes the rest", async (scene) => {
    const spare = await scene.exchange("fanout");
    const outer = await scene.exchange("direct", { alternateExchange: spare });
    const inner = await scene.exchange("topic", { internal: true });
    const [queue, rest] = [await scene.exclusiveQueue(), await scene.exclusiveQueue()];
    await scene.consumer.bindExchange(inner, outer, "in");
    await scene.consumer.bindExchange(outer, inner, "#");
    await scene.consumer.bindQueue(queue, inner, "#");
    await scene.consumer.bindQueue(rest, spare, "");
    await scene.publish(outer, ["in", "out"]);
    expect([await scene.takeAll(queue), await scene.takeAll(rest)]).toEqual([["in"], ["out"]]);
    expect(await scene.channelError((channel) => channel.publish(inner, "", Buffer.of()))).toMatchObject({ code: 403 });
  });

  scenario("CC and BCC add routing keys, and no consumer sees BCC", async (scene) => {
    const queues = [await scene.exclusiveQueue(), await scene.exclusiveQueue(), await scene.queue()];
    await scene.send(queues[0]!, ["copied"], { CC: [queues[1]!, queues[0]!], BCC: queues[2] });
    for (const queue of queues) {
      const { fields, properties } = (await scene.consumer.get(queue)) as Message;
      expect(fields).toMatchObject({ routingKey: queues[0], messageCount: 0 });
      expect(properties.headers).toEqual({ CC: [queues[1], queues[0]] });
    }
  });

  scenario("an unroutable mandatory message is returned before its confirm", async (scene) => {
    const { publisher } = scene;
    const events: unknown[] = [];
    publisher.on("return", ({ fields, properties, content }) => events.push([fields, properties.type, `${content}`]));
    const publish = (text: string, mandatory: boolean) =>
      publisher.publish("amq.direct", "nowhere", Buffer.from(text), { mandatory, type: "t" }, () => events.push(text));
    publish("returned", true);
    publish("dropped", false);
    await publisher.waitForConfirms();
    const fields = { replyCode: 312, replyText: "NO_ROUTE", exchange: "amq.direct", routingKey: "nowhere" };
    expect(events).toEqual([[fields, "t", "returned"], "returned", "dropped"]);
  });

  scenario("a bad message closes only its channel, and names the method", async (scene) => {
    const send = (exchange: string, options = {}) =>
      scene.channelError((channel) => channel.publish(exchange, "k", Buffer.of(), options));
    expect(await send("missing")).toEqual({
      code: 404,
      message: expect.stringContaining("NOT_FOUND - no exchange 'missing' in vhost '/'"),
      classId: 60,
      methodId: 40,
    });
    for (const [options, text] of [
      [{ userId: "other" }, "user_id property set to 'other' but authenticated user was 'guest'"],
      [{ expiration: "soon" }, "invalid expiration 'soon'"],
      [{ replyTo: "amq.rabbitmq.reply-to" }, "fast reply consumer does not exist"],
    ] as const)
      expect(await send("", options)).toMatchObject({ code: 406, message: expect.stringContaining(text) });
    const huge = await scene.channelError((channel) => channel.publish("", "k", Buffer.alloc(17_000_000)));
    expect(huge).toMatchObject({ code: 406, message: expect.stringContaining("message size 17000000 is larger") });
  });

  scenario("messages without confirms survive an immediate close", async (scene) => {
    const queue = await scene.queue();
    const connection = await scene.connect(2);
    const channel = await connection.createChannel();
    for (const text of numbers(200)) channel.sendToQueue(queue, Buffer.from(text));
    await channel.close();
    await connection.close();
    const { texts } = await scene.collect(queue, { noAck: true });
    await exactly(() => texts, numbers(200));
  });

  scenario("a full queue drops its oldest messages, or nacks new ones", async (scene) => {
    const dropping = await scene.queue("dropping", { "x-max-length": 2 });
    const rejecting = await scene.queue("rejecting", { "x-max-length": 2, "x-overflow": "reject-publish" });
    for (const text of numbers(2)) await scene.send(rejecting, [text]);
    await expect(scene.send(rejecting, ["2"])).rejects.toThrow("nacked");
    for (const text of numbers(4)) await scene.send(dropping, [text]);
    await eventually(async () => (await scene.consumer.checkQueue(dropping)).messageCount, 2);
    expect([await scene.takeAll(dropping), await scene.takeAll(rejecting)]).toEqual([["2", "3"], numbers(2)]);
  });

  scenario("a delayed exchange holds a message back for its x-delay", async (scene) => {
    // RabbitMQ needs a plugin for it, and rejects the type without one.
    const type = "x-delayed-message";
    const options = { arguments: { "x-delayed-type": "fanout" } };
    if (!scene.isVarve) {
      const error = await scene.channelError((channel) => channel.assertExchange(scene.name("x"), type, options));
      return expect(error.code).toBe(406);
    }
    const [exchange, queue] = [await scene.exchange(type, options), await scene.queue()];
    await scene.consumer.bindQueue(queue, exchange, "");
    const { texts } = await scene.collect(queue, { noAck: true });
    const startMs = Date.now();
    await Promise.all([
      scene.publish(exchange, ["late"], { headers: { "x-delay": 1_000 } }),
      scene.publish(exchange, ["now"]),
    ]);
    await eventually(() => texts, ["now", "late"]);
    expect(Date.now() - startMs).toBeGreaterThanOrEqual(1_000);
  });

  scenario("heartbeats keep a silent connection open, and its secret can be updated", async (scene) => {
    const connection = await scene.connect(0, "?heartbeat=1");
    await expect(once(connection, "close", { signal: AbortSignal.timeout(3_500) })).rejects.toThrow("aborted");
    await connection.updateSecret(Buffer.from("guest"), "renewed");
    await (await connection.createChannel()).checkExchange("amq.topic");
  });
}
