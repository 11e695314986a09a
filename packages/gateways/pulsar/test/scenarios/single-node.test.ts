// Pulsar on one simulated node with access control: permissions, quotas, and what takes minutes.

import { afterEach, expect, test } from "vitest";
import { superUser } from "../../../../../test/sim/security/plan.ts";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { type PulsarConnection, types } from "../connection.ts";
import { acknowledge, entryOf, errors, expectFrame, PulsarClient } from "../driver.ts";

const config = { "access.control": "enforce", "advertised.pulsar.listener": "n1:6650" } as const;
const stage = await Stage.start(1, config, ["pulsar"]);
const { varve, world } = stage;
const clients: PulsarClient[] = [];
afterEach(() => {
  for (const client of clients.splice(0)) client.destroy();
});

const reader = { 3: 0, 8: 0 };
const codeOf = (call: Promise<unknown>) => stage.run(call.then(() => "ok").catch((error) => error.code));
const messagesOf = ({ frames }: PulsarConnection) => frames.filter(({ type }) => type === types.message);

function clientOf(id = superUser.username, secret = id === superUser.username ? superUser.password : password) {
  clients.push(new PulsarClient(world.node(stage.name("client")).ports, "n1:6650", { id, secret }));
  return clients.at(-1)!;
}

async function newTopic(value: string): Promise<string> {
  const topic = stage.name("topic");
  await stage.run(varve.admin.createTopics([{ name: topic, partitions: 1 }]));
  await stage.run(varve.send(topic, [{ value }]));
  return topic;
}

async function userWith(operation: "read" | "write", topic: string): Promise<string> {
  const user = await stage.user("user");
  await stage.grant({ principal: `User:${user}`, operation, resourceType: "topic", resourceName: topic });
  return user;
}

test("with advertised.pulsar.listener, a single node's clients dial that address", async () => {
  const connection = await stage.run(clientOf().connect());
  connection.send(types.lookup, { 1: "missing", 2: 1 });
  const response = await stage.run(expectFrame(connection, types.lookupResponse));
  expect({ url: response.text(1), usesServiceUrl: response.int(8) }).toEqual({
    url: "pulsar://n1:6650",
    usesServiceUrl: 0,
  });
});

test("a subscription needs its group, also when others are connected, and unsubscribing needs delete", async () => {
  const topic = await newTopic("a");
  const user = await userWith("read", topic);
  expect(await codeOf(clientOf(user).consumer(topic, 1, reader))).toBe("ok");
  expect(await codeOf(clientOf(user).consumer(topic, 1))).toBe(errors.denied);
  await stage.run(clientOf().consumer(topic, 0));
  expect(await codeOf(clientOf(user).consumer(topic, 1))).toBe(errors.denied);
  const initialSubscription = { 13: "other" };
  expect(await codeOf(clientOf(await userWith("write", topic)).producer(topic, initialSubscription))).toBe(
    errors.denied,
  );
  const group = { resourceType: "group", resourceName: `pulsar.${topic}.s` } as const;
  await stage.grant({ principal: `User:${user}`, operation: "read", ...group });
  const consumer = await stage.run(clientOf(user).consumer(topic, 0));
  consumer.send(types.unsubscribe, { 1: 1, 2: 2, 3: 1 });
  expect(await codeOf(expectFrame(consumer, types.success))).toBe(errors.denied);
});

test("a revocation stops an open consumer and an open reader", async () => {
  const topic = await newTopic("a");
  const user = await userWith("read", topic);
  await stage.grant({ principal: `User:${user}`, operation: "read", resourceType: "group", resourceName: "*" });
  const open = await stage.run(Promise.all([{}, reader].map((fields) => clientOf(user).consumer(topic, 5, fields))));
  await stage.settle();
  await stage.run(varve.admin.security.deleteAcls({ principal: `User:${user}` }));
  await stage.run(varve.send(topic, [{ value: "secret" }]));
  await stage.settle();
  for (const { frames } of open) expect(frames.map(({ type }) => type)).toEqual([types.message, types.closeConsumer]);
});

test("a new reader does not escape its user's fetch quota", async () => {
  const topic = await newTopic("x".repeat(50_000));
  const user = await userWith("read", topic);
  await stage.run(varve.admin.security.setQuota(user, { consumer_byte_rate: 10_000 }));
  const first = await stage.run(clientOf(user).consumer(topic, 1, reader));
  await stage.settle();
  const second = await stage.run(clientOf(user).consumer(topic, 1, reader));
  await stage.settle();
  expect([first, second].map((one) => messagesOf(one).length)).toEqual([1, 0]);
  expect(await stage.until(() => messagesOf(second).length === 1)).toBe(true);
});

test("a consumer keeps a message for longer than one lock lasts", async () => {
  const topic = await newTopic("a");
  const holder = await stage.run(clientOf().consumer(topic, 1));
  await stage.settle();
  const other = await stage.run(clientOf().consumer(topic, 1));
  await world.runFor(11 * 60_000);
  expect(other.frames).toEqual([]);
  await stage.run(acknowledge(holder, entryOf(messagesOf(holder)[0]!)));
  expect((await stage.run(varve.admin.queues.describe(`pulsar.${topic}.s`))).counts.depth).toBe(0);
});
