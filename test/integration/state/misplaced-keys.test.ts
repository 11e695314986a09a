// Keys that are not where a pipeline expects them. Each test follows the remedy of the error, and checks the numbers.

import { crc32 } from "node:zlib";
import { aggregate, joinStreams, joinTable, keyedState, rebuildState } from "@varve/client/state";
import { expect, test } from "vitest";
import { type Stage, startStage } from "./stage.ts";

const keys = Array.from({ length: 100 }, (_, at) => `key-${at}`);
const each = (value: string | null) => keys.map((key) => ({ key, value }));
const byCrc = (value: string) => keys.map((key) => ({ key, value, partition: crc32(key) % 6 }));
const allAre = (value: unknown) => Object.fromEntries(keys.map((key) => [key, value]));
const needsRepartition = { reason: "partition-count", message: expect.stringContaining("repartition: true") };

/** Resolves to each key's values, in the order in which the state got them. */
async function collect({ cluster, varve }: Stage, options: object = {}) {
  const seen = {};
  const all = { id: "p", topics: "orders", until: "end", state: keyedState(), ...options };
  const pipeline = varve.pipeline(all, (record, tx) => {
    const key = all.groupBy?.(record) ?? record.keyText();
    seen[key] = (tx.state.get(key) ?? "") + record.text();
    tx.state.set(key, seen[key]);
  });
  await cluster.run(pipeline);
  return seen;
}

/** Resolves to the row that the last order of each key got. */
async function price({ cluster, varve }: Stage, options: object = {}) {
  const rows = {};
  const all = { id: "p", stream: "orders", table: "prices", until: "end", ...options };
  await cluster.run(joinTable(varve, all, (order, row) => (rows[order.keyText()] = row?.text() ?? "none")));
  return rows;
}

const grow = ({ cluster, varve }: Stage, topic: string, count: number) =>
  cluster.run(varve.admin.createPartitions(topic, count, { force: true }));
const rebuild = ({ cluster, varve }: Stage, options = {}) => cluster.run(rebuildState(varve, "p", options));

test("keyed state on a topic that has grown stops until it is repartitioned, and then keeps each key's order", async () => {
  const stage = await startStage({ orders: 2 });
  await stage.send("orders", ...each("a"));
  await collect(stage);
  await grow(stage, "orders", 6);
  await stage.send("orders", ...each("b"));
  await expect(collect(stage)).rejects.toMatchObject(needsRepartition);
  await rebuild(stage);
  for (const _ of ["start", "restart"])
    await expect(collect(stage)).rejects.toThrow(/is in both orders-\d and orders-\d/);
  await rebuild(stage);
  expect(await collect(stage, { repartition: true })).toEqual(allAre("ab"));
  await grow(stage, "orders", 7);
  await stage.send("orders", ...each("c"));
  expect(await collect(stage, { repartition: true })).toEqual(allAre("abc"));
});

test("a join whose topics have grown gets the latest rows once both sides are repartitioned", async () => {
  const stage = await startStage({ orders: 2, prices: 2 });
  await stage.send("prices", ...each("old"));
  await price(stage);
  for (const topic of ["orders", "prices"]) await grow(stage, topic, 6);
  await stage.send("prices", ...each("new").slice(0, 30), ...each(null).slice(30, 60));
  await stage.send("orders", ...each("order"));
  await expect(price(stage)).rejects.toMatchObject(needsRepartition);
  await rebuild(stage);
  await expect(price(stage, { until: "never", groupBy: (order) => order.keyText() })).rejects.toMatchObject(
    needsRepartition,
  );
  await rebuild(stage);
  const expected = keys.map((key, at) => [key, ["new", "none"][Math.floor(at / 30)] ?? "old"]);
  expect(await price(stage, { repartition: true })).toEqual(Object.fromEntries(expected));
});

test("a table from another partitioner stops the join before any record misses its row", async () => {
  const stage = await startStage({ orders: 6, prices: 6 });
  await stage.send("prices", ...byCrc("5"));
  await stage.send("orders", ...each("order"));
  const rows = [];
  const join = joinTable(stage.varve, { id: "p", stream: "orders", table: "prices" }, (_, row) => rows.push(row));
  await expect(stage.cluster.run(join)).rejects.toThrow("by CRC32 over 6");
  expect(rows).not.toContain(undefined);
  await rebuild(stage);
  expect(await price(stage, { repartition: true })).toEqual(allAre("5"));
});

test("one other partitioner for all inputs is right, and a change of it is noticed after a restart", async () => {
  const stage = await startStage({ orders: 6 });
  await stage.send("orders", ...byCrc("a"), ...byCrc("b"));
  expect(await collect(stage)).toEqual(allAre("ab"));
  expect(stage.warnings).toEqual([]);
  await stage.send("orders", ...each("c"));
  await expect(collect(stage)).rejects.toMatchObject(needsRepartition);
});

test.each([undefined, false])(
  "rows that are copied to every partition do not stop a join, with checkKeys %s",
  async (checkKeys) => {
    const stage = await startStage({ orders: 2, prices: 2 });
    for (const partition of [0, 1]) await stage.send("prices", ...keys.map((key) => ({ key, value: "5", partition })));
    await stage.send("orders", ...each("order"));
    expect(await price(stage, { checkKeys })).toEqual(allAre("5"));
    expect(stage.warnings).toEqual(checkKeys === false ? [] : [expect.stringContaining("pass checkKeys: false")]);
  },
);

test("streams with different partition counts meet once they are repartitioned", async () => {
  const { cluster, varve, send } = await startStage({ orders: 2, payments: 5 });
  await send("orders", ...each("order"));
  await send("payments", ...each("paid"));
  const paid = {};
  const options = { id: "p", left: "orders", right: "payments", withinMs: 1_000, graceMs: 0, until: "end" };
  const run = (repartition: boolean) =>
    cluster.run(
      joinStreams(varve, { ...options, repartition }, (order, payment) => (paid[order.keyText()] = payment.text())),
    );
  await expect(run(false)).rejects.toMatchObject(needsRepartition);
  await run(true);
  expect(paid).toEqual(allAre("paid"));
});

test("a pipeline that is repartitioned without a rebuild stops, and has lost nothing when that is undone", async () => {
  const stage = await startStage({ orders: 2 });
  await stage.send("orders", ...each("a"));
  await collect(stage);
  await stage.send("orders", ...each("b"));
  await expect(collect(stage, { repartition: true })).rejects.toMatchObject({ reason: "definition" });
  expect(await collect(stage)).toEqual(allAre("ab"));
});

test("keyed state takes groupBy, and gets the records in the order of their times", async () => {
  const stage = await startStage({ orders: 3 });
  await stage.send(
    "orders",
    ...[..."abcdef"].map((value, at) => ({ value, partition: at % 3, timestamp: stage.startMs + at })),
  );
  expect(await collect(stage, { groupBy: () => "all" })).toEqual({ all: "abcdef" });
});

test.each(["recreated", "left unread"])(
  "a repartitioned table that was %s needs a rebuild, which drops deleted rows",
  async (how) => {
    const stage = await startStage({ orders: 2 });
    const { cluster, varve } = stage;
    const spec = {
      name: "prices",
      partitions: 3,
      config: { "cleanup.policy": "compact", "delete.retention.ms": 60_000 },
    };
    await cluster.run(varve.admin.createTopic(spec));
    await stage.send("prices", ...each("5"));
    await stage.send("orders", { key: "earlier", value: "order" });
    await price(stage, { repartition: true });
    const stopMs = Math.ceil(cluster.now());
    await stage.send("prices", ...each(null));
    if (how === "recreated") {
      await cluster.run(varve.admin.deleteTopics(["prices"]));
      await cluster.run(varve.admin.createTopic(spec));
    } else await cluster.pass(61_000);
    await stage.send("orders", ...each("order"));
    await expect(price(stage, { repartition: true })).rejects.toThrow("may hold deleted rows");
    await rebuild(stage, { from: { timestamp: stopMs } });
    expect(await price(stage, { repartition: true })).toEqual(allAre("none"));
  },
);

test("several instances finish a bounded, repartitioned run, which is ready only once it reads its input", async () => {
  const stage = await startStage({ orders: 4, out: 1 });
  const counting = {
    id: "p",
    topics: "orders",
    window: { sizeMs: 3_600_000 },
    graceMs: 0,
    initial: 0,
    add: (count) => count + 1,
  };
  const start = (options: object) =>
    aggregate(stage.varve, { ...counting, repartition: true, ...options }, ({ key, value }, tx) =>
      tx.send("out", { key, value: `${value}` }),
    );
  await stage.send("orders", ...each("skipped"));
  const first = start({ from: "latest" });
  await stage.cluster.run(first.ready());
  await stage.send("orders", ...each("a"));
  await stage.stop(first);
  await stage.send("orders", ...each("b"));
  await stage.cluster.run(Promise.all([1, 2, 3].map(() => start({ until: "end", closeAtEnd: true }))));
  expect((await stage.lines("out")).sort()).toEqual(keys.map((key) => `${key}=2`).sort());
});

test.each([1, 2])(
  "state under a key from the value warns with %i instances, and is right with groupBy",
  async (count) => {
    const stage = await startStage({ orders: 2 });
    let total = 0;
    const start = (options = {}) =>
      stage.varve.pipeline({ id: "p", topics: "orders", state: keyedState(), ...options }, (order, tx) => {
        total = (tx.state.get(order.text()) ?? 0) + 1;
        tx.state.set(order.text(), total);
      });
    const instances = Array.from({ length: count }, () => start());
    await stage.cluster.pass(15_000);
    await stage.send("orders", ...each("france"));
    await stage.cluster.pass(15_000);
    const warnings = [...stage.warnings];
    expect(warnings.filter((warning) => !/"france".* belongs to another partition/.test(warning))).toEqual([
      expect.stringMatching(/own state for the key "france".*groupBy/),
    ]);
    for (const instance of instances) await stage.stop(instance);
    await rebuild(stage);
    await stage.cluster.run(start({ until: "end", groupBy: (order) => order.text() }));
    expect(total).toBe(100);
    expect(stage.warnings).toEqual(warnings);
  },
);

test.each([
  { what: "keys that follow from the record's", keyOf: (order) => `seen ${order.keyText()}` },
  { what: "a total per partition with checkKeys: false", keyOf: () => "total", checkKeys: false },
])("there is no warning for $what", async ({ keyOf, checkKeys }) => {
  const stage = await startStage({ orders: 4 });
  const options = { id: "p", topics: "orders", state: keyedState(), checkKeys };
  for (const _ of [1, 2]) void stage.varve.pipeline(options, (order, tx) => tx.state.set(keyOf(order), 1));
  await stage.send("orders", ...each("a"));
  await stage.cluster.pass(30_000);
  expect(stage.warnings).toEqual([]);
});

test.each([
  { what: "writes", use: (state, key) => state.set(key, 1) },
  { what: "only reads", use: (state, key) => state.get(key) },
])("a handler that $what another partition's key warns, even if no key repeats", async ({ use }) => {
  const stage = await startStage({ orders: 4 });
  await stage.send("orders", ...keys.map((key, at) => ({ key, value: `payment ${at}` })));
  const options = { id: "p", topics: "orders", from: "earliest", until: "end", state: keyedState() } as const;
  await stage.cluster.run(stage.varve.pipeline(options, (order, tx) => use(tx.state, order.text())));
  expect(stage.warnings).toEqual([expect.stringMatching(/"payment \d+".* belongs to another partition.*groupBy/)]);
});
