// With default options, a pause loses no count, lets no duplicate pass, and skips no input in silence.

import { aggregate, joinStreams, joinTable, keyedState } from "@varve/client/state";
import { describe, expect, test } from "vitest";
import { type Stage, startStage } from "./stage.ts";

const range = (length: number) => Array.from({ length }, (_, at) => at);
const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0);
const sendAt = ({ send, startMs }: Stage, topic: string, seconds: readonly number[]) =>
  send(topic, ...seconds.map((second) => ({ key: "a", value: `${second}`, timestamp: startMs + second * 1_000 })));
const topicNames = async ({ cluster, varve }: Stage) =>
  (await cluster.run(varve.admin.listTopics())).map(({ name }) => name);

function startCount({ varve }: Pick<Stage, "varve">, options: object = {}) {
  const counts: number[] = [];
  const defaults = { id: "count", topics: "events", window: { sizeMs: 60_000 }, graceMs: 5_000 };
  const all = { ...defaults, initial: 0, add: (count) => count + 1, ...options };
  return { counts, pipeline: aggregate(varve, all, ({ value }) => counts.push(value)) };
}

describe("idle time", () => {
  const kinds = [
    ["windows", {}],
    ["regrouped windows", { groupBy: () => "all" }],
    ["repartitioned windows", { repartition: true }],
    ["sessions", { window: { gapMs: 5_000 }, merge: (one, other) => one + other }],
  ];

  test.each(kinds)("closes no %s of an import that pauses, also across a restart", async (_, options) => {
    const stage = await startStage({ events: 1 });
    const first = startCount(stage, options);
    await sendAt(stage, "events", range(50));
    await stage.cluster.pass(120_000);
    await stage.stop(first.pipeline);
    const second = startCount(stage, options);
    await stage.cluster.pass(120_000);
    await sendAt(stage, "events", [...range(60).slice(50), 100]);
    await stage.cluster.pass(3_000);
    expect([...first.counts, ...second.counts]).toEqual([60]);
    expect(stage.warnings).toEqual(Array(2).fill(expect.stringContaining("its data is old")));
    expect(await topicNames(stage)).not.toContain("count.late");
  });

  test.each(kinds)("closes live %s, also those of records that were sent during a stop", async (_, options) => {
    const stage = await startStage({ events: 1 });
    const first = startCount(stage, options);
    await stage.send("events", { key: "a", value: "" });
    await stage.cluster.pass(80_000);
    expect(first.counts).toEqual([1]);
    await stage.stop(first.pipeline);
    await stage.send("events", { key: "a", value: "" }, { key: "a", value: "" });
    await stage.cluster.pass(3_600_000);
    const second = startCount(stage, options);
    await stage.cluster.pass(15_000);
    expect(second.counts).toEqual([2]);
  });

  test.each(kinds)("closes %s of records that were live long before the first start", async (_, options) => {
    const stage = await startStage({ events: 2 });
    await stage.send("events", { key: "a", value: "" }, { key: "a", value: "" });
    await stage.cluster.pass(600_000);
    const { counts } = startCount(stage, options);
    await stage.cluster.pass(15_000);
    expect([counts, stage.warnings]).toEqual([[2], []]);
  });

  test("closes no window of an import that paused long before the first start", async () => {
    const stage = await startStage({ events: 1 });
    await sendAt(stage, "events", range(50));
    await stage.cluster.pass(600_000);
    const { counts } = startCount(stage);
    await stage.cluster.pass(120_000);
    expect(counts).toEqual([]);
  });

  test("closes no window of an import that follows live records", async () => {
    const stage = await startStage({ events: 1 });
    const { counts } = startCount(stage, { time: (record) => Number(record.text()) });
    const startMs = Math.ceil(stage.cluster.now() / 60_000) * 60_000;
    await stage.cluster.pass(600_000);
    for (const second of [1, 2]) {
      await stage.send("events", { key: "a", value: `${startMs + second * 1_000}` });
      await stage.cluster.pass(120_000);
    }
    expect(counts).toEqual([]);
  });

  test.each([
    ["late", 7_200_000],
    ["out of order", 1_000],
  ])("closes a live window after a straggler that is %s", async (kind, behindMs) => {
    const stage = await startStage({ events: 1 });
    const { counts } = startCount(stage, { window: { sizeMs: 420_000 } });
    await stage.cluster.pass(430_000 - (stage.cluster.now() % 420_000));
    const timestamp = stage.cluster.now() - behindMs;
    await stage.send("events", { key: "a", value: "" });
    await stage.cluster.pass(30_000);
    await stage.send("events", { key: "a", value: "" });
    await stage.cluster.pass(120_000);
    await stage.send("events", { key: "a", value: "" });
    await stage.cluster.pass(120_000);
    await stage.send("events", { key: "a", value: "", timestamp });
    await stage.cluster.pass(160_000);
    expect(counts).toEqual([kind === "late" ? 3 : 4]);
  });

  test("neither ends a join's wait nor fires a timer of old data", async () => {
    const stage = await startStage({ orders: 1, payments: 1 });
    const results: string[] = [];
    const join = { id: "join", left: "orders", right: "payments", withinMs: 10_000, graceMs: 0, kind: "left" };
    void joinStreams(stage.varve, join, (order, payment) => results.push(`${order.text()} ${payment?.text()}`));
    const state = keyedState({ onTimer: () => results.push("timer") });
    void stage.varve.pipeline({ id: "timers", topics: "orders", state }, ({ timestamp }, tx) =>
      tx.state.setTimer("a", timestamp + 10_000),
    );
    await sendAt(stage, "orders", [1]);
    await stage.cluster.pass(120_000);
    await sendAt(stage, "payments", [2]);
    await stage.cluster.pass(3_000);
    expect(results).toEqual(["1 2"]);
  });
});

describe("a late record", () => {
  test.each([{}, { retry: { attempts: 3 } }])("behind a plain pipeline is kept once, with %j", async (options) => {
    const stage = await startStage({ raw: 3, events: 1 });
    const { cluster, varve, startMs } = stage;
    await stage.send(
      "raw",
      ...range(600).map((at) => ({ value: `${at}`, partition: at % 3, timestamp: startMs + at * 1_000 })),
    );
    await cluster.run(
      varve.pipeline({ id: "pass", topics: "raw", until: "end" }, ({ value, timestamp }, tx) =>
        tx.send("events", { key: "a", value, timestamp }),
      ),
    );
    const { counts, pipeline } = startCount(stage, { until: "end", closeAtEnd: true, ...options });
    await cluster.run(pipeline);
    const late = await stage.lines("count.late");
    expect(counts).toHaveLength(10);
    expect(sum(counts) + late.length).toBe(600);
    expect(new Set(late).size).toBe(pipeline.lateRecords);
    expect(stage.warnings.at(-1)).toContain("count.late");
    const config = await cluster.run(varve.admin.describeConfigs("count.late"));
    expect(config).toContainEqual(expect.objectContaining({ key: "retention.ms", value: "-1" }));
  });

  test("creates its topic again after a deletion", async () => {
    const stage = await startStage({ events: 1 });
    startCount(stage);
    await sendAt(stage, "events", [1, 50, 70]);
    for (const second of [2, 3]) {
      await stage.cluster.pass(20_000);
      await sendAt(stage, "events", [second]);
      await stage.cluster.pass(3_000);
      expect(await stage.lines("count.late")).toEqual([`a=${second}`]);
      await stage.cluster.run(stage.varve.admin.deleteTopic("count.late"));
    }
  });
});

test.each([
  ["the state", { ttlMs: 60_000 }, undefined],
  ["a key", {}, { ttlMs: 60_000 }],
])("a stop for longer than the ttlMs of %s lets no duplicate pass", async (_, stateOptions, keyOptions) => {
  const stage = await startStage({ events: 1 });
  const passed: string[] = [];
  const start = () =>
    stage.varve.pipeline({ id: "unique", topics: "events", state: keyedState(stateOptions) }, (record, tx) => {
      if (tx.state.get("a") === undefined) passed.push(record.text());
      tx.state.set("a", true, keyOptions);
    });
  const first = start();
  await stage.send("events", { key: "a", value: "original" });
  await stage.settle("unique");
  await stage.stop(first);
  await stage.send("events", { key: "a", value: "duplicate" });
  await stage.cluster.pass(3_600_000);
  void start();
  await stage.cluster.pass(15_000);
  await stage.send("events", { key: "a", value: "an hour later" });
  await stage.settle("unique");
  expect(passed).toEqual(["original", "an hour later"]);
  expect(stage.warnings).toEqual([]);
});

test("keyed state takes records without a timestamp", async () => {
  const stage = await startStage({ events: 1 });
  await stage.send("events", ...[-1, undefined, -1].map((timestamp) => ({ key: "a", value: "", timestamp })));
  const counts: number[] = [];
  const options = { id: "p", topics: "events", until: "end", state: keyedState({ ttlMs: 60_000 }) };
  await stage.cluster.run(
    stage.varve.pipeline(options, (_, tx) => tx.state.set("a", counts.push(tx.state.get("a") ?? 0))),
  );
  expect(counts).toEqual([0, 1, 2]);
});

test("a record from a fast clock neither finds a key expired nor keeps it for longer", async () => {
  const stage = await startStage({ events: 1 });
  const counts: number[] = [];
  void stage.varve.pipeline({ id: "p", topics: "events", state: keyedState({ ttlMs: 60_000 }) }, (_, tx) => {
    counts.push((tx.state.get("a") ?? 0) + 1);
    tx.state.set("a", counts.at(-1));
  });
  for (const [aheadMs, pauseMs] of [
    [0, 1_000],
    [1_800_000, 120_000],
    [0, 1_000],
  ]) {
    await stage.send("events", { key: "a", value: "", timestamp: stage.cluster.now() + aheadMs });
    await stage.cluster.pass(pauseMs);
  }
  expect(counts).toEqual([1, 2, 1]);
});

test.each([
  ["by the clock, as 0.5.0 does", { expireBy: "clock" }, undefined],
  ["for a record without a timestamp", {}, -1],
])("a quiet partition deletes a key that was stored %s", async (_, firstOptions, timestamp) => {
  const stage = await startStage({ events: 1 });
  const start = (options: object) =>
    stage.varve.pipeline({ id: "p", topics: "events", state: keyedState({ ttlMs: 60_000, ...options }) }, (_, tx) =>
      tx.state.set("a", 1),
    );
  const isStored = async () =>
    (await stage.read("p.changelog")).findLast((one) => one.keyText() === "ka")!.value !== null;
  const first = start(firstOptions);
  await stage.send("events", { key: "a", value: "", timestamp });
  await stage.settle("p");
  await stage.stop(first);
  void start({});
  await stage.cluster.pass(40_000);
  expect(await isStored()).toBe(true);
  await stage.cluster.pass(40_000);
  expect(await isStored()).toBe(false);
});

test.each([false, true])(
  "expired markers and aborted records are no lost input, with repartition %s",
  async (repartition) => {
    const stage = await startStage({ events: 1 });
    const { cluster, varve } = stage;
    const options = { window: undefined, graceMs: undefined, repartition };
    const first = startCount(stage, options);
    await cluster.run(varve.transaction((tx) => tx.send("events", { key: "a", value: "" })));
    await cluster.pass(3_000);
    const aborted = varve.transaction(async (tx) => {
      await tx.send("events", { key: "a", value: "" });
      throw new Error("abort");
    });
    await expect(cluster.run(aborted)).rejects.toThrow("abort");
    await cluster.pass(3_000);
    await stage.stop(first.pipeline);
    await cluster.pass(8 * 86_400_000);
    await stage.send("events", { key: "a", value: "" });
    const second = startCount(stage, { ...options, until: "end" });
    await cluster.run(second.pipeline);
    expect(second.counts).toEqual([2]);
  },
);

test.each([false, true])(
  "a pipeline with state stops if retention has deleted unread input, with repartition %s",
  async (repartition) => {
    const stage = await startStage({ events: 1 });
    const run = async (options: object = {}) => {
      const all = { window: undefined, graceMs: undefined, until: "end", repartition, ...options };
      const { counts, pipeline } = startCount(stage, all);
      await stage.cluster.run(pipeline);
      return counts;
    };
    const sendTen = () => stage.send("events", ...range(10).map(() => ({ key: "a", value: "" })));
    await sendTen();
    expect(await run()).toEqual([10]);
    await sendTen();
    await stage.cluster.pass(8 * 86_400_000);
    await sendTen();
    const message = expect.stringMatching(/events-0 .* 10 to 19.*onOutOfRange: "earliest"/);
    for (const _ of [1, 2]) await expect(run()).rejects.toMatchObject({ name: "StateError", reason: "input", message });
    expect(await run({ onOutOfRange: "earliest" })).toEqual([20]);
    await sendTen();
    expect(await run()).toEqual([30]);
  },
);

describe("with ACLs", () => {
  async function startSecureStage(acls: readonly (readonly [operation: string, topic: string])[]) {
    const admin = { username: "admin", password: "admin-secret" };
    const stage = await startStage({ events: 1 }, { superUser: admin }, { auth: admin });
    const { cluster } = stage;
    const { security } = stage.varve.admin;
    const grant = (operation, resourceName, resourceType = "topic", rest = {}) =>
      cluster.run(security.createAcls([{ principal: "User:app", operation, resourceType, resourceName, ...rest }]));
    await cluster.run(security.createUser("app", "app-secret"));
    for (const [operation, topic] of acls) await grant(operation, topic);
    await grant("read", "count", "group");
    await grant("write", "*", "transactional-id");
    const warnings: string[] = [];
    const auth = { username: "app", password: "app-secret" };
    const varve = await cluster.connect({ auth, onWarning: (message) => warnings.push(message) });
    return { stage, grant, varve, warnings };
  }

  test.each([
    ["see", []],
    ["create", [["write", "count.late"]]],
    [
      "write",
      [
        ["create", "count.late"],
        ["describe", "count.late"],
      ],
    ],
  ])("a pipeline that may not %s the topic for late records says so, and counts on", async (_, acls) => {
    const { stage, grant, varve, warnings } = await startSecureStage([
      ["read", "events"],
      ["all", "count.changelog"],
      ...acls,
    ]);
    const { counts, pipeline } = startCount({ varve });
    await sendAt(stage, "events", [1, 50, 70, 100]);
    await stage.cluster.pass(3_000);
    await sendAt(stage, "events", [2, 130]);
    await stage.cluster.pass(5_000);
    expect(counts).toEqual([2, 2]);
    expect(pipeline.lateRecords).toBe(1);
    expect(warnings[0]).toContain("grant create and write on count.late");
    await grant("all", "count.late");
    await stage.cluster.pass(60_000);
    await sendAt(stage, "events", [3]);
    await stage.cluster.pass(3_000);
    expect(await stage.lines("count.late")).toEqual(["a=3"]);
  });

  test("a table rejects a topic that only the cluster's default expires, for a user who may only read it", async () => {
    const { stage, varve } = await startSecureStage([["read", "events"]]);
    const { cluster } = stage;
    const error = { code: "INVALID_CONFIG", message: expect.stringContaining("cleanup.policy=compact") };
    await expect(cluster.run(varve.table("events"))).rejects.toMatchObject(error);
    await cluster.run(stage.varve.admin.createTopic({ name: "orders", partitions: 1 }));
    const join = joinTable(stage.varve, { id: "join", stream: "orders", table: "events" }, () => {});
    await expect(cluster.run(join)).rejects.toMatchObject(error);
    for (const change of [
      { set: { "retention.ms": 3_600_000 } },
      { set: { "cleanup.policy": "compact" }, unset: ["retention.ms"] },
    ]) {
      await cluster.run(stage.varve.admin.alterConfigs("events", change));
      expect((await cluster.run(varve.table("events"))).size).toBe(0);
    }
  });
});
