// `varve.table` on a topic whose keys have moved between partitions.

import { tombstone } from "@varve/client";
import { expect, test } from "vitest";
import { type Stage, startStage } from "./stage.ts";

const keys = Array.from({ length: 200 }, (_, at) => `key${at}`);
const current: Record<string, string> = Object.fromEntries(keys.slice(0, 100).map((key) => [key, "new"]));
const misplacedWarnings = ({ events }: Stage) => events.filter(({ event }) => event === "table.misplaced");
const open = ({ cluster, varve }: Stage) => cluster.run(varve.table("rows"));

/** Writes every key to 2 partitions and grows to 3. `update` then updates half and deletes half. */
async function grownTopic() {
  const stage = await startStage({});
  const { cluster, varve, send, startMs } = stage;
  await cluster.run(varve.admin.createTopic({ name: "rows", partitions: 2, config: compaction }));
  await send("rows", ...keys.map((key) => ({ key, value: "old", timestamp: startMs })));
  await cluster.run(varve.admin.createPartitions("rows", 3, { force: true }));
  const writer = await cluster.connect();
  const update = (laterMs: number, partition?: number) => {
    const records = keys.map((key) => ({ key, value: current[key] ?? null, timestamp: startMs + laterMs, partition }));
    return cluster.run(writer.send("rows", records));
  };
  return { ...stage, update };
}

const compaction = {
  "cleanup.policy": "compact",
  "segment.ms": 1_000,
  "min.cleanable.dirty.ratio": 0,
  "delete.retention.ms": 30_000,
};

/** Follows the warning's remedy. The rows must then be right, with no further warning. */
async function expectRemedyWorks(stage: Stage): Promise<void> {
  const { cluster, varve, send } = stage;
  const misplaced: { key: string; partition: number }[] = [];
  const live = await cluster.run(varve.table("rows", { onMisplaced: (row) => misplaced.push(row) }));
  await send("rows", ...misplaced.map(({ key, partition }) => ({ ...tombstone(key), partition })));
  await send("rows", ...misplaced.map(({ key }) => ({ key, value: current[key] ?? null })));
  await cluster.run(live.caughtUp());
  expect(Object.fromEntries(live)).toEqual(current);
  expect(Object.fromEntries(await open(stage))).toEqual(current);
  await cluster.run(varve.table("rows", { onMisplaced: () => expect.unreachable() }));
  expect(misplacedWarnings(stage)).toHaveLength(1);
}

test.each([
  ["a later timestamp", 1, undefined],
  ["an equal timestamp", 0, undefined],
  ["another partitioner", 1, 0],
])("the latest write wins with %s", async (_, laterMs, partition) => {
  const stage = await grownTopic();
  await stage.update(laterMs, partition);
  expect(Object.fromEntries(await open(stage))).toEqual(current);
  await expectRemedyWorks(stage);
});

test("a write from a slow clock wins in a table that was open before it", async () => {
  const stage = await grownTopic();
  const table = await open(stage);
  await stage.update(-5_000);
  await stage.cluster.run(table.caughtUp());
  expect(Object.fromEntries(table)).toEqual(current);
  await expectRemedyWorks(stage);
});

test("a row that has outlived its tombstone is reported", async () => {
  const stage = await grownTopic();
  await stage.update(1);
  for (let round = 0; round < 4; round += 1) {
    await stage.cluster.pass(40_000);
    await stage.send("rows", ...Object.entries(current).map(([key, value]) => ({ key, value })));
  }
  expect((await stage.read("rows")).filter(({ value }) => value === null)).toEqual([]);
  await open(stage);
  expect(misplacedWarnings(stage)).toHaveLength(1);
  await expectRemedyWorks(stage);
});

test("with the writers' partitioner, a table warns only once a key moves", async () => {
  const stage = await startStage({ rows: 2 });
  const { cluster, varve, send } = stage;
  await send("rows", ...keys.map((key) => ({ key, value: "old", partition: 1 })));
  await expect(cluster.run(varve.table("rows", { partitioner: () => 2 }))).rejects.toThrow("expected 0 to 1");
  const table = await cluster.run(varve.table("rows", { partitioner: () => 1 }));
  expect(stage.warnings).toEqual([]);
  await send("rows", { key: "key0", value: "new", partition: 0 });
  await cluster.run(table.caughtUp());
  expect(table.get("key0")).toBe("new");
  expect(misplacedWarnings(stage)).toHaveLength(1);
});
