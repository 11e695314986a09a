// `aggregate`: each kind of window, stream time, late records and repartitioning.

import type { ConsumerRecord } from "@varve/client";
import { aggregate, type WindowedPipeline, type WindowOptions } from "@varve/client/state";
import { expect, test } from "vitest";
import { forceRewind, type Stage, startLiveStage, startStage } from "./stage.ts";

const minute = { sizeMs: 60_000 };
const topics = { sales: 1, sums: 1 };
const never = Number.POSITIVE_INFINITY;

/** Writes results as `key start-end=sum`, in seconds from the stage's start. */
function startSums({ varve, startMs }: Stage, options: Partial<WindowOptions<"sales", number>>): WindowedPipeline {
  const bounds = (window: { startMs: number; endMs: number }) =>
    `${(window.startMs - startMs) / 1_000}-${(window.endMs - startMs) / 1_000}`;
  const add = (sum: number, record: ConsumerRecord) => sum + Number(record.text());
  return aggregate(
    varve,
    { id: "sum", topics: "sales", window: minute, graceMs: 0, initial: 0, add, ...options },
    (result, tx) => {
      const replaced = result.replaces?.length ? ` replaces ${result.replaces.map(bounds).join(" ")}` : "";
      return tx.send("sums", { key: `${result.key} ${bounds(result)}`, value: `${result.value}${replaced}` });
    },
  );
}

/** Sends a sale of 1 by ada at each of these seconds, and waits for the pipeline. */
async function sell({ send, settle, startMs }: Stage, ...seconds: number[]): Promise<void> {
  await send("sales", ...seconds.map((second) => ({ key: "ada", value: "1", timestamp: startMs + second * 1_000 })));
  await settle("sum");
}

test("a tumbling window takes records during its grace period, closes once, and counts later ones as late", async () => {
  const stage = await startStage(topics);
  const pipeline = startSums(stage, { graceMs: 10_000, idleMs: never, lateTopic: "late" });
  await sell(stage, 1, 30, 69, 59);
  expect(await stage.lines("sums")).toEqual([]);
  await sell(stage, 70, 58);
  expect(await stage.lines("sums")).toEqual(["ada 0-60=3"]);
  expect(pipeline.lateRecords).toBe(1);
  const late = await stage.read("late");
  expect(late.map((record) => record.header("varve-origin"))).toEqual([`sales 0 5 ${stage.startMs + 58_000}`]);
  expect(stage.warnings).toEqual([]);
});

test("stream time survives a restart, and a longer grace period reopens no window", async () => {
  const stage = await startStage(topics);
  const first = startSums(stage, { idleMs: never });
  await sell(stage, 1, 30, 61);
  await stage.stop(first);
  const second = startSums(stage, { idleMs: never, graceMs: 30_000 });
  await sell(stage, 59, 110, 150);
  expect(await stage.lines("sums")).toEqual(["ada 0-60=2", "ada 60-120=2"]);
  expect(second.lateRecords).toBe(1);
  expect(stage.warnings).toEqual([expect.stringContaining("they are kept in sum.late")]);
});

test("a record joins every hopping window that covers it", async () => {
  const stage = await startStage(topics);
  void startSums(stage, { window: { sizeMs: 60_000, advanceMs: 30_000 }, idleMs: never });
  await sell(stage, 30, 59, 60, 100, 125);
  expect(await stage.lines("sums")).toEqual(["ada 0-60=2", "ada 30-90=3", "ada 60-120=2"]);
});

test("updates are emitted once per transaction, or with retries once per record", async () => {
  for (const [retry, expected] of [
    [undefined, ["ada 0-60=3"]],
    [{ attempts: 2 }, ["ada 0-60=1", "ada 0-60=2", "ada 0-60=3"]],
  ] as const) {
    const stage = await startLiveStage(3, topics);
    void startSums(stage, { emit: "update", retry });
    await sell(stage, 1, 2, 3);
    await stage.cluster.pass(70_000);
    expect(await stage.lines("sums")).toEqual(expected);
    expect((await stage.read("sum.changelog")).at(-2)!.value).toBeNull();
  }
});

const sessions = { window: { gapMs: 10_000 }, merge: (a: number, b: number) => a + b, idleMs: never };

test("a record out of order bridges two sessions, but not one that has closed", async () => {
  const stage = await startStage(topics);
  void startSums(stage, { ...sessions, graceMs: 15_000 });
  await sell(stage, 0, 20, 10, 46, 29, 90);
  expect(await stage.lines("sums")).toEqual(["ada 0-20=3", "ada 29-29=1", "ada 46-46=1"]);
});

test("an update of a session names the emitted sessions that it replaces", async () => {
  const stage = await startStage(topics);
  void startSums(stage, { ...sessions, graceMs: 60_000, emit: "update" });
  await sell(stage, 0, 2, 20);
  await sell(stage, 1, 22, 11);
  await sell(stage, 5);
  expect(await stage.lines("sums")).toEqual([
    "ada 0-2=2",
    "ada 20-20=1",
    "ada 0-22=6 replaces 0-2 20-20",
    "ada 0-22=7",
  ]);
});

test.each([undefined, () => "ada"])(
  "an idle input closes a day's window by the clock, with groupBy %s",
  async (groupBy) => {
    const stage = await startStage({ sales: 3, sums: 1 }, { startTime: Date.UTC(2026, 0, 1, 1) });
    void startSums(stage, { window: { sizeMs: 86_400_000 }, groupBy });
    await sell(stage, 3_599);
    await stage.cluster.pass(22 * 3_600_000);
    expect(await stage.lines("sums")).toEqual([]);
    await stage.cluster.pass(3_600_000 + 5_000);
    expect(await stage.lines("sums")).toEqual(["ada 0-86400=1"]);
  },
);

test("an outage does not count as idle time", async () => {
  const stage = await startLiveStage(55, topics);
  const pipeline = startSums(stage, {});
  await sell(stage, 50, 55);
  stage.cluster.kill(1);
  await stage.cluster.pass(45_000);
  await stage.cluster.restart(1);
  await stage.cluster.pass(5_000);
  await sell(stage, 56, 61);
  expect(await stage.lines("sums")).toEqual(["ada 0-60=3"]);
  expect(pipeline.lateRecords).toBe(0);
});

test("an input with an open transaction is not idle", async () => {
  const stage = await startLiveStage(56, topics);
  void startSums(stage, {});
  await sell(stage, 50, 55);
  const slow = stage.varve.transaction(async (tx) => {
    await tx.send("sales", { key: "ada", value: "1", timestamp: stage.startMs + 56_000 });
    await stage.cluster.pass(30_000);
  });
  await stage.cluster.run(slow);
  await stage.cluster.pass(12_000);
  expect(await stage.lines("sums")).toEqual(["ada 0-60=3"]);
});

test.each([
  ["ahead of the clock", [7_000, 7_001], 1],
  ["ahead of its neighbours", [1_800], 0],
])("a timestamp far %s closes no window", async (_, outliers, warnings) => {
  const stage = await startStage(topics);
  const pipeline = startSums(stage, { idleMs: never });
  await sell(stage, 1, 2, ...outliers, 3, 61);
  expect(await stage.lines("sums")).toEqual(["ada 0-60=3"]);
  expect(pipeline.lateRecords).toBe(0);
  expect(stage.warnings.filter((warning) => warning.includes("ahead of this machine's clock"))).toHaveLength(warnings);
});

test("groupBy loses no record of a backlog whose partitions are read one after the other", async () => {
  const stage = await startLiveStage(599, { sales: 3, sums: 1 });
  const headers = { padding: "x".repeat(5_000) };
  for (const partition of [0, 1, 2]) {
    const sale = (second: number) => ({ value: "1", partition, headers, timestamp: stage.startMs + second * 1_000 });
    await stage.send("sales", ...Array.from({ length: 600 }, (_, second) => sale(second)));
  }
  const origins = new Set<string>();
  const pipeline = startSums(stage, {
    groupBy: () => "all",
    commitRecordsMax: 10,
    add(sum, record) {
      origins.add(`${record.topic}-${record.partition} ${record.key} ${record.headers.length}`);
      return sum + 1;
    },
  });
  await stage.settle("sum");
  await stage.cluster.pass(55_000);
  expect(await stage.lines("sums")).toEqual(
    Array.from({ length: 10 }, (_, at) => `all ${at * 60}-${at * 60 + 60}=180`),
  );
  expect(pipeline.lateRecords).toBe(0);
  expect([...origins].sort()).toEqual(["sales-0 null 1", "sales-1 null 1", "sales-2 null 1"]);
  expect(await stage.read("sum.repartition")).toEqual([]);
});

test("after a seek back, groupBy skips the records that the state includes", async () => {
  const stage = await startStage(topics);
  const first = startSums(stage, { groupBy: () => "all", idleMs: never });
  await sell(stage, 1, 2);
  await stage.stop(first);
  await stage.cluster.run(forceRewind(stage.varve, "sum", "sales"));
  void startSums(stage, { groupBy: () => "all", idleMs: never });
  await sell(stage, 3, 61);
  await stage.cluster.pass(2_000);
  expect(await stage.lines("sums")).toEqual(["all 0-60=3"]);
  expect(stage.warnings).toEqual([expect.stringContaining("sales-0 is read again at offset 0")]);
});

test("a seek ahead warns of the records that the state misses", async () => {
  const stage = await startStage(topics);
  const first = startSums(stage, {});
  await sell(stage, 1);
  await stage.stop(first);
  await stage.send("sales", { key: "ada", value: "1" });
  await stage.cluster.run(stage.varve.admin.groups.seek("sum", "latest"));
  void startSums(stage, {});
  await stage.cluster.pass(5_000);
  expect(stage.warnings).toEqual([expect.stringContaining("resumes at offset 2")]);
});

test("a dead letter from behind groupBy counts once it is redriven", async () => {
  const stage = await startLiveStage(2, topics);
  let calls = 0;
  const add = (sum: number) => {
    if (++calls === 1) throw new Error("the service is down");
    return sum + 1;
  };
  void startSums(stage, { groupBy: () => "all", deadLetter: "failed", retry: { attempts: 1 }, onError() {}, add });
  await sell(stage, 1, 2);
  await stage.cluster.run(stage.varve.admin.queues.redrive("sum", { deadLetterTopic: "failed" }));
  await stage.cluster.pass(65_000);
  expect(await stage.lines("sums")).toEqual(["all 0-60=2"]);
  expect(stage.warnings).toEqual([]);
});

test.each([undefined, () => "ada"])("restarts do not keep an idle window open, with groupBy %s", async (groupBy) => {
  const stage = await startLiveStage(0, topics);
  await stage.send("sales", { key: "ada", value: "1", timestamp: stage.startMs });
  for (let run = 0; run < 3; run++) {
    const pipeline = startSums(stage, { groupBy });
    await stage.cluster.pass(25_000);
    await stage.stop(pipeline);
  }
  expect(await stage.lines("sums")).toEqual(["ada 0-60=1"]);
});

test.each([
  ["future", 3_400],
  ["late", -600],
])("a trickle of %s records does not keep a window open", async (_, second) => {
  const stage = await startLiveStage(2, topics);
  void startSums(stage, {});
  await sell(stage, 1, 2);
  for (let count = 0; count < 12; count++) {
    await sell(stage, second);
    await stage.cluster.pass(5_000);
  }
  expect(await stage.lines("sums")).toEqual(["ada 0-60=2"]);
});

test("deleting the changelog stops a running pipeline", async () => {
  const stage = await startStage(topics);
  const ended = startSums(stage, {}).catch((error: unknown) => error);
  await sell(stage, 1);
  await stage.cluster.run(stage.varve.admin.deleteTopics(["sum.changelog"]));
  expect(await stage.cluster.run(ended)).toMatchObject({ name: "StateError", reason: "changelog" });
});

test("another window size or emit stops the pipeline", async () => {
  const stage = await startStage(topics);
  const first = startSums(stage, {});
  await sell(stage, 1);
  await stage.stop(first);
  await expect(stage.cluster.run(startSums(stage, { emit: "update" }))).rejects.toThrow("emitted on update");
  await expect(stage.cluster.run(startSums(stage, { window: { sizeMs: 1_000 } }))).rejects.toMatchObject({
    reason: "definition",
    message: expect.stringContaining('is now "windows of 1000 ms every 1000 ms"'),
  });
});

test("a result whose handler fails is retried, and then dead-lettered with its value", async () => {
  const stage = await startStage(topics);
  const attempts: string[] = [];
  const failures = { retry: { attempts: 2 }, deadLetter: "failed", onError() {} };
  const options = { id: "sum", topics: "sales", window: minute, initial: 0, add: (count: number) => count + 1 };
  void aggregate(stage.varve, { ...options, ...failures }, async ({ key, value, startMs }, tx) => {
    attempts.push(`${value}`);
    await tx.send("sums", { key, value: `${value}` });
    if (startMs === stage.startMs || attempts.length === 3) throw new Error("the service is down");
  });
  await sell(stage, 1, 2, 61, 121);
  await stage.cluster.pass(1_000);
  expect(attempts).toEqual(["2", "2", "1", "1"]);
  expect(await stage.lines("sums")).toEqual(["ada=1"]);
  const letters = (await stage.read("failed")).map((record) => record.json());
  expect(letters).toEqual([{ key: "ada", startMs: stage.startMs, endMs: stage.startMs + 60_000, value: 2 }]);
});

test("a slow handler of updates gets smaller transactions, not timeouts", async () => {
  const { cluster, varve, send } = await startStage(topics);
  await send("sales", ...Array.from({ length: 300 }, (_, at) => ({ key: `${at}`, value: "1" })));
  const aborts: unknown[] = [];
  const keys: string[] = [];
  const options = { id: "sum", topics: "sales", timeoutMs: 1_000, onAbort: (error: unknown) => aborts.push(error) };
  void aggregate(varve, { ...options, initial: 0, add: (count) => count + 1 }, ({ key }) =>
    cluster.pass(20).then(() => keys.push(key)),
  );
  await cluster.drained("sum");
  expect(aborts).toEqual([]);
  expect(keys).toHaveLength(300);
});

test.each<[string, Partial<WindowOptions<"sales", number>>, RegExp]>([
  ["no key", {}, /has no key.*groupBy/],
  ["no event time", { time: () => Number.NaN }, /the event time is NaN/],
  ["no group", { groupBy: () => undefined as never }, /the result of groupBy is undefined/],
  ["an async add", { groupBy: () => "all", add: (async () => 1) as never }, /is a promise/],
])("a record with %s fails its attempt", async (_, options, message) => {
  const stage = await startStage(topics);
  await stage.send("sales", { value: "1" });
  await expect(stage.cluster.run(startSums(stage, options))).rejects.toThrow(message);
});

test("wrong options are rejected at once", async () => {
  const stage = await startStage({});
  const start = (options: object) => () => startSums(stage, options);
  expect(start({ window: { sizeMs: 0 } })).toThrow("window.sizeMs is 0");
  expect(start({ window: { sizeMs: 60_000, advanceMs: 1 } })).toThrow("from 60 to 60000");
  expect(start({ window: { sizeMs: 1, graceMs: 1 } })).toThrow('window has no option "graceMs"');
  expect(start({ window: { gapMs: 1 } })).toThrow("sessions need a function");
  expect(start({ window: undefined, graceMs: 5 })).toThrow("graceMs needs the window option");
  expect(start({ grace: 5 })).toThrow('aggregate has no option "grace"');
  expect(start({ emit: "final" })).toThrow("expected one of: close, update");
  expect(start({ initial: () => 0 })).toThrow("needs a value and a function");
  expect(start({ lateTopic: "sales" })).toThrow("in two roles");
  expect(start({ groupBy: () => "", until: "end" })).toThrow("until cannot be used with groupBy");
});
