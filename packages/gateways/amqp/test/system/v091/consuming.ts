// Scenarios of prefetch, acks, redelivery, dead letters and replies.

import type { GetMessage } from "amqplib";
import { expect } from "vitest";
import { eventually, exactly, numbers, type Scenario } from "./scene.ts";

export function testConsuming(scenario: Scenario): void {
  scenario("prefetch limits each consumer, and the global one limits the channel", async (scene) => {
    const { consumer } = scene;
    const queues = [await scene.queue("a"), await scene.queue("b")];
    for (const queue of queues) await scene.send(queue, numbers(10));
    await consumer.prefetch(2);
    const [one, other] = [await scene.collect(queues[0]!), await scene.collect(queues[1]!)];
    const counts = () => [one.texts.length, other.texts.length];
    await exactly(counts, [2, 2]);
    consumer.ack(one.messages[0]!);
    await exactly(counts, [3, 2]);
    // A new prefetch applies only to later consumers.
    await consumer.prefetch(3);
    await exactly(counts, [3, 2]);

    const shared = await scene.channel(2);
    await shared.prefetch(3, true);
    const both = [await scene.collect(queues[0]!, {}, shared), await scene.collect(queues[1]!, {}, shared)];
    await exactly(() => both.flatMap(({ texts }) => texts).length, 3);
    await shared.prefetch(5, true);
    await exactly(() => both.flatMap(({ texts }) => texts).length, 5);
  });

  scenario("nack, recover and a closed channel put messages back ahead of later ones", async (scene) => {
    const { consumer } = scene;
    const queue = await scene.queue();
    await scene.send(queue, numbers(4));
    const get = async (channel = consumer) => (await channel.get(queue)) as GetMessage;
    const summary = ({ content, fields }: GetMessage) => [`${content}`, fields.redelivered, fields.messageCount];
    const first = [await get(), await get()];
    expect(first.map(summary)).toEqual([
      ["0", false, 3],
      ["1", false, 2],
    ]);
    consumer.nack(first[1]!, true, true);
    const again = await get();
    expect(summary(again)).toEqual(["0", true, 3]);
    consumer.reject(again, false);
    expect(summary(await get())).toEqual(["1", true, 2]);
    await consumer.recover();
    expect(summary(await get())).toEqual(["1", true, 2]);
    await consumer.close();
    expect(summary(await get(scene.publisher))).toEqual(["1", true, 2]);
    expect(await scene.publisher.purgeQueue(queue)).toEqual({ messageCount: 2 });
    expect(await scene.publisher.get(queue)).toBe(false);
  });

  scenario("a cancelled consumer keeps its messages until it acks them, but only once", async (scene) => {
    const { consumer } = scene;
    const queue = await scene.queue();
    await scene.send(queue, ["kept"]);
    const { messages, consumerTag } = await scene.collect(queue);
    await eventually(() => messages.length, 1);
    await consumer.cancel(consumerTag);
    await scene.send(queue, ["later"]);
    consumer.ack(messages[0]!);
    expect(await scene.takeAll(queue)).toEqual(["later"]);
    expect(await scene.channelError((channel) => channel.ack(messages[0]!))).toEqual({
      code: 406,
      message: expect.stringContaining("PRECONDITION_FAILED - unknown delivery tag 1"),
      classId: 60,
      methodId: 80,
    });
  });

  scenario("deleting a queue cancels its consumers on other nodes", async (scene) => {
    const queue = await scene.queue();
    const collected = await scene.collect(queue);
    await scene.publisher.deleteQueue(queue);
    await eventually(() => collected.isCancelled, true);
    expect(await scene.consumer.deleteQueue(queue)).toEqual({ messageCount: 0 });
  });

  scenario("an exclusive consumer keeps others out, and a single active one hands over", async (scene) => {
    const [own, single] = [await scene.queue("own"), await scene.queue("one", { "x-single-active-consumer": true })];
    await scene.collect(own, { exclusive: true });
    expect(await scene.channelError((channel) => channel.consume(own, () => {}))).toMatchObject({
      code: 403,
      message: expect.stringContaining("in exclusive use"),
    });
    const active = await scene.collect(single, { noAck: true });
    const standby = await scene.collect(single, { noAck: true }, await scene.channel(2));
    await scene.send(single, numbers(10));
    await eventually(() => [active.texts, standby.texts], [numbers(10), []]);
    await scene.consumer.cancel(active.consumerTag);
    await scene.send(single, ["next"]);
    await eventually(() => standby.texts, ["next"]);
  });

  scenario("a priority queue delivers the highest priority first", async (scene) => {
    const queue = await scene.queue("q", { "x-max-priority": 5 });
    for (const priority of [1, 5, 0, 3]) await scene.send(queue, [`${priority}`], { priority });
    expect(await scene.takeAll(queue)).toEqual(["5", "3", "1", "0"]);
  });

  scenario("a retry loop through a TTL queue counts its deaths", async (scene) => {
    const deadLettersTo = (suffix: string) => ({
      "x-dead-letter-exchange": "",
      "x-dead-letter-routing-key": scene.name(suffix),
    });
    const work = await scene.queue("work", deadLettersTo("wait"));
    const wait = await scene.queue("wait", { ...deadLettersTo("work"), "x-message-ttl": 50 });
    const { messages } = await scene.collect(work);
    await scene.send(work, ["job"], { expiration: "600000", headers: { attempt: 1 } });
    for (const count of [1, 2]) {
      await eventually(() => messages.length, count);
      scene.consumer.reject(messages.at(-1)!, false);
    }
    await eventually(() => messages.length, 3);
    const death = { count: 2, exchange: "", time: { "!": "timestamp", value: expect.closeTo(Date.now() / 1_000, -3) } };
    expect(messages[2]!.properties.expiration).toBeUndefined();
    expect(messages[2]!.properties.headers).toEqual({
      attempt: 1,
      "x-death": [
        { ...death, queue: wait, reason: "expired", "routing-keys": [wait] },
        { ...death, queue: work, reason: "rejected", "routing-keys": [work], "original-expiration": "600000" },
      ],
      "x-first-death-exchange": "",
      "x-first-death-queue": work,
      "x-first-death-reason": "rejected",
      "x-last-death-exchange": "",
      "x-last-death-queue": wait,
      "x-last-death-reason": "expired",
    });
  });

  scenario("a message's own expiration and a delivery limit make dead letters", async (scene) => {
    const exchange = await scene.exchange("fanout");
    const dead = await scene.exclusiveQueue();
    await scene.consumer.bindQueue(dead, exchange, "");
    const args = { "x-queue-type": "quorum", "x-dead-letter-exchange": exchange, "x-delivery-limit": 1 };
    const queue = await scene.queue("q", args);
    const letters = await scene.collect(dead, { noAck: true });
    await scene.send(queue, ["stale"], { expiration: 20 });
    await eventually(() => letters.texts, ["stale"]);
    await scene.send(queue, ["poison"]);
    const { messages } = await scene.collect(queue);
    for (const count of [1, 2]) {
      await eventually(() => messages.length, count);
      scene.consumer.reject(messages.at(-1)!, true);
    }
    await eventually(() => letters.texts, ["stale", "poison"]);
    expect(messages[1]!.properties.headers).toEqual({ "x-delivery-count": 1 });
    const reasons = letters.messages.map(({ properties }) => properties.headers!["x-first-death-reason"]);
    expect(reasons).toEqual(["expired", "delivery_limit"]);
  });

  scenario("last deliveries fill a prefetch, and a closed channel dead-letters none of them", async (scene) => {
    const queue = await scene.queue("q", { "x-queue-type": "quorum", "x-delivery-limit": 1 });
    await scene.send(queue, ["a", "b", "c"]);
    for (let round = 0; round < 2; round += 1) {
      const channel = await scene.channel(1);
      const { texts } = await scene.collect(queue, {}, channel);
      await eventually(() => texts, ["a", "b", "c"]);
      await channel.close();
    }
    expect(await scene.takeAll(queue)).toEqual(scene.isVarve ? ["a", "b", "c"] : []);
  });

  scenario("x-consumer-timeout closes a channel that keeps a message, and frees the message", async (scene) => {
    // RabbitMQ checks only once a minute.
    if (!scene.isVarve) return;
    const queue = await scene.queue("q", { "x-consumer-timeout": 200 });
    await scene.queue("q");
    await scene.send(queue, ["m"]);
    const cancelled = async (channel: typeof scene.publisher) => {
      const { texts, consumerTag } = await scene.collect(queue, {}, channel);
      await eventually(() => texts, ["m"]);
      await channel.cancel(consumerTag);
    };
    const timedOut = { code: 406, message: expect.stringContaining("delivery acknowledgement timed out") };
    expect(await scene.channelError(cancelled)).toMatchObject(timedOut);
    expect(await scene.channelError((channel) => channel.get(queue))).toMatchObject(timedOut);
    expect(await scene.takeAll(queue)).toEqual(["m"]);
  });

  scenario("the consumer with the highest x-priority gets every message", async (scene) => {
    const queue = await scene.queue();
    const low = await scene.collect(queue);
    const high = await scene.collect(queue, { priority: 10 });
    await scene.send(queue, ["a", "b", "c", "d"]);
    await eventually(() => high.texts, ["a", "b", "c", "d"]);
    expect(low.texts).toEqual([]);
  });

  scenario("direct reply-to reaches the caller on another node", async (scene) => {
    const queue = await scene.queue();
    const replyTo = "amq.rabbitmq.reply-to";
    await scene.publisher.checkQueue(replyTo);
    const replies = await scene.collect(replyTo, { noAck: true }, scene.publisher);
    const { messages } = await scene.collect(queue, { noAck: true });
    await scene.send(queue, ["request"], { replyTo, correlationId: "c1" });
    await eventually(() => messages.length, 1);
    const { replyTo: address, correlationId } = messages[0]!.properties;
    expect(address).toMatch(/^amq\.rabbitmq\.reply-to\../);
    expect(await scene.consumer.checkQueue(address)).toMatchObject({ consumerCount: 1 });
    scene.consumer.sendToQueue(address, Buffer.from("reply"), { correlationId });
    await eventually(() => replies.texts, ["reply"]);
    expect(replies.messages[0]!.properties.correlationId).toBe("c1");
    expect(await scene.channelError((channel) => channel.consume(replyTo, () => {}))).toMatchObject({ code: 406 });
  });
}
