// `joinTable` and `joinStreams`.

import { topic } from "@varve/client";
import { type JoinStreamsOptions, joinStreams, joinTable, rebuildState } from "@varve/client/state";
import { expect, test } from "vitest";
import { z } from "zod";
import { type Stage, startLiveStage, startStage } from "./stage.ts";

const at = ({ startMs }: Stage, second: number, key: string | null, value: string | null) => ({
  key,
  value,
  timestamp: startMs + second * 1_000,
});

const prices = topic("prices", z.number());

function startPricing({ varve }: Stage, options: object = {}) {
  return joinTable(varve, { id: "join", stream: "orders", table: prices, ...options }, (order, price, tx) =>
    tx.send("out", { key: order.text(), value: `${price?.value}` }),
  );
}

test("each record of a backlog meets the row as of its time", async () => {
  const stage = await startStage({ orders: 2, prices: 2, out: 1 });
  await stage.send("orders", ...[1, 2, 4, 6].map((second) => at(stage, second, "tea", `o${second}`)));
  await stage.send("prices", at(stage, 2, "tea", "10"), at(stage, 3, "tea", "12"), at(stage, 5, "tea", null));
  void startPricing(stage);
  await stage.settle("join");
  expect(await stage.lines("out")).toEqual(["o1=undefined", "o2=10", "o4=12", "o6=undefined"]);
});

test("the table is read in full whatever from says, also after rebuildState", async () => {
  const stage = await startStage({ orders: 1, prices: 1, out: 1 });
  await stage.send("prices", at(stage, 0, "tea", "10"));
  await stage.send("orders", at(stage, 1, "tea", "old"));
  const first = startPricing(stage, { from: "latest" });
  await stage.cluster.run(first.ready());
  await stage.send("orders", at(stage, 5, "tea", "new"));
  await stage.settle("join");
  await stage.stop(first);
  for (const second of [1, 5])
    await stage.cluster.run(rebuildState(stage.varve, "join", { from: { timestamp: stage.startMs + second * 1_000 } }));
  await stage.cluster.run(startPricing(stage, { until: "end" }));
  expect(await stage.lines("out")).toEqual(["new=10", "new=10"]);
});

test("a seek ahead skips no row of the table", async () => {
  const stage = await startStage({ orders: 1, prices: 1, out: 1 });
  await stage.send("prices", at(stage, 0, "tea", "10"));
  await stage.cluster.run(startPricing(stage, { until: "end" }));
  await stage.send("prices", at(stage, 1, "tea", "12"));
  await stage.cluster.run(stage.varve.admin.groups.seek("join", "latest"));
  await stage.send("orders", at(stage, 2, "tea", "o1"));
  await stage.cluster.run(startPricing(stage, { until: "end" }));
  expect(await stage.lines("out")).toEqual(["o1=12"]);
});

test.each(["compacted", "recreated"])(
  "a row that was deleted while the join was stopped and its table %s is gone",
  async (how) => {
    const stage = await startStage({ orders: 1, out: 1 }, { config: { "log.cleaner.backoff.ms": 1_000 } });
    const { cluster, varve } = stage;
    const times = { "segment.ms": 10_000, "delete.retention.ms": 10_000, "min.cleanable.dirty.ratio": 0 };
    const spec = { name: "prices", partitions: 1, config: { "cleanup.policy": "compact", ...times } };
    await cluster.run(varve.admin.createTopic(spec));
    await stage.send("prices", { key: "tea", value: "10" }, { key: "milk", value: "2" });
    await cluster.run(startPricing(stage, { until: "end" }));
    if (how === "recreated") {
      await cluster.run(varve.admin.deleteTopics(["prices"]));
      await cluster.run(varve.admin.createTopic(spec));
      await stage.send("prices", { key: "milk", value: "2" });
    } else await stage.send("prices", { key: "tea", value: null });
    for (const value of ["1", "2", "3", "4"]) {
      await cluster.pass(15_000);
      await stage.send("prices", { key: "other", value });
    }
    expect((await stage.read("prices")).map((row) => row.keyText())).not.toContain("tea");
    await stage.send("orders", { key: "tea", value: "o1" }, { key: "milk", value: "o2" });
    await cluster.run(startPricing(stage, { until: "end" }));
    await stage.send("orders", { key: "tea", value: "o3" }, { key: "other", value: "o4", timestamp: stage.startMs });
    await cluster.pass(15_000);
    await stage.send("prices", { key: "last", value: "5" });
    await cluster.run(startPricing(stage, { until: "end" }));
    expect(await stage.lines("out")).toEqual(["o1=undefined", "o2=2", "o3=undefined", "o4=4"]);
  },
);

test("rows stay after retention has deleted them from a table that is not compacted", async () => {
  const stage = await startStage({ orders: 1, prices: 1, out: 1 });
  await stage.send("prices", { key: "tea", value: "10" });
  await stage.cluster.run(startPricing(stage, { until: "end" }));
  await stage.cluster.run(stage.varve.admin.deleteRecords("prices", [{ partition: 0, before: 1 }]));
  await stage.cluster.pass(86_400_000);
  await stage.send("prices", { key: "milk", value: "2" });
  await stage.send("orders", { key: "tea", value: "o1" });
  await stage.cluster.run(startPricing(stage, { until: "end" }));
  expect(await stage.lines("out")).toEqual(["o1=10"]);
});

test("groupBy joins by another key, across different partition counts", async () => {
  const stage = await startStage({ orders: 2, prices: 5, out: 1 });
  const items = [..."abcdef"];
  await stage.send("prices", ...items.map((item, price) => at(stage, 0, item, `${price}`)));
  await stage.send("orders", ...items.map((item) => at(stage, 1, "ada", item)));
  await expect(stage.cluster.run(startPricing(stage))).rejects.toMatchObject({ reason: "partition-count" });
  void startPricing(stage, { groupBy: (order: { text(): string }) => order.text() });
  await stage.settle("join");
  expect((await stage.lines("out")).sort()).toEqual(items.map((item, price) => `${item}=${price}`));
});

test("a stored row that no longer fits its schema stops the pipeline", async () => {
  const stage = await startStage({ orders: 1, prices: 1, out: 1 });
  await stage.send("prices", at(stage, 0, "tea", "10"));
  const first = startPricing(stage);
  await stage.settle("join");
  await stage.stop(first);
  await stage.send("orders", at(stage, 1, "tea", "o1"));
  const second = startPricing(stage, { table: topic("prices", z.string()), deadLetter: "failed" });
  await expect(stage.cluster.run(second)).rejects.toMatchObject({ reason: "schema" });
});

function startPairing({ varve }: Stage, options: Partial<JoinStreamsOptions<"orders", "payments", "outer">> | object) {
  const defaults = { id: "join", left: "orders", right: "payments", withinMs: 10_000, kind: "outer" } as const;
  return joinStreams(varve, { ...defaults, ...options }, (order, payment, tx) =>
    tx.send("out", { key: order?.text() ?? "none", value: payment?.text() ?? "none" }),
  );
}

test.each([
  ["inner", ["o1=p1", "o1=p2"]],
  ["left", ["o1=p1", "o1=p2", "o2=none"]],
  ["outer", ["o1=p1", "o1=p2", "o2=none", "none=p3"]],
])("the %s join pairs records within the window, and emits the rest when the input is idle", async (kind, expected) => {
  const stage = await startLiveStage(21, { orders: 1, payments: 1, out: 1 });
  await stage.send("orders", at(stage, 10, "a", "o1"), at(stage, 15, "b", "o2"));
  await stage.send("payments", at(stage, 0, "a", "p1"), at(stage, 20, "a", "p2"), at(stage, 21, "a", "p3"));
  void startPairing(stage, { kind });
  await stage.cluster.pass(65_000);
  expect(await stage.lines("out")).toEqual(expected);
  const live = new Map((await stage.read("join.changelog")).map((record) => [record.keyText(), record.value]));
  expect([...live].filter(([, value]) => value !== null).map(([key]) => key)).toEqual(["h"]);
});

test("a large backlog of one input does not make the other late, when the times are in the values", async () => {
  const stage = await startStage({ orders: 1, payments: 1, out: 1 });
  const seconds = Array.from({ length: 1_200 }, (_, second) => second);
  const headers = { padding: "x".repeat(4_000) };
  await stage.send("orders", ...seconds.map((second) => ({ key: `${second}`, value: `${second}`, headers })));
  await stage.send("payments", ...seconds.map((second) => ({ key: `${second}`, value: `${second}` })));
  const time = (record: { text(): string }) => stage.startMs + Number(record.text()) * 1_000;
  const pipeline = startPairing(stage, { time });
  await stage.settle("join");
  expect(await stage.lines("out")).toEqual(seconds.map((second) => `${second}=${second}`));
  expect(pipeline.lateRecords).toBe(0);
});

test.each([0, 1_048_000])("an outlier of %d bytes in a backlog makes no other record late", async (bytes) => {
  const stage = await startStage({ orders: 1, payments: 1, out: 1 });
  const records = Array.from({ length: 100 }, (_, index) => at(stage, index * 10, `${index}`, `${index}`));
  await stage.send("orders", ...records.slice(0, 2), {
    ...at(stage, 3_599, "outlier", "x"),
    headers: { padding: "x".repeat(bytes) },
  });
  await stage.send("orders", ...records.slice(2));
  await stage.send("payments", ...records);
  const pipeline = startPairing(stage, { kind: "inner", until: "end" });
  await stage.cluster.run(pipeline);
  expect(await stage.lines("out")).toEqual(records.map(({ key }) => `${key}=${key}`));
  expect(pipeline.lateRecords).toBe(0);
});

test("a record whose window has closed is late", async () => {
  const stage = await startLiveStage(30, { orders: 1, payments: 3, out: 1 });
  const pipeline = startPairing(stage, { lateTopic: "late", groupBy: () => "all" });
  await stage.send("orders", at(stage, 30, "a", "o1"));
  await stage.cluster.pass(15_000);
  await stage.send("payments", at(stage, 25, "b", "p1"));
  await stage.settle("join");
  expect(await stage.lines("out")).toEqual(["o1=none"]);
  expect(await stage.lines("late")).toEqual(["b=p1"]);
  expect(pipeline.lateRecords).toBe(1);
});

test("a partner for a record that was already emitted alone causes a warning", async () => {
  const stage = await startStage({ orders: 1, payments: 1, out: 1 });
  await stage.send("orders", at(stage, 0, "a", "o1"), at(stage, 12, "b", "o2"));
  void startPairing(stage, { graceMs: 0 });
  await stage.settle("join");
  await stage.send("payments", at(stage, 5, "a", "p1"));
  await stage.settle("join");
  expect(await stage.lines("out")).toEqual(["o1=none", "o1=p1"]);
  expect(stage.warnings).toEqual([expect.stringContaining("already emitted without a partner")]);
});
