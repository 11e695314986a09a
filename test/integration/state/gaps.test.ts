// Input that comes too late or is gone: each case gives the right result, an error or a warning.

import { aggregate, joinTable, keyedState, orderedPipeline, rebuildState } from "@varve/client/state";
import { expect, test } from "vitest";
import { type Stage, startStage } from "./stage.ts";

const sendAt = ({ send, startMs }: Stage, topic: string, ...seconds: number[]) =>
  send(topic, ...seconds.map((second) => ({ key: "a", value: `${second}`, timestamp: startMs + second * 1_000 })));
const warning = (text: string) => [expect.stringContaining(text)];

async function count({ cluster, varve }: Stage, options: object = {}): Promise<number[]> {
  const counts: number[] = [];
  const all = { id: "p", topics: "events", until: "end", initial: 0, add: (sum) => sum + 1, ...options };
  await cluster.run(aggregate(varve, all, ({ value }) => counts.push(value)));
  return counts;
}

test.each([false, true])(
  "a rebuild from a window's start leaves the window before it alone, with repartition %s",
  async (repartition) => {
    const stage = await startStage({ events: 1 });
    const options = { window: { sizeMs: 60_000 }, graceMs: 5_000, closeAtEnd: true, commitRecordsMax: 1, repartition };
    await sendAt(stage, "events", 10, 20, 61, 59, 70);
    expect(await count(stage, options)).toEqual([3, 2]);
    await stage.cluster.run(rebuildState(stage.varve, "p", { from: new Date(stage.startMs + 60_000).toISOString() }));
    expect(await count(stage, options)).toEqual([2]);
  },
);

test.each(
  [
    { window: { sizeMs: 60_000 }, before: [2, 3, 2], after: [2] },
    { window: { sizeMs: 60_000, advanceMs: 30_000 }, before: [2, 2, 2, 3, 2, 2, 1], after: [2, 2, 1] },
    { window: { gapMs: 20_000 }, before: [2, 3, 1, 1], after: [1, 1] },
  ].flatMap((row) => [false, true].map((repartition) => ({ ...row, repartition }))),
)("a rebuild from a relative time sends only whole windows: %j", async ({ window, repartition, before, after }) => {
  const stage = await startStage({ events: 1 });
  const options = { window, merge: (a, b) => a + b, graceMs: 5_000, closeAtEnd: true, repartition };
  if (!("gapMs" in window)) Reflect.deleteProperty(options, "merge");
  await stage.cluster.pass(200_000);
  await sendAt(stage, "events", 10, 20, 65, 80, 95, 130, 170);
  expect(await count(stage, options)).toEqual(before);
  const agoMs = stage.cluster.now() - stage.startMs - 70_000;
  await stage.cluster.run(rebuildState(stage.varve, "p", { from: { agoMs } }));
  expect(await count(stage, options)).toEqual(after);
});

test.each(
  [{ from: { offset: 3 } }, { from: "earliest" }, { from: "-2h" }].flatMap((row) =>
    [false, true].map((repartition) => ({ ...row, repartition })),
  ),
)("a rebuild from an offset, or from a start that has moved, sends only whole windows: %j", async (row) => {
  const stage = await startStage({ events: 1 });
  const { cluster, varve } = stage;
  const options = { window: { sizeMs: 60_000 }, graceMs: 5_000, closeAtEnd: true, repartition: row.repartition };
  await sendAt(stage, "events", 10, 20, 65, 80, 95, 130, 170);
  expect(await count(stage, options)).toEqual([2, 3, 2]);
  if (typeof row.from === "string")
    await cluster.run(varve.admin.deleteRecords("events", [{ partition: 0, before: 3 }]));
  await cluster.run(rebuildState(varve, "p", { from: row.from }));
  expect(await count(stage, options)).toEqual([2]);
});

test("a pipeline's offsets outlast their retention time, until its changelog is deleted", async () => {
  const stage = await startStage({ events: 1 }, { config: { "offsets.retention.minutes": 1 } });
  const { cluster, varve } = stage;
  const seen: string[] = [];
  for (const second of [1, 2]) {
    await sendAt(stage, "events", second);
    expect(await count(stage)).toEqual([second]);
    await cluster.run(
      orderedPipeline(varve, { id: "o", topics: "events", until: "end" }, (record) => seen.push(record.text())),
    );
    await cluster.pass(3_600_000);
  }
  expect(seen).toEqual(["1", "2"]);
  await cluster.run(varve.admin.deleteTopic("p.changelog"));
  await cluster.pass(3_600_000);
  expect(await cluster.run(varve.admin.groups.offsets("p"))).toEqual([]);
});

test("without its group, a repartitioned pipeline warns, and a seek counts what it has missed", async () => {
  const stage = await startStage({ events: 1 });
  const { groups } = stage.varve.admin;
  const options = { id: "p", topics: "events", repartition: true, initial: 0, add: (sum) => sum + 1 };
  await sendAt(stage, "events", 1);
  const first = aggregate(stage.varve, options, () => {});
  await stage.cluster.pass(60_000);
  await stage.stop(first);
  await sendAt(stage, "events", 2);
  await stage.cluster.run(groups.delete("p"));
  expect(await count(stage, { ...options, from: "latest" })).toEqual([]);
  expect(stage.warnings).toEqual(warning("its group has no offsets"));
  await stage.cluster.run(groups.seek("p", "earliest", { topics: ["events"] }));
  expect(await count(stage, options)).toEqual([2]);
});

test("without its group, a rebuild still does not discard what deleted records have added", async () => {
  const stage = await startStage({ events: 1 });
  const { cluster, varve } = stage;
  await sendAt(stage, "events", 1, 2);
  await count(stage);
  await cluster.run(varve.admin.groups.delete("p"));
  await cluster.run(varve.admin.deleteRecords("events", [{ partition: 0, before: 1 }]));
  await expect(cluster.run(rebuildState(varve, "p"))).rejects.toThrow("old records of events are deleted");
  await cluster.run(rebuildState(varve, "p", { from: "earliest" }));
  expect(await count(stage)).toEqual([1]);
});

test("building state from a compacted stream warns", async () => {
  const stage = await startStage({});
  await stage.cluster.run(stage.varve.admin.createTopic({ name: "events", config: { "cleanup.policy": "compact" } }));
  await sendAt(stage, "events", 1);
  for (const _ of ["build", "restart"]) await count(stage);
  expect(stage.warnings).toEqual(warning("events is compacted"));
});

test.each([false, true])(
  "a row that is later than graceMs counts as late, and a record needs no key, with repartition %s",
  async (repartition) => {
    const stage = await startStage({ events: 1, prices: 1 });
    const rows = [];
    const options = { id: "p", stream: "events", table: "prices", until: "end", graceMs: 1_000, repartition };
    await sendAt(stage, "events", 10);
    await stage.send("events", { value: "", timestamp: stage.startMs + 10_000 });
    for (const second of [1, 5]) {
      await sendAt(stage, "prices", second);
      await stage.cluster.run(joinTable(stage.varve, options, (_, row) => rows.push(row?.text())));
    }
    expect(rows).toEqual(["1", undefined]);
    expect(stage.warnings).toEqual(warning("1 late record"));
  },
);

test("a record from before a timer that has fired counts as late", async () => {
  const stage = await startStage({ events: 1 });
  await sendAt(stage, "events", 0, 20, 15, 5);
  const options = { id: "p", topics: "events", until: "end", state: keyedState({ onTimer() {} }) };
  await stage.cluster.run(
    stage.varve.pipeline(options, ({ timestamp }, tx) => tx.state.setTimer("a", timestamp + 10_000)),
  );
  expect(stage.warnings).toEqual(warning("1 late record"));
});

test("a record that may have belonged to a closed session warns, and a longer grace period joins it", async () => {
  const stage = await startStage({ events: 1 });
  const sessions = { window: { gapMs: 30_000 }, merge: (one, other) => one + other, closeAtEnd: true };
  await sendAt(stage, "events", 0, 40, 25);
  expect(await count(stage, { ...sessions, graceMs: 5_000 })).toEqual([1, 2]);
  expect(await count(stage, { ...sessions, id: "patient", graceMs: 20_000 })).toEqual([3]);
  expect(stage.warnings).toEqual(warning("may belong to a closed one"));
});
