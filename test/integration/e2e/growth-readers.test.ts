// Every reader of the SDK keeps each key in order while its topic grows under a backlog.

import { aggregate } from "@varve/client/state";
import { expect, test } from "vitest";
import { type Stage, startStage } from "../state/stage.ts";

const keys = Array.from({ length: 20 }, (_, at) => `key-${at}`);
const range = (length: number) => Array.from({ length }, (_, at) => at);

/** Sends the versions `from` to `to` of every key, one round after another. */
async function sendRounds({ send }: Stage, from: number, to: number) {
  for (let version = from; version <= to; version++)
    await send("orders", ...keys.map((key) => ({ key, value: `${version}` })));
}

const grow = ({ cluster, varve }: Stage, count: number) => cluster.run(varve.admin.createPartitions("orders", count));

/** A topic with the versions 0 to 14 of each key, which grew from 2 to 3 to 7 partitions. */
async function grownBacklog() {
  const stage = await startStage({ orders: 2, out: 1 });
  await sendRounds(stage, 0, 4);
  await grow(stage, 3);
  await sendRounds(stage, 5, 9);
  await grow(stage, 7);
  await sendRounds(stage, 10, 14);
  return stage;
}

function journal({ varve }: Stage) {
  const versions = Object.fromEntries(keys.map((key) => [key, [] as number[]]));
  const { clock } = varve.raw.ports;
  return {
    versions,
    /** Old records are slow, so that new ones would overtake them. */
    async handle(record) {
      if (Number(record.text()) < 10) await new Promise((resolve) => clock.setTimer(20, resolve));
      versions[record.keyText()].push(Number(record.text()));
    },
  };
}

const everyKey = (versions: number[]) => Object.fromEntries(keys.map((key) => [key, versions]));
const loop = async (consumer, handle) => {
  for await (const record of consumer) await handle(record);
};
const group = { group: "g", from: "earliest" };
const readers = {
  "a group": (varve, handle) => loop(varve.consume("orders", group), handle),
  run: (varve, handle) => varve.run("orders", { ...group, concurrency: 8 }, handle),
  "run by key": (varve, handle) => varve.run("orders", { ...group, concurrency: 8, orderBy: "key" }, handle),
  "a pipeline": (varve, handle) => varve.pipeline({ id: "g", topics: "orders" }, handle),
};

test.each(Object.keys(readers).flatMap((kind) => [1, 3].map((members) => ({ kind, members }))))(
  "$kind with $members members reads a grown backlog in order",
  async ({ kind, members }) => {
    const stage = await grownBacklog();
    const { versions, handle } = journal(stage);
    for (const _ of range(members)) void readers[kind](await stage.cluster.connect(), handle);
    await stage.cluster.pass(30_000);
    expect(versions).toEqual(everyKey(range(15)));
  },
);

test.each(Object.keys(readers))("%s stays in order if the topic grows while it is behind", async (kind) => {
  const stage = await startStage({ orders: 2 });
  const { versions, handle } = journal(stage);
  for (const _ of range(2)) void readers[kind](await stage.cluster.connect(), handle);
  await stage.cluster.pass(5_000);
  await sendRounds(stage, 0, 9);
  await grow(stage, 5);
  await sendRounds(stage, 10, 14);
  await stage.cluster.pass(30_000);
  expect(versions).toEqual(everyKey(range(15)));
});

test.each([
  ["without a group", { from: "earliest", partitionMaxBytes: 1_024 }],
  ["that never commits", { ...group, commit: "manual", partitionMaxBytes: 1_024 }],
])("a consumer %s reads a grown backlog in order, and ends", async (_, options) => {
  const stage = await grownBacklog();
  const { versions, handle } = journal(stage);
  await stage.cluster.run(loop(stage.varve.consume("orders", { ...options, until: "end" }), handle));
  expect(versions).toEqual(everyKey(range(15)));
});

test("a consumer waits for no partition that it does not read, or has paused", async () => {
  const { cluster, varve } = await grownBacklog();
  const count = (consumer) => cluster.run(Array.fromAsync(consumer)).then(({ length }) => length);
  const expected = await count(varve.consume("orders", { from: "earliest", until: "end", partitions: [6] }));
  expect(expected).toBeGreaterThan(0);
  const consumer = varve.consume("orders", { from: "earliest", partitions: [0, 1, 6] });
  await cluster.run(consumer.ready());
  for (const partition of [0, 1]) consumer.pause({ topic: "orders", partition });
  const seen: number[] = [];
  void loop(consumer, (record) => seen.push(record.partition));
  await cluster.pass(1_000);
  expect(seen.filter((partition) => partition === 6)).toHaveLength(expected);
});

test("a pipeline with groupBy gets each key's records in order", async () => {
  const stage = await grownBacklog();
  const versions = {};
  const options = { id: "g", topics: "orders", groupBy: (record) => record.keyText(), partitionMaxBytes: 1_024 };
  const add = (list, record) => [...list, Number(record.text())];
  void aggregate(stage.varve, { ...options, initial: [], add }, ({ key, value }) => (versions[key] = value));
  await stage.cluster.pass(30_000);
  expect(versions).toEqual(everyKey(range(15)));
});

test("a table takes the row from after a growth, whatever the timestamps", async () => {
  const stage = await startStage({ rows: 1 });
  const sendAll = (value: string, timestamp: number) =>
    stage.send("rows", ...keys.map((key) => ({ key, value, timestamp })));
  await sendAll("old", stage.startMs + 1_000);
  await stage.cluster.run(stage.varve.admin.createPartitions("rows", 6));
  await sendAll("new", stage.startMs);
  const table = await stage.cluster.run(stage.varve.table("rows"));
  expect(new Set(keys.map((key) => table.get(key)))).toEqual(new Set(["new"]));
});

/** Two members, of which the one with partition 0 never commits by itself. Returns what the other one handles. */
async function besideSilentMember(stage: Stage) {
  const { cluster } = stage;
  const handled: string[] = [];
  const start = async (name: string) => {
    const consumer = (await cluster.connect()).consume("orders", {
      ...group,
      commit: "manual",
      assignor: "range",
      instanceId: name,
    });
    return {
      consumer,
      read: () => loop(consumer, (record) => record.partition === 1 && handled.push(record.keyText())),
    };
  };
  const members = [await start("a"), await start("b")];
  await cluster.pass(10_000);
  for (const { read } of members) void read();
  return { handled, members };
}

test("a long wait shows in health, and ends when the former partition's records are deleted", async () => {
  const stage = await startStage({ orders: 1 });
  const { cluster, varve } = stage;
  await sendRounds(stage, 0, 1);
  await grow(stage, 2);
  await sendRounds(stage, 2, 2);
  const { handled } = await besideSilentMember(stage);
  await cluster.pass(10_000);
  expect(handled).toEqual([]);
  const waits = async () =>
    (await cluster.run(varve.admin.describeHealth())).findings.filter(({ kind }) => kind === "group-waiting");
  expect(await waits()).toMatchObject([{ clientError: expect.stringMatching(/from orders-0.* 40 records/) }]);
  await cluster.run(varve.admin.deleteRecords("orders", [{ partition: 0, before: 40 }]));
  await cluster.pass(10_000);
  expect(handled.length).toBeGreaterThan(0);
  expect(await waits()).toEqual([]);
});

test("aborted records before the point hold nothing up, although no commit passes them", async () => {
  const stage = await startStage({ orders: 1 });
  const aborted = stage.varve.transaction(async (tx) => {
    await tx.send("orders", { key: "a", value: "0" });
    await new Promise((resolve) => stage.varve.raw.ports.clock.setTimer(500, resolve));
    throw new Error("planned");
  });
  await expect(stage.cluster.run(aborted)).rejects.toThrow("planned");
  await grow(stage, 2);
  await sendRounds(stage, 1, 1);
  const { handled } = await besideSilentMember(stage);
  await stage.cluster.pass(10_000);
  expect(handled.length).toBeGreaterThan(0);
});

test("a count that is no whole number adds no partitions", async () => {
  const stage = await startStage({ orders: 1 });
  await expect(grow(stage, 7.5)).rejects.toMatchObject({ code: "INVALID_PARTITIONS" });
});

test("the points are forgotten once retention has passed them", async () => {
  const stage = await grownBacklog();
  const { cluster, varve } = stage;
  const growths = async () => (await cluster.run(varve.admin.describeTopic("orders"))).growths;
  const [first, second] = (await growths())!;
  await cluster.run(
    varve.admin.deleteRecords(
      "orders",
      first.points.map((before, partition) => ({ partition, before })),
    ),
  );
  await cluster.pass(601_000);
  expect(await growths()).toEqual([second]);
});
