// Pulsar on simulated nodes: what needs faults, virtual time or frames that no real client sends.

import { Buffer } from "node:buffer";
import { deflateSync } from "node:zlib";
import { afterEach, expect, test } from "vitest";
import { numbered, Stage } from "../../../../../test/support/protocols/stage.ts";
import { encode, type Fields, frameOf, type PulsarConnection, sized, types } from "../connection.ts";
import { acknowledge, entryOf, errors, expectFrame, PulsarClient, subscriptionTypes } from "../driver.ts";

const externalListener = (node: string) => ({
  "pulsar.external.listener": `${node}:16650`,
  "advertised.pulsar.external.listener": `${node}.example.com:6652`,
});
const stage = await Stage.start(3, externalListener, ["pulsar"]);
const { varve, world } = stage;
const clients: PulsarClient[] = [];
afterEach(() => {
  for (const client of clients.splice(0)) client.destroy();
});

const exclusive = { 3: subscriptionTypes.exclusive };
const keyShared = { 3: subscriptionTypes.keyShared };
const reader = { ...exclusive, 8: 0 };
const deduplicated = { "pulsar.deduplication.enable": true };
const nowMs = () => Math.floor(world.node("sdk").ports.clock.wallMs());
const codeOf = (call: Promise<unknown>) => stage.run(call.then(() => "ok").catch((error) => error.code));

function clientOf(node = 1): PulsarClient {
  clients.push(new PulsarClient(world.node(stage.name("client")).ports, `n${node}:6650`));
  return clients.at(-1)!;
}

async function newTopic(values: readonly string[] = [], config = {}) {
  const topic = stage.name("topic");
  await stage.run(varve.admin.createTopics([{ name: topic, partitions: 1, replicationFactor: 3, config }]));
  if (values.length > 0)
    await stage.run(
      varve.send(
        topic,
        values.map((value) => ({ key: value[0]!, value })),
      ),
    );
  const leader = (await stage.run(varve.admin.describeTopic(topic))).partitions[0]!.leader!;
  return { topic, leader, other: (leader % 3) + 1 };
}

function send(connection: PulsarConnection, sequenceId: number, payload: string | Uint8Array, metadata: Fields = {}) {
  connection.send(types.send, { 1: 1, 2: sequenceId }, { 1: "p", 2: sequenceId, 3: nowMs(), ...metadata }, payload);
}

/** Removes the messages that arrive soon. */
async function arrivals(connection: PulsarConnection) {
  await stage.settle();
  const frames = connection.frames.splice(0).filter(({ type }) => type === types.message);
  return frames.map((frame) => ({ value: String(frame.payload), entry: entryOf(frame), count: frame.command.int(3) }));
}

const valuesOf = async (connection: PulsarConnection) => (await arrivals(connection)).map(({ value }) => value);

test.each([2, 30])("sends that are repeated after the leader died %i ms into them are stored once", async (delayMs) => {
  const { topic, leader, other } = await newTopic([], deduplicated);
  const values = numbered(20);
  const first = await stage.run(clientOf().producer(topic, { 4: "p" }));
  send(first.connection, 0, "0");
  await stage.run(expectFrame(first.connection, types.receipt));
  for (const [at, value] of values.entries()) send(first.connection, at, value);
  await world.runFor(delayMs);
  stage.kill(leader);
  await world.runFor(5_000);
  const { connection, response } = await stage.run(clientOf(other).producer(topic, { 4: "p", 8: 1 }));
  expect(response.int(3)).toBeGreaterThanOrEqual(0);
  for (const [at, value] of values.entries()) send(connection, at, value);
  for (const at of values.keys()) expect((await stage.run(expectFrame(connection, types.receipt))).int(2)).toBe(at);
  expect(await stage.stored(topic, "")).toEqual(values);
  await stage.run(stage.boot(leader));
  await world.runFor(5_000);
});

test("a reconnected producer continues a chunked message after its last stored chunk", async () => {
  const { topic } = await newTopic([], deduplicated);
  for (const [epoch, chunks] of [
    ["a", "b"],
    ["a", "b", "c"],
  ].entries()) {
    const { connection } = await stage.run(clientOf().producer(topic, { 4: "p", 8: epoch, 9: 0 }));
    for (const [at, chunk] of chunks.entries()) send(connection, 0, chunk, { 26: "p-0", 27: 3, 28: 3, 29: at });
    await stage.settle();
  }
  expect(await stage.stored(topic, "")).toEqual(["a", "b", "c"]);
});

test.each([
  { isNamed: 1, before: [0, 2, 1, 5], after: [3, 4] },
  { isNamed: 0, before: [0, 3], after: [2, 1] },
  { isNamed: 1, before: [0, 3], after: [2, 1], version: "Pulsar Go v0.21.0" },
])("overtaken sends are stored, also after a reconnection: %j", async ({ isNamed, before, after, version }) => {
  const { topic } = await newTopic([], deduplicated);
  for (const [epoch, ids] of [before, after].entries()) {
    const client = Object.assign(clientOf(), version && { version });
    const { connection } = await stage.run(client.producer(topic, { 4: "p", 8: epoch, 9: isNamed }));
    for (const id of ids) send(connection, id, String(id));
    await stage.settle();
    connection.destroy();
    await stage.settle();
  }
  expect(await stage.stored(topic, "")).toEqual([...before, ...after].map(String));
});

test("a named producer's ids may skip, and a repeated one is stored once", async () => {
  const { topic } = await newTopic([], deduplicated);
  const { connection } = await stage.run(clientOf().producer(topic, { 4: "p" }));
  for (const id of [10, 20, 10, 20, 30]) send(connection, id, String(id));
  await stage.settle();
  expect(await stage.stored(topic, "")).toEqual(["10", "20", "30"]);
});

test("an id from a deleted topic neither acknowledges nor skips messages of its successor", async () => {
  const { topic } = await newTopic(["a", "b"]);
  const old = await stage.run(clientOf().consumer(topic, 2, exclusive));
  await stage.settle();
  await stage.run(varve.admin.deleteTopics([topic]));
  await stage.settle();
  const { connection: producer } = await stage.run(clientOf().producer(topic));
  for (const [at, value] of ["c", "d"].entries()) send(producer, at, value);
  const consumer = await stage.run(clientOf().consumer(topic, 0, exclusive));
  await stage.settle();
  consumer.ledger = old.ledger;
  await stage.run(acknowledge(consumer, 1, true));
  consumer.send(types.flow, { 1: 1, 2: 2 });
  expect(await valuesOf(consumer)).toEqual(["c", "d"]);
  const resumed = await stage.run(clientOf().consumer(topic, 2, { ...reader, 9: { 1: old.ledger, 2: 1 } }));
  expect(await valuesOf(resumed)).toEqual(["c", "d"]);
});

test.each([
  { version: "Pulsar-Java-v4.0.0", send: errors.notAllowed, name: 17 },
  { version: "Pulsar-CPP-v4.0.0", send: errors.checksum, name: errors.notAllowed },
])("$version gets codes that it does not retry, and no receipt after a rejected chunk", async (expected) => {
  const { topic } = await newTopic([], { "max.message.bytes": 2_000 });
  const client = Object.assign(clientOf(), { version: expected.version });
  const { connection } = await stage.run(client.producer(topic));
  for (const [at, chunk] of ["x".repeat(3_000), "tail"].entries()) {
    send(connection, 0, chunk, { 26: "p-0", 27: 2, 28: 3_004, 29: at });
    expect(await codeOf(expectFrame(connection, types.receipt))).toBe(expected.send);
  }
  send(connection, 1, "next");
  expect(await codeOf(expectFrame(connection, types.receipt))).toBe("ok");
  expect(await stage.stored(topic, "")).toEqual(["next"]);
  expect(await codeOf(client.producer("a/b"))).toBe(expected.name);
});

test("a leader that is cut off serves its Exclusive consumer and its producer no further", async () => {
  const { topic, leader, other } = await newTopic(["a", "b", "c"]);
  const stale = await stage.run(clientOf().consumer(topic, 1, exclusive));
  const { connection: producer } = await stage.run(clientOf().producer(topic, { 4: "p" }));
  expect(await valuesOf(stale)).toEqual(["a"]);
  expect(await codeOf(clientOf(other).consumer(topic, 1, exclusive))).toBe(errors.consumerBusy);
  world.network.partition(
    [`n${leader}`],
    [1, 2, 3].filter((node) => node !== leader).map((node) => `n${node}`),
  );
  await world.runFor(15_000);
  const successor = await stage.run(clientOf(other).consumer(topic, 2, exclusive));
  stale.send(types.flow, { 1: 1, 2: 10 });
  send(producer, 0, "stale");
  expect(await arrivals(successor)).toMatchObject([
    { value: "a", count: 0 },
    { value: "b", count: 0 },
  ]);
  await world.runFor(2_000);
  world.network.healAll();
  await world.runFor(10_000);
  expect(stale).toMatchObject({ isClosed: true, frames: [] });
  expect(producer).toMatchObject({ isClosed: true, frames: [] });
  expect(await stage.stored(topic, "")).toEqual(["a", "b", "c"]);
});

test("a node that does not lead the partition has the client look it up again", async () => {
  const { topic, other } = await newTopic();
  const connection = await stage.run(clientOf(other).connect());
  connection.send(types.subscribe, { 1: topic, 2: "s", 3: 0, 4: 1, 5: 1 });
  expect(await codeOf(expectFrame(connection, types.success))).toBe(errors.notReady);
});

test("a lookup returns the leader's address for the listener that it arrived on", async () => {
  const { topic, leader, other } = await newTopic();
  const urls = [];
  for (const port of [6650, 16650]) {
    const connection = await stage.run(clientOf().connect(`n${other}:${port}`));
    connection.send(types.lookup, { 1: topic, 2: 1 });
    urls.push((await stage.run(expectFrame(connection, types.lookupResponse))).text(1));
  }
  expect(urls).toEqual([`pulsar://n${leader}:6650`, `pulsar://n${leader}.example.com:6652`]);
});

test("acks for messages of an earlier connection are durable", async () => {
  const { topic } = await newTopic(["a", "b", "c", "d", "e"]);
  const first = await stage.run(clientOf().consumer(topic, 5, exclusive));
  await stage.settle();
  first.destroy();
  await stage.settle();
  const second = await stage.run(clientOf().consumer(topic, 0, exclusive));
  second.ledger = first.ledger;
  await stage.run(acknowledge(second, 1, true));
  await stage.run(acknowledge(second, 3));
  second.send(types.flow, { 1: 1, 2: 5 });
  expect(await valuesOf(second)).toEqual(["c", "e"]);
});

test("a key moves to a new consumer only once its messages are acknowledged, and stays in order", async () => {
  const keys = [..."abcdefghijklmnopqrst"];
  const { topic } = await newTopic(keys.map((key) => `${key}1`));
  const first = await stage.run(clientOf().consumer(topic, 100, keyShared));
  const held = await arrivals(first);
  const second = await stage.run(clientOf().consumer(topic, 100, keyShared));
  await stage.run(
    varve.send(
      topic,
      keys.map((key) => ({ key, value: `${key}2` })),
    ),
  );
  const kept = await valuesOf(first);
  expect(await valuesOf(second)).toEqual([]);
  const moved = held.find(({ value }) => !kept.includes(`${value[0]}2`))!;
  await stage.run(acknowledge(first, moved.entry));
  expect(await valuesOf(second)).toEqual([`${moved.value[0]}2`]);
  first.destroy();
  const others = keys.filter((key) => key !== moved.value[0]);
  expect(await valuesOf(second)).toEqual(["1", "2"].flatMap((number) => others.map((key) => key + number)));
});

test("one topic's schema versions cannot fill the catalog", async () => {
  const { topic } = await newTopic();
  const codes = [];
  for (const text of numbered(7, 250_000))
    codes.push(await codeOf(clientOf().producer(topic, { 7: { 1: "s", 3: text, 4: 1 } })));
  expect(codes).toEqual([...Array(6).fill("ok"), errors.notAllowed]);
});

test("later messages overtake a delayed one", async () => {
  const { topic } = await newTopic();
  const consumer = await stage.run(clientOf().consumer(topic, 10));
  const { connection } = await stage.run(clientOf().producer(topic));
  send(connection, 0, "delayed", { 19: nowMs() + 1_500 });
  send(connection, 1, "now");
  expect(await valuesOf(consumer)).toEqual(["now"]);
  await world.runFor(1_000);
  expect(await valuesOf(consumer)).toEqual(["delayed"]);
});

test("a subscription is a queue, which survives its deletion and that of its topic", async () => {
  const { topic } = await newTopic(["a"]);
  const consume = async () => {
    const consumer = await stage.run(clientOf().consumer(topic, 10));
    const values = await valuesOf(consumer);
    expect((await stage.run(varve.admin.queues.describe(`pulsar.${topic}.s`))).counts.locked).toBe(1);
    consumer.destroy();
    await stage.settle();
    return values;
  };
  await consume();
  await stage.run(varve.admin.queues.delete(`pulsar.${topic}.s`));
  expect(await consume()).toEqual(["a"]);
  expect(await stage.run(varve.admin.queues.config(`pulsar.${topic}.s`))).toHaveProperty(
    ["share.delivery.count.limit"],
    "-1",
  );
  await stage.run(varve.admin.deleteTopics([topic]));
  await stage.settle();
  send((await stage.run(clientOf().producer(topic))).connection, 0, "b");
  expect(await consume()).toEqual(["b"]);
});

test("a reader gets no aborted record, and the last message id skips them too", async () => {
  const { topic } = await newTopic(["a"]);
  const aborted = varve.transaction(async (transaction) => {
    await transaction.send(topic, [{ value: "b" }, { value: "c" }]);
    throw new Error("aborted");
  });
  await stage.run(aborted.catch(() => {}));
  const connection = await stage.run(clientOf().consumer(topic, 10, reader));
  expect(await valuesOf(connection)).toEqual(["a"]);
  connection.send(types.lastId, { 1: 1, 2: 2 });
  expect((await stage.run(expectFrame(connection, types.lastIdResponse))).nested(1)[0]!.int(2)).toBe(0);
});

test("a message of a partitioned topic has the same id as the last message id, with its partition", async () => {
  const topic = stage.name("topic");
  await stage.run(varve.admin.createTopic({ name: topic, partitions: 2 }));
  await stage.run(varve.send(topic, { value: "a", partition: 1 }));
  const connection = await stage.run(clientOf().consumer(`${topic}-partition-1`, 1, reader));
  const delivered = (await stage.run(expectFrame(connection, types.message))).nested(2)[0]!;
  connection.send(types.lastId, { 1: 1, 2: 2 });
  const last = (await stage.run(expectFrame(connection, types.lastIdResponse))).nested(1)[0]!;
  for (const id of [delivered, last])
    expect({ entry: id.int(2), partition: id.int(3) }).toEqual({ entry: 0, partition: 1 });
});

const member = (payload: string, size = payload.length) =>
  Buffer.concat([sized(encode({ 3: size })), Buffer.from(payload)]);

test.each<[string, Fields, Uint8Array, RegExp]>([
  [
    "a payload that expands beyond its claim",
    { 8: 2, 9: 10 },
    deflateSync(Buffer.alloc(1_000_000)),
    /does not decompress/,
  ],
  ["a claim of 1 GB", { 8: 1, 9: 2 ** 30 }, Buffer.from("x"), /the limit is/],
  ["corrupt LZ4", { 8: 1, 9: 100 }, Buffer.from([255, 255]), /does not decompress/],
  ["a batch that lacks messages", { 11: 2 ** 30 }, member("a"), /malformed/],
  ["a member that is cut short", { 11: 1 }, member("a", 9), /malformed/],
  ["an encrypted batch", { 11: 1, 13: { 1: "k", 2: "v" } }, member("a"), /disable batching/],
  ["a message over the topic's limit", {}, Buffer.alloc(2_000), /the topic allows/],
  ["a delay of years", { 19: 2 ** 50 }, Buffer.from("x"), /a delay may last/],
])("%s fails alone, also when it is sent again", async (_, metadata, payload, cause) => {
  const { topic } = await newTopic([], { "max.message.bytes": 1_000 });
  const { connection } = await stage.run(clientOf().producer(topic));
  send(connection, 0, payload, metadata);
  send(connection, 1, "good");
  send(connection, 0, payload, metadata);
  await stage.settle();
  expect(connection.frames.map(({ type }) => type)).toEqual([types.sendError, types.receipt, types.sendError]);
  expect(connection.frames[0]!.command.text(4)).toMatch(cause);
  expect(await stage.stored(topic, "")).toEqual(["good"]);
});

test("no message overtakes one with a bad checksum", async () => {
  const { topic } = await newTopic();
  const { connection } = await stage.run(clientOf().producer(topic));
  const frame = frameOf(types.send, { 1: 1, 2: 0 }, { 1: "p", 2: 0, 3: nowMs() }, "a");
  connection.write(frame.fill("b", frame.length - 1));
  send(connection, 1, "later");
  expect(await codeOf(expectFrame(connection, types.receipt))).toBe(errors.checksum);
  await stage.settle();
  expect(await stage.stored(topic, "")).toEqual([]);
});
