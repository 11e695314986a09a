// Batches for Shared consumers: who gets them, and what an ack of one finishes.

import { Buffer } from "node:buffer";
import { sleep } from "@varve/runtime";
import { afterEach, expect, test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { encode, type PulsarConnection, sized, types } from "../connection.ts";
import { acknowledge, entryOf, errors, expectFrame, PulsarClient, subscriptionTypes } from "../driver.ts";

const stage = await Stage.start(1, { "pulsar.shared.batches": true }, ["pulsar"]);
const { ports } = stage.world.node(stage.name("client"));
const clients: PulsarClient[] = [];
afterEach(() => {
  for (const client of clients.splice(0)) client.destroy();
});

function clientOf(version = "Pulsar-Java-v4.1.0"): PulsarClient {
  const client = new PulsarClient(ports, "n1:6650");
  client.version = version;
  clients.push(client);
  return client;
}

/** A consumer without permits is connected from before the first message. */
async function topicWith(batchSizes: number[], type = subscriptionTypes.shared): Promise<string> {
  const topic = stage.name("topic");
  const { connection } = await clientOf().producer(topic);
  await clientOf().consumer(topic, 0, { 3: type });
  for (const [sequenceId, size] of batchSizes.entries()) {
    const payload = Buffer.concat(new Array(size).fill(Buffer.concat([sized(encode({ 3: 1 })), Buffer.from("x")])));
    const metadata = { 1: "p", 2: sequenceId, 3: Math.floor(ports.clock.wallMs()), 11: size };
    connection.send(types.send, { 1: 1, 2: sequenceId }, metadata, payload);
    await expectFrame(connection, types.receipt);
  }
  return topic;
}

/** The entries that have arrived: an offset for a message, and an offset and a size for a batch. */
async function entriesOf(consumer: PulsarConnection): Promise<(number | number[])[]> {
  await sleep(ports.clock, 500);
  return consumer.frames.splice(0).map((frame) => {
    const size = frame.metadata!.int(11);
    return size === undefined ? entryOf(frame) : [entryOf(frame), size];
  });
}

/** @param ackSet has a bit for each message that stays unacknowledged. @returns the error, if any. */
async function acknowledgePart(consumer: PulsarConnection, ledger: number, entry: number, ackSet: bigint[]) {
  consumer.send(types.ack, { 1: 1, 2: 0, 3: { 1: ledger, 2: entry, 5: ackSet }, 8: 1 });
  return (await expectFrame(consumer, types.ackResponse)).int(4);
}

async function remaining(topic: string, consumer: PulsarConnection): Promise<(number | number[])[]> {
  consumer.destroy();
  return entriesOf(await clientOf().consumer(topic, 100));
}

const simulated = (body: () => Promise<void>) => () => stage.run(body());

test.each([
  ["a client that acknowledges batch indexes", "Pulsar-Java-v4.1.0", 100, "shared", [[0, 3], 3, [4, 2]]],
  ["an older client", "Pulsar-Java-v4.0.9", 100, "shared", [0, 1, 2, 3, 4, 5]],
  ["a consumer with few permits", "Pulsar-Java-v4.1.0", 4, "shared", [0, 1, 2, 3]],
  ["a Key_Shared consumer", "Pulsar-Java-v4.1.0", 100, "keyShared", [0, 1, 2, 3, 4, 5]],
] as const)("the entries for %s", async (_, version, permits, type, entries) => {
  const topic = await stage.run(topicWith([3, 1, 2], subscriptionTypes[type]));
  const consumer = await stage.run(clientOf(version).consumer(topic, permits, { 3: subscriptionTypes[type] }));
  expect(await stage.run(entriesOf(consumer))).toEqual(entries);
});

test(
  "a batch is split where the permits end",
  simulated(async () => {
    const consumer = await clientOf().consumer(await topicWith([15]), 10);
    expect(await entriesOf(consumer)).toEqual([[0, 10]]);
    consumer.send(types.flow, { 1: 1, 2: 10 });
    expect(await entriesOf(consumer)).toEqual([[10, 5]]);
  }),
);

test(
  "an ack finishes a whole batch, or the messages that its ack set leaves out",
  simulated(async () => {
    const topic = await topicWith([3, 70]);
    const consumer = await clientOf().consumer(topic, 100);
    expect(await entriesOf(consumer)).toEqual([
      [0, 3],
      [3, 70],
    ]);
    await acknowledge(consumer, 0);
    await acknowledgePart(consumer, consumer.ledger, 3, [(1n << 63n) | 6n, 2n]);
    await acknowledgePart(consumer, consumer.ledger, 3, [(1n << 63n) | 2n, 2n]);
    expect(await remaining(topic, consumer)).toEqual([4, 66, 68]);
  }),
);

test(
  "a negative ack returns a batch's open messages singly, and each then needs its own ack",
  simulated(async () => {
    const topic = await topicWith([4]);
    const consumer = await clientOf().consumer(topic, 100);
    await entriesOf(consumer);
    await acknowledgePart(consumer, consumer.ledger, 0, [0b1011n]);
    consumer.send(types.redeliver, { 1: 1, 2: { 1: consumer.ledger, 2: 0 } });
    expect(await entriesOf(consumer)).toEqual([0, 1, 3]);
    await acknowledge(consumer, 0);
    expect(await remaining(topic, consumer)).toEqual([1, 3]);
  }),
);

test(
  "the late ack of a single message never finishes the rest of its batch",
  simulated(async () => {
    const topic = await topicWith([3]);
    const first = await clientOf().consumer(topic, 1);
    expect(await entriesOf(first)).toEqual([0]);
    first.destroy();
    await sleep(ports.clock, 500);
    const second = await clientOf().consumer(topic, 100);
    await entriesOf(second);
    await acknowledge(second, 0);
    expect(await remaining(topic, second)).toEqual([1, 2]);
  }),
);

test(
  "messages that a seek repeats come singly, since acks of their first delivery may still arrive",
  simulated(async () => {
    const topic = await topicWith([3]);
    const first = await clientOf().consumer(topic, 1);
    expect(await entriesOf(first)).toEqual([0]);
    first.send(types.seek, { 1: 1, 2: 9, 3: { 1: first.ledger, 2: 0 } });
    await sleep(ports.clock, 500);
    const second = await clientOf().consumer(topic, 100);
    expect(await entriesOf(second)).toEqual([0, 1, 2]);
  }),
);

test(
  "an ack set from an earlier connection finishes what it proves, and an oversized one is rejected",
  simulated(async () => {
    const topic = await topicWith([4]);
    const first = await clientOf().consumer(topic, 100);
    await entriesOf(first);
    first.destroy();
    const second = await clientOf().consumer(topic, 0);
    expect(await acknowledgePart(second, first.ledger, 0, [0b0100n])).toBeUndefined();
    expect(await acknowledgePart(second, first.ledger, 0, [...new Array(4_000).fill(0n), 1n])).toBe(errors.notAllowed);
    expect(await remaining(topic, second)).toEqual([2, 3]);
  }),
);

test(
  "messages that were taken for a consumer's next permits go back to the queue if none come",
  simulated(async () => {
    const topic = await topicWith([30]);
    const consumer = await clientOf().consumer(topic, 10);
    const locked = async () => (await stage.varve.admin.queues.describe(`pulsar.${topic}.s`)).counts.locked;
    await entriesOf(consumer);
    expect(await locked()).toBe(20);
    await sleep(ports.clock, 5_000);
    expect(await locked()).toBe(10);
    consumer.send(types.flow, { 1: 1, 2: 20 });
    expect(await entriesOf(consumer)).toEqual([[10, 20]]);
  }),
);
