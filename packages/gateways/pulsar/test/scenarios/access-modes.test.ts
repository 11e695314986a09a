// Pulsar's producer access modes on three simulated nodes, also while a deposed leader is alive.

import { afterEach, expect, test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { type Fields, type PulsarConnection, types } from "../connection.ts";
import { errors, expectFrame, PulsarClient } from "../driver.ts";

const stage = await Stage.start(3, {}, ["pulsar"]);
const { varve, world } = stage;
const { ports } = world.node("client");
const clients = [1, 2, 3].map((node) => new PulsarClient(ports, `n${node}:6650`));
afterEach(() => {
  for (const client of clients) client.destroy();
});

const modes = { shared: 0, exclusive: 1, wait: 2, fencing: 3 } as const;
const codeOf = (call: Promise<unknown>) => stage.run(call.then(() => "ok").catch((error) => error.code));

async function newTopic() {
  const topic = stage.name("topic");
  await stage.run(varve.admin.createTopic({ name: topic, partitions: 1, replicationFactor: 3 }));
  const leader = (await stage.run(varve.admin.describeTopic(topic))).partitions[0]!.leader!;
  const request = (name: string, mode: keyof typeof modes, topicEpoch?: number, client = clients[leader % 3]!) =>
    client.producer(topic, { 4: name, 10: modes[mode], 11: topicEpoch } satisfies Fields);
  const open = async (...args: Parameters<typeof request>) => {
    const { connection, response } = await stage.run(request(...args));
    return { connection, topicEpoch: response.int(5), isReady: response.int(6) === 1 };
  };
  return { topic, leader, request, open };
}

function send({ connection }: { connection: PulsarConnection }, value: string): void {
  connection.send(types.send, { 1: 1, 2: 0 }, { 1: "p", 2: 0, 3: Math.floor(ports.clock.wallMs()) }, value);
}

test("an exclusive producer is alone, and does not join others", async () => {
  const { request, open } = await newTopic();
  const shared = await open("shared", "shared");
  expect(await codeOf(request("first", "exclusive"))).toBe(errors.fenced);
  shared.connection.destroy();
  await stage.settle();
  expect(await open("first", "exclusive")).toMatchObject({ topicEpoch: 0, isReady: true });
  expect(await codeOf(request("second", "exclusive"))).toBe(errors.fenced);
  expect(await codeOf(request("second", "shared"))).toBe(errors.producerBusy);
});

test("waiting producers take over in turn, after their predecessor's last message", async () => {
  const { topic, open } = await newTopic();
  const first = await open("first", "wait");
  const [gone, second, third] = [await open("gone", "wait"), await open("second", "wait"), await open("third", "wait")];
  expect([first, gone, second, third].map(({ isReady }) => isReady)).toEqual([true, false, false, false]);
  gone.connection.destroy();
  send(second, "too early");
  // Longer than a request may take.
  await world.runFor(30_000);
  send(first, "a");
  first.connection.send(types.closeProducer, { 1: 1, 2: 2 });
  const promotion = await stage.run(expectFrame(second.connection, types.producerSuccess));
  expect({ topicEpoch: promotion.int(5), isReady: promotion.int(6) }).toEqual({ topicEpoch: 1, isReady: 1 });
  send(second, "b");
  await stage.settle();
  expect(await stage.stored(topic, "")).toEqual(["a", "b"]);
  expect(third.connection.frames).toEqual([]);
});

test("fencing closes the owner and fails those that wait, and the owner cannot return", async () => {
  const { topic, request, open } = await newTopic();
  const first = await open("first", "fencing");
  const waiter = await open("waiter", "wait");
  const second = await open("second", "fencing");
  send(first, "stale");
  expect(await codeOf(expectFrame(waiter.connection, types.producerSuccess))).toBe(errors.fenced);
  expect(first.connection.frames.map(({ type }) => type)).toEqual([types.closeProducer]);
  expect(await codeOf(request("first", "fencing", first.topicEpoch))).toBe(errors.fenced);
  send(second, "a");
  await stage.run(expectFrame(second.connection, types.receipt));
  second.connection.destroy();
  await stage.settle();
  expect(await codeOf(request("first", "fencing", first.topicEpoch))).toBe(errors.fenced);
  expect(await stage.stored(topic, "")).toEqual(["a"]);
});

test("an owner that reconnects replaces its own connection, ahead of those that wait", async () => {
  const { open } = await newTopic();
  const { topicEpoch } = await open("owner", "exclusive");
  const waiter = await open("waiter", "wait");
  expect(await open("owner", "exclusive", topicEpoch)).toMatchObject({ topicEpoch, isReady: true });
  expect(waiter.connection.frames).toEqual([]);
});

test("the owner on a deposed leader stores nothing beside its successor, and is fenced when it reconnects", async () => {
  const { topic, leader, request, open } = await newTopic();
  const old = await open("old", "exclusive");
  const others = [1, 2, 3].filter((node) => node !== leader).map((node) => `n${node}`);
  world.network.partition([`n${leader}`], others);
  // The leader is deposed by now, but does not disconnect its clients yet.
  await world.runFor(2_500);
  const successor = await open("successor", "exclusive");
  send(old, "stale");
  send(successor, "a");
  await stage.run(expectFrame(successor.connection, types.receipt));
  world.network.healAll();
  await world.runFor(10_000);
  successor.connection.destroy();
  await stage.settle();
  expect(old.connection.frames.map(({ type }) => type)).toEqual([types.closeProducer]);
  expect(await codeOf(request("old", "exclusive", old.topicEpoch))).toBe(errors.fenced);
  expect(await stage.stored(topic, "")).toEqual(["a"]);
});

test("an owner without a successor resumes on the next leader", async () => {
  const { leader, open } = await newTopic();
  const { topicEpoch } = await open("owner", "exclusive");
  stage.kill(leader);
  await world.runFor(10_000);
  expect(await open("owner", "exclusive", topicEpoch)).toMatchObject({ topicEpoch, isReady: true });
  await stage.run(stage.boot(leader));
});
