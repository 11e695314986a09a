// Handlers that wait out an outage with an `OutageError`.

import { type ConsumerRecord, OutageError, type Varve } from "@varve/client";
import { aggregate } from "@varve/client/state";
import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";

type Store = (record: Pick<ConsumerRecord, "text">) => void;

const oneAttempt = { deadLetter: "failed", retry: { attempts: 1 } };
const values = ["0", "1", "2"];
const down = () => new OutageError("the database is down", { cause: new Error("connection refused") });

async function withRecords() {
  const world = await queueWorld();
  await world.run(world.varve.admin.createTopics(["q", "out", "failed"].map((name) => ({ name, partitions: 1 }))));
  const records = values.map((value) => ({ key: "k", value, headers: { "varve.job.name": "store" } }));
  await world.run(world.varve.send("q", records));
  const read = (topic: string) =>
    world.run(Array.fromAsync(world.varve.consume(topic, { from: "earliest", until: "end" }), (one) => one.text()));
  return { ...world, read };
}

const handlers: [string, (varve: Varve, store: Store) => unknown][] = [
  ["run", (varve, store) => varve.run("q", { group: "q", from: "earliest", ...oneAttempt }, store)],
  ["a pipeline", (varve, store) => varve.pipeline({ id: "q", topics: "q", ...oneAttempt }, store)],
  ["work", (varve, store) => varve.work("q", { group: "q", orderBy: "key", ...oneAttempt }, store)],
  ["a queue", (varve, store) => varve.queue("q", oneAttempt).work({ store: (job) => store(job.raw) })],
  ["batches", (varve, store) => varve.workBatches("q", { group: "q", ...oneAttempt }, (jobs) => jobs.forEach(store))],
];

test.each(handlers)("in %s, an outage uses no attempt, and is reported each minute", async (_, start) => {
  await using world = await withRecords();
  const endMs = world.nowMs() + 100_000;
  const stored: string[] = [];
  let calls = 0;
  void start(world.varve, (record) => {
    calls += 1;
    if (world.nowMs() < endMs) throw down();
    stored.push(record.text());
  });
  await world.cluster.pass(115_000);
  expect(stored.toSorted()).toEqual(values);
  expect(await world.read("failed")).toEqual([]);
  expect(calls).toBeLessThan(40 * values.length);
  expect(world.warnings.filter((warning) => warning.includes("outage"))).toEqual([
    expect.stringMatching(/q waits out an outage at q-0 offset 0: the database is down: connection refused$/),
    expect.stringMatching(/\([67]\d s so far\): the database is down/),
  ]);
});

test.each(handlers)("in %s, a short outage soon after a long one has a short delay", async (_, start) => {
  await using world = await withRecords();
  let endMs = world.nowMs() + 40_000;
  const stored: string[] = [];
  void start(world.varve, (record) => {
    if (world.nowMs() < endMs) throw down();
    stored.push(record.text());
  });
  await world.cluster.pass(55_000);
  endMs = world.nowMs() + 500;
  await world.run(world.varve.send("q", { key: "k", value: "3", headers: { "varve.job.name": "store" } }));
  await world.cluster.pass(3_000);
  expect(stored).toContain("3");
});

test("other errors still use attempts, and only they reach onError", async () => {
  await using world = await withRecords();
  const errors = [down(), new Error("a bug"), down(), down(), new Error("a bug")];
  const attempts: number[] = [];
  const reported: number[] = [];
  const options = { group: "q", from: "earliest", until: "end", deadLetter: "failed", retry: { attempts: 2 } } as const;
  const onError = (_error: unknown, _record: unknown, attempt: number) => void reported.push(attempt);
  await world.run(
    world.varve.run("q", { ...options, onError }, ({ offset }, { attempt }) => {
      if (offset > 0) return;
      attempts.push(attempt);
      throw errors.shift();
    }),
  );
  expect({ attempts, reported }).toEqual({ attempts: [1, 1, 2, 2, 2], reported: [1, 2] });
  expect(await world.read("failed")).toEqual(["0"]);
});

test("a pipeline without retries discards the output and state of each call that met the outage", async () => {
  await using world = await withRecords();
  const endMs = world.nowMs() + 5_000;
  const check: Store = (record) => {
    if (record.text() === "1" && world.nowMs() < endMs) throw down();
  };
  void world.varve.pipeline({ id: "copy", topics: "q" }, async (record, tx) => {
    await tx.send("out", { value: record.text() });
    check(record);
  });
  let latest: string[] = [];
  const add = (seen: string[], record: ConsumerRecord) => {
    seen.push(record.text());
    check(record);
    return seen;
  };
  void aggregate(world.varve, { id: "list", topics: "q", initial: [] as string[], add }, ({ value }) => {
    latest = value;
  });
  await world.cluster.pass(15_000);
  expect(await world.read("out")).toEqual(values);
  expect(latest).toEqual(values);
});

test("a run closes during an outage, and leaves the record uncommitted", async () => {
  await using world = await withRecords();
  const run = world.varve.run("q", { group: "q", from: "earliest" }, () => Promise.reject(down()));
  await world.cluster.pass(60_000);
  run.close();
  await world.run(run);
  expect(await world.run(world.varve.admin.groups.lag("q"))).toMatchObject({ lag: 3 });
});
