// Unary pulls: deadlines, filters, retries, dead letters, ordering keys and exactly-once acks.

import { expect, test } from "vitest";
import type { Fields } from "../driver.ts";
import { idOf, type Scene, textsOf } from "./scene.ts";

export function deliveryScenarios(scene: Scene): void {
  const { stage } = scene;
  const ordered = (texts: string[], fields: Fields = {}) =>
    scene.backlog(texts, { enableMessageOrdering: true, ...fields }, { orderingKey: "k" });

  test("each subscription gets what was published after its creation, with the publisher's ids", async () => {
    const { topic, subscription } = await scene.backlog(["early"]);
    const later = await scene.subscribe(topic);
    const [messageId] = await scene.publish(topic, ["late"], { attributes: { é: "" }, orderingKey: "k" });
    expect(await scene.take(subscription)).toEqual(["early", "late"]);
    expect(await scene.pull(later)).toMatchObject([
      { text: "late", deliveryAttempt: 0, message: { messageId, attributes: { é: "" }, orderingKey: "k" } },
    ]);
  });

  test("a message returns at its deadline, which can be moved, and at once after a nack", async () => {
    const { subscription } = await scene.backlog(["expires", "extended", "nacked"], { ackDeadlineSeconds: 2 });
    const [, extended, nacked] = await scene.pull(subscription);
    await scene.modifyDeadline(subscription, [extended!], 5);
    await scene.modifyDeadline(subscription, [nacked!], 0);
    expect(await scene.take(subscription)).toEqual(["nacked"]);
    await scene.pass(2_500);
    expect(await scene.take(subscription)).toEqual(["expires"]);
    await scene.pass(3_000);
    expect(await scene.take(subscription)).toEqual(["extended"]);
    await scene.ack(subscription, [extended!]);
  });

  test("a filter drops other messages", async () => {
    const filter = 'hasPrefix(attributes.to, "eu") AND NOT attributes:test';
    const { topic, subscription } = await scene.backlog(["bare"], { filter });
    for (const attributes of [{ to: "eu-1" }, { to: "us" }, { to: "eu", test: "" }])
      await scene.publish(topic, [attributes.to], { attributes });
    expect(await scene.take(subscription)).toEqual(["eu-1"]);
  });

  test("a message backs off, then reaches the dead-letter topic's subscriptions and frees its key", async () => {
    const letters = await scene.backlog([]);
    const { subscription } = await ordered(["poison", "next"], {
      retryPolicy: { minimumBackoff: { seconds: 1 }, maximumBackoff: { seconds: 1 } },
      deadLetterPolicy: { deadLetterTopic: letters.topic, maxDeliveryAttempts: 3 },
    });
    let publishTime: Fields = {};
    for (const deliveryAttempt of [1, 2, 3]) {
      const messages = await scene.pull(subscription, 1);
      expect(messages).toMatchObject([{ text: "poison", deliveryAttempt }]);
      ({ publishTime } = messages[0]!.message);
      await scene.modifyDeadline(subscription, messages, 0);
      if (deliveryAttempt < 3) expect(await scene.pull(subscription)).toEqual([]);
      await scene.pass(1_300);
    }
    expect(await scene.take(subscription)).toEqual(["next"]);
    const published = new Date(publishTime.seconds * 1_000 + (publishTime.nanos ?? 0) / 1e6);
    expect((await scene.pull(letters.subscription)).map(({ message }) => message.attributes)).toEqual([
      {
        CloudPubSubDeadLetterSourceDeliveryCount: "3",
        CloudPubSubDeadLetterSourceSubscription: idOf(subscription),
        CloudPubSubDeadLetterSourceSubscriptionProject: "test",
        CloudPubSubDeadLetterSourceTopicPublishTime: published.toISOString().replace("Z", "+00:00"),
      },
    ]);
  });

  test("a redelivery repeats the later messages of its key, even acked ones", async () => {
    const { subscription } = await ordered(["a", "b", "c", "d"]);
    const [a, b, c, d] = await scene.pull(subscription);
    await scene.ack(subscription, [a!]);
    await scene.modifyDeadline(subscription, [b!], 0);
    await scene.ack(subscription, [c!, d!]);
    expect(await scene.take(subscription)).toEqual(["b", "c", "d"]);
    await scene.pass(11_000);
    expect(await scene.take(subscription)).toEqual([]);
  });

  test("an ack ahead of an earlier message succeeds, and counts once that one is acked", async () => {
    const { topic, subscription } = await ordered(["a", "b", "c"], { ackDeadlineSeconds: 2 });
    const [a, b, c] = await scene.pull(subscription);
    await scene.publish(topic, ["d"], { orderingKey: "k" });
    await scene.modifyDeadline(subscription, [a!], 60);
    await scene.ack(subscription, [c!]);
    await scene.ack(subscription, [b!]);
    await scene.pass(5_000);
    expect(await scene.pull(subscription)).toEqual([]);
    await scene.ack(subscription, [a!]);
    expect(await scene.take(subscription)).toEqual(["d"]);
  });

  test("an ordering key keeps its order when the topic gains partitions", async () => {
    const { topic, subscription } = await ordered(["a"], { ackDeadlineSeconds: 300 });
    const first = await scene.pull(subscription);
    await stage.run(stage.varve.admin.createPartitions(idOf(topic), 7));
    const [messageId] = await scene.publish(topic, ["b", "c"], { orderingKey: "k" });
    expect(messageId).not.toMatch(/00000$/);
    await scene.pass(5_000);
    expect(await scene.pull(subscription)).toEqual([]);
    await scene.ack(subscription, first);
    await scene.pass(1_500);
    expect(await scene.take(subscription)).toEqual(["b", "c"]);
  });

  test("a message that was acked ahead of an earlier one returns when that one does", async () => {
    const { subscription } = await ordered(["a", "b"], { ackDeadlineSeconds: 300 });
    const [a, b] = await scene.pull(subscription);
    await scene.ack(subscription, [b!]);
    await scene.modifyDeadline(subscription, [a!], 1);
    await scene.pass(1_500);
    expect(await scene.take(subscription)).toEqual(["a", "b"]);
  });

  test("with exactly-once delivery, an ack that overtakes that of an earlier message waits for it", async () => {
    const { topic, subscription } = await ordered(["a", "b", "c"], { enableExactlyOnceDelivery: true });
    const [a, b, c] = await scene.pull(subscription);
    await scene.publish(topic, ["d"], { orderingKey: "k" });
    await expect(scene.ack(subscription, [c!])).rejects.toThrow(/ABORTED.*earlier message/);
    expect(await scene.pull(subscription)).toEqual([]);
    const early = scene.root(2).ack(subscription, [c!, b!]);
    await scene.pass(200);
    await scene.ack(subscription, [a!]);
    await stage.run(early);
    expect(await scene.take(subscription)).toEqual(["d"]);
  });

  test("with exactly-once delivery, only the ack id of the latest delivery counts", async () => {
    const { subscription } = await scene.backlog(["a"], { enableExactlyOnceDelivery: true, ackDeadlineSeconds: 1 });
    const expired = await scene.pull(subscription);
    await scene.pass(1_500);
    const current = await scene.pull(subscription);
    await expect(scene.ack(subscription, expired)).rejects.toThrow("INVALID_ARGUMENT: 1 of 1 ack ids have expired");
    for (const _repeat of [1, 2]) await scene.ack(subscription, current);
    await scene.pass(1_500);
    expect(textsOf(await scene.pull(subscription))).toEqual([]);
  });
}
