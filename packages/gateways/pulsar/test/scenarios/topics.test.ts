// What a topic's name and settings decide, on one simulated node: namespaces, deduplication, schemas and delays.

import { describe, expect, test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { type Fields, type PulsarConnection, types } from "../connection.ts";
import { errors, expectFrame, PulsarClient, subscriptionTypes } from "../driver.ts";

async function start(config = {}) {
  const stage = await Stage.start(1, config, ["pulsar"]);
  const { ports } = stage.world.node("client");
  const client = new PulsarClient(ports, "n1:6650");
  const nowMs = () => Math.floor(ports.clock.wallMs());
  return {
    stage,
    client,
    nowMs,
    codeOf: (call: Promise<unknown>) => stage.run(call.then(() => "ok").catch((error) => error.code)),
    async send(topic: string, messages: readonly (readonly [id: number, value: string, Fields?])[], fields = {}) {
      const { connection } = await stage.run(client.producer(topic, fields));
      for (const [id, value, metadata] of messages) {
        connection.send(types.send, { 1: 1, 2: id }, { 1: "p", 2: id, 3: nowMs(), ...metadata }, value);
        await stage.run(expectFrame(connection, types.receipt));
      }
    },
    async valuesOf(consumer: PulsarConnection) {
      await stage.settle();
      return consumer.frames.splice(0).flatMap(({ type, payload }) => (type === types.message ? String(payload) : []));
    },
  };
}

const { stage, client, nowMs, codeOf, send, valuesOf } = await start();
const { admin } = stage.varve;
const received = async (topic: string) => valuesOf(await stage.run(client.consumer(topic, 99, { 2: stage.name("s") })));

async function listed(namespace: string): Promise<string[]> {
  const connection = await stage.run(client.connect());
  connection.send(types.listTopics, { 1: 1, 2: namespace });
  return (await stage.run(expectFrame(connection, types.listTopicsResponse))).texts(2).sort();
}

describe("names", () => {
  test("distinct names are distinct topics, and each is listed in its own namespace only", async () => {
    const names = [
      "a/b/c.d",
      "a/b.c/d",
      "a.b/c/d",
      "public/default/a.b.c.d",
      "a/b/c_d",
      "a/b/c:d",
      "a/b/c=d",
      "a/b/c/d",
    ];
    const [first = "", ...others] = names.map((name) => `persistent://${name}`);
    for (const name of [first, ...others]) await send(name, [[0, name]]);
    for (const name of [first, ...others]) expect(await received(name)).toEqual([name]);
    expect(await stage.stored("a.b.c.d", "")).toEqual([first]);
    for (const namespace of ["a/b", "a/b.c", "a.b/c", "public/default"]) {
      const own = [first, ...others].filter((name) => name.startsWith(`persistent://${namespace}/`));
      expect(await listed(namespace)).toEqual(own.sort());
    }
    await stage.run(admin.deleteTopic("a.b.c.d"));
    expect(await received(others[0]!)).toEqual([others[0]]);
  });

  test("two names that are first used at once get a topic each", async () => {
    const names = ["persistent://x/y/z.w", "persistent://x/y.z/w"];
    const consumers = await stage.run(Promise.all(names.map((name) => client.consumer(name, 9))));
    for (const name of names) await send(name, [[0, name]]);
    expect([await valuesOf(consumers[0]!), await valuesOf(consumers[1]!)]).toEqual(names.map((name) => [name]));
  });

  test("a topic without a Pulsar name keeps all that join to it, and is listed in its producer's namespace", async () => {
    await stage.run(admin.createTopic({ name: "acme.prod.orders", partitions: 1 }));
    await stage.run(stage.varve.send("acme.prod.orders", { value: "old" }));
    await send("persistent://acme/prod/orders", [[0, "new"]]);
    for (const name of ["persistent://acme/prod/orders", "acme.prod.orders"])
      expect(await received(name)).toEqual(["old", "new"]);
    expect(await listed("acme/prod")).toEqual(["persistent://acme/prod/orders"]);
    expect(await listed("public/default")).not.toContain("persistent://public/default/acme.prod.orders");
  });

  test("a second name that reaches a topic without a Pulsar name is logged once", async () => {
    await stage.run(admin.createTopic({ name: "old.eu.b.c", partitions: 1 }));
    const warnings = () => stage.logs().filter(({ level, topic }) => level === "warn" && topic === "old.eu.b.c");
    const names = ["persistent://old/eu/b.c", "persistent://old/eu.b/c"];
    await send(names[0]!, [[0, "x"]]);
    await received(names[0]!);
    expect(warnings()).toEqual([]);
    for (const _ of [1, 2]) expect(await received(names[1]!)).toEqual(["x"]);
    expect(warnings()).toMatchObject([{ name: names[1], otherNamespace: "old/eu" }]);
  });

  test("an operator gives any topic a Pulsar name", async () => {
    await stage.run(admin.createTopic({ name: "letters", partitions: 2, config: { "pulsar.topic.name": "t/n/a:b" } }));
    await send("persistent://t/n/a:b-partition-1", [[0, "x"]]);
    expect(await received("t/n/a:b-partition-1")).toEqual(["x"]);
    expect(await listed("t/n")).toEqual([0, 1].map((partition) => `persistent://t/n/a:b-partition-${partition}`));
  });

  test("the default dead-letter topic of a subscription named app:v1 works", async () => {
    await send("orders-app:v1-DLQ", [[0, "dead"]]);
    expect(await received("persistent://public/default/orders-app:v1-DLQ")).toEqual(["dead"]);
  });
});

test.each([
  [{}, ["0", "5", "5", "9", "0"]],
  [{ "pulsar.deduplication.enable": true }, ["0", "5", "9"]],
])("a repeated sequence id is dropped only if the topic asks for that: %j", async (config, expected) => {
  const name = stage.name("topic");
  await stage.run(admin.createTopic({ name, partitions: 1, config }));
  await send(
    name,
    [0, 5, 5, 9, 0].map((id) => [id, String(id)] as const),
    { 4: "p" },
  );
  expect(await received(name)).toEqual(expected);
});

test.each(["exclusive", "failover"] as const)("a delayed last message reaches an %s consumer at once", async (type) => {
  const topic = stage.name("topic");
  const consumer = await stage.run(client.consumer(topic, 99, { 3: subscriptionTypes[type] }));
  const delayed = { 19: nowMs() + 3_600_000 };
  await send(topic, [
    [0, "first"],
    [1, "second", delayed],
  ]);
  expect(await valuesOf(consumer)).toEqual(["first", "second"]);
  await stage.world.runFor(45_000);
  await send(topic, [
    [0, "third", delayed],
    [1, "fourth", delayed],
  ]);
  expect(await valuesOf(consumer)).toEqual(["third", "fourth"]);
  const late = await stage.run(client.consumer(topic, 99, { 2: "late", 3: subscriptionTypes[type] }));
  expect(await valuesOf(late)).toEqual(["first", "second", "third", "fourth"]);
});

describe("schemas", () => {
  const avro = (name: string, ...fields: object[]) => ({
    1: "s",
    3: JSON.stringify({ type: "record", name, fields }),
    4: 4,
  });
  const [a, b] = ["a", "b"].map((name) => ({ name, type: "int" })) as [object, object];
  const produce = (topic: string, schema: Fields) => codeOf(client.producer(topic, { 7: schema }));

  test("classes with other names and the same fields share a topic", async () => {
    const order = (name: string) =>
      avro(name, { name: "line", type: ["null", { type: "record", name: `${name}Line`, fields: [a] }] });
    expect(await produce("classes", order("Order"))).toBe("ok");
    expect(await codeOf(client.consumer("classes", 0, { 12: order("OrderEvent") }))).toBe("ok");
    expect(await produce("classes", order("OrderEvent"))).toBe("ok");
    expect(await produce("classes", avro("OrderEvent", a))).toBe(errors.incompatibleSchema);
  });

  test.each([
    ["FULL", []],
    ["BACKWARD", ["fewer"]],
    ["FORWARD", ["more"]],
    ["ALWAYS_COMPATIBLE", ["fewer", "more"]],
    ["ALWAYS_INCOMPATIBLE", []],
  ])("the strategy %s accepts %j required fields", async (strategy, expected) => {
    const accepted: string[] = [];
    for (const [change, schema] of Object.entries({ fewer: avro("R"), more: avro("R", a, b) })) {
      const name = stage.name("topic");
      await stage.run(admin.createTopic({ name, partitions: 1, config: { "pulsar.schema.compatibility": strategy } }));
      expect(await produce(name, avro("R", a))).toBe("ok");
      if ((await produce(name, schema)) === "ok") accepted.push(change);
    }
    expect(accepted).toEqual(expected);
  });

  test("a transitive strategy checks every version that is not deleted", async () => {
    const set = async (config: Record<string, string>) => {
      await stage.run(admin.alterConfigs("history", { set: config }));
      await stage.settle();
    };
    const text = { name: "a", type: "string", default: "" };
    await produce("history", avro("R", a));
    await set({ "pulsar.schema.compatibility": "BACKWARD_TRANSITIVE" });
    expect(await produce("history", avro("R"))).toBe("ok");
    expect(await produce("history", avro("R", text))).toBe(errors.incompatibleSchema);
    await set({ "pulsar.schema.min.version": "2" });
    expect(await produce("history", avro("R", b, text))).toBe("ok");
    expect(await produce("history", avro("R", a))).toBe(errors.incompatibleSchema);
  });
});
