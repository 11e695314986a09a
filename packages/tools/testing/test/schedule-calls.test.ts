// Schedule calls in a burst, against a slow broker, and in an outage.

import { expect, test } from "vitest";
import { startCluster } from "../src/index.ts";

const definition = { topic: "t", record: { value: "v" }, everyMs: 86_400_000 };
const numbered = (count: number) => Array.from({ length: count }, (_, at) => `s${at}`);

async function start() {
  const cluster = await startCluster({ brokers: 1, clock: "virtual" });
  const { admin } = await cluster.connect();
  await cluster.run(admin.createTopic({ name: "t" }));
  await cluster.run(admin.schedules.upsert("first", definition));
  return cluster;
}

test("a burst of upserts may take longer than the request timeout", async () => {
  await using cluster = await start();
  const { schedules } = (await cluster.connect({ requestTimeoutMs: 1_000 })).admin;
  const startMs = cluster.now();
  const upserts = numbered(240).map(async (name, at) => {
    const change = await schedules.upsert(name, definition);
    if (at % 16 === 0) cluster.pause(1, 100);
    return change;
  });
  expect(new Set(await cluster.run(Promise.all(upserts)))).toEqual(new Set(["created"]));
  expect(cluster.now() - startMs).toBeGreaterThan(1_000);
});

test("an upsert that is sent several times reports its own change", async () => {
  await using cluster = await start();
  const { schedules } = (await cluster.connect()).admin;
  const changes: string[][] = [];
  for (const limit of [1, 2, 2]) {
    cluster.pause(1, 2_000);
    const upserts = numbered(8).map((name) => schedules.upsert(name, { ...definition, limit }));
    changes.push([...new Set(await cluster.run(Promise.all(upserts)))]);
  }
  expect(changes).toEqual([["created"], ["updated"], ["unchanged"]]);
});

test("in an outage, sent upserts have an unknown outcome and queued ones fail unsent", async () => {
  await using cluster = await start();
  const { schedules } = (await cluster.connect({ requestTimeoutMs: 3_000 })).admin;
  const startMs = cluster.now();
  cluster.pause(1, 5_000);
  const failures = numbered(50).map((name) => schedules.upsert(name, definition).catch((error: unknown) => error));
  const errors = await cluster.run(Promise.all(failures));
  expect(errors).toMatchObject([
    ...Array(16).fill({ outcome: "unknown", message: expect.stringContaining("may or may not have taken effect") }),
    ...Array(34).fill({ message: expect.stringContaining("not sent") }),
  ]);
  expect(cluster.now() - startMs).toBeLessThan(4_000);
  expect(await cluster.run(schedules.upsert("s49", definition))).toBe("created");
});

test("a worker's warning of an outage names its activity, and the broker once", async () => {
  await using cluster = await start();
  const warnings: string[] = [];
  const varve = await cluster.connect({ onWarning: (warning) => void warnings.push(String(warning)) });
  const worker = varve.work("t", { group: "g" }, () => {});
  await cluster.run(worker.ready());
  cluster.kill(1);
  await cluster.pass(40_000);
  await cluster.run(cluster.restart(1));
  expect(warnings.join("\n")).toMatch(/still sending a heartbeat to queue g \(\d+ s so far\): node-1:7070: connection/);
});
