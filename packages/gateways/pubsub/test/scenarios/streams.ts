// StreamingPull: flow control, acks on the stream, slow readers and node faults.

import { expect, test } from "vitest";
import { numbered } from "../../../../../test/support/protocols/stage.ts";
import { subscriptionOf } from "../driver.ts";
import { idOf, type Scene } from "./scene.ts";

export function streamScenarios(scene: Scene): void {
  const { stage } = scene;

  test("acks through another node free credit, and an extended message keeps it", async () => {
    const { subscription } = await scene.backlog(numbered(10));
    const stream = scene.root().stream(subscription, { maxOutstandingMessages: 3, streamAckDeadlineSeconds: 2 });
    await stage.settle();
    expect(stream.texts).toEqual(["0", "1", "2"]);
    await scene.ack(subscription, stream.received.slice(0, 2));
    await stage.settle();
    expect(stream.texts.slice(3)).toEqual(["3", "4"]);
    await scene.modifyDeadline(subscription, stream.received.slice(2, 4), 60);
    await scene.pass(2_700);
    expect(stream.texts.slice(5)).toHaveLength(1);
  });

  test("the byte limit lets only the last message exceed it", async () => {
    const { subscription } = await scene.backlog(numbered(10, 1_000));
    const stream = scene.root().stream(subscription, { maxOutstandingBytes: 2_500 });
    await stage.settle();
    expect(stream.texts).toEqual(numbered(3, 1_000));
    expect(await scene.take(subscription)).toHaveLength(7);
  });

  test("a stream confirms exactly-once acks, responds to pings, and is listed", async () => {
    const { subscription } = await scene.backlog(["a", "b"], { enableExactlyOnceDelivery: true });
    const stream = scene.root().stream(subscription, { protocolVersion: 1, clientId: "billing" });
    await stage.settle();
    const [a, b] = stream.received.map(({ ackId }) => ackId);
    stream.write({ ackIds: [a], modifyDeadlineAckIds: [b], modifyDeadlineSeconds: [0] });
    await stage.settle();
    stream.write({ ackIds: [b] });
    await stage.settle();
    expect(stream.texts).toEqual(["a", "b", "b"]);
    expect(stream.responses.flatMap((response) => response.acknowledgeConfirmation ?? [])).toMatchObject([
      { ackIds: [a] },
      { invalidAckIds: [b] },
    ]);
    stream.responses.length = 0;
    stream.write({});
    await stage.settle();
    expect(stream.responses).toEqual([
      { receivedMessages: [], subscriptionProperties: { exactlyOnceDeliveryEnabled: true } },
    ]);
    const { connections } = await stage.run(stage.varve.admin.listConnections({ protocol: "pubsub" }));
    expect(connections).toContainEqual(expect.objectContaining({ clientId: "billing", subscriptions: 1 }));
  });

  test("a stream ends with NOT_FOUND if its subscription is missing or deleted", async () => {
    const { subscription } = await scene.backlog([]);
    const streams = [scene.root().stream(subscriptionOf("absent")), scene.root(2).stream(subscription)];
    await stage.settle();
    await scene.call("DeleteSubscription", { subscription });
    await stage.settle();
    expect(streams.map(({ status }) => status?.status)).toEqual(["NOT_FOUND", "NOT_FOUND"]);
  });

  test("a shutdown ends streams with UNAVAILABLE, and their messages can be acked elsewhere", async () => {
    const { subscription } = await scene.backlog(["a"], { enableExactlyOnceDelivery: true });
    const stream = scene.root().stream(subscription, { streamAckDeadlineSeconds: 60 });
    await stage.until(() => stream.received.length > 0);
    await stage.stop(1);
    expect(stream.status).toMatchObject({ status: "UNAVAILABLE", message: "the server is shutting down" });
    await scene.ack(subscription, stream.received);
    await stage.run(stage.boot(1));
    await scene.pass(5_000);
  });

  test("a node that is cut off ends its streams with UNAVAILABLE", async () => {
    const { subscription } = await scene.backlog([]);
    const stream = scene.root().stream(subscription);
    await stage.settle();
    stage.world.network.partition(["n1"], ["n2", "n3"]);
    await scene.pass(7_000);
    expect(stream.status).toMatchObject({
      status: "UNAVAILABLE",
      message: expect.stringContaining("reaches no majority"),
    });
    stage.world.network.healAll();
    await scene.pass(20_000);
  });

  test("a stream keeps each key's order through the kill of its partition's leader", async () => {
    const fields = { enableMessageOrdering: true };
    const { topic, subscription } = await scene.backlog(numbered(20), fields, { orderingKey: "k" });
    const leader = (await stage.run(stage.varve.admin.describeTopic(idOf(topic)))).partitions[0]!.leader!;
    const client = scene.root((leader % 3) + 1);
    const open = () => client.stream(subscription, { maxOutstandingMessages: 5, streamAckDeadlineSeconds: 2 });
    let stream = open();
    const seen: number[] = [];
    for (let round = 0; round < 100 && !seen.includes(19); round += 1) {
      await stage.settle();
      if (round === 1) stage.kill(leader);
      const received = stream.received.splice(0);
      seen.push(...received.map(({ text }) => Number(text)));
      if (stream.status !== undefined) stream = open();
      stream.write({ ackIds: received.map(({ ackId }) => ackId) });
    }
    expect(seen.at(-1)).toBe(19);
    expect(seen.filter((number, at) => number > (seen[at - 1] ?? -1) + 1)).toEqual([]);
  });
}
