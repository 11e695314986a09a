// Clients report what they are stuck on, and the cluster shows it until they go on.

import { OutageError, type Varve } from "@varve/client";
import { expect, test } from "vitest";
import { z } from "zod";
import { queueWorld } from "./queue-world.ts";

type World = Awaited<ReturnType<typeof withRecords>>;

const endless = { retry: { attempts: Number.POSITIVE_INFINITY }, onError() {} };
const never = () => new Promise<void>(() => {});
const down = () => new OutageError("the database is down", { cause: new Error("connection refused") });

async function withRecords(brokers = 1) {
  const world = await queueWorld({ brokers, config: { "offsets.topic.num.partitions": 1 } });
  const { varve, run } = world;
  await run(varve.admin.createTopic({ name: "orders", partitions: 1 }));
  await run(varve.send("orders", [{ value: "0" }, { value: "1" }, { value: "2" }]));
  const findings = async () =>
    (await run(varve.admin.describeHealth())).findings!.filter(({ kind }) => /^(?!broker).*-waiting$/.test(kind));
  return {
    ...world,
    findings,
    groupWaits: async () => (await run(varve.admin.groups.describe("g"))).waits,
    queueWaits: async () => (await run(varve.admin.queues.describe("q"))).waits,
  };
}

/** Reads like a sink that cannot apply offset 1. */
function startSink(varve: Varve, { obeysSkip = true } = {}) {
  const waits = varve.reportWaits({ kind: "sink", name: "g", topics: ["orders"] });
  const consumer = varve.consume("orders", { group: "g", from: "earliest", positionsIn: "database" });
  const applied: number[] = [];
  const loop = async () => {
    for await (const { topic, partition, offset } of consumer) {
      if (offset !== 1) applied.push(offset);
      else {
        const { promise, resolve } = Promise.withResolvers<void>();
        waits.set("stuck", {
          error: new Error("no column"),
          topic,
          partition,
          offset,
          skip: obeysSkip ? resolve : never,
        });
        await promise;
        waits.clear("stuck");
      }
    }
  };
  void loop().catch(() => {});
  return { consumer, applied };
}

test("the reports of a stuck member and a stuck worker appear, survive a kill of each broker, and clear", async () => {
  await using world = await withRecords(3);
  const { varve, cluster } = world;
  let isDown = true;
  const store = ({ offset }: { offset: number }) => {
    if (isDown && offset === 1) throw down();
  };
  void varve.run("orders", { group: "g", from: "earliest" }, store);
  void varve.work("orders", { group: "q" }, store);
  const wait = { topic: "orders", partition: 0, offset: 1, lastError: "the database is down: connection refused" };
  const expectReported = async (waitedMsMin: number) => {
    const waits = [...(await world.groupWaits())!, ...(await world.queueWaits())!];
    expect(waits).toMatchObject([
      { kind: "group", name: "g", ...wait },
      { kind: "queue", name: "q", ...wait },
    ]);
    expect(waits[0]!.waitedMs).toBeGreaterThan(waitedMsMin);
  };
  await cluster.pass(20_000);
  await expectReported(10_000);
  expect((await world.findings()).toSorted((a, b) => a.kind.localeCompare(b.kind))).toMatchObject([
    { kind: "group-waiting", what: expect.stringMatching(/^group g has waited at orders-0 offset 1 for \d+ s$/) },
    { kind: "queue-waiting", severity: "warning", clientError: wait.lastError },
  ]);
  for (const node of [1, 2, 3]) {
    cluster.kill(node);
    await cluster.pass(25_000);
    await expectReported(node * 25_000);
    await cluster.restart(node);
    await cluster.pass(15_000);
  }
  isDown = false;
  await cluster.pass(15_000);
  expect(await world.groupWaits()).toBeUndefined();
  expect(await world.queueWaits()).toBeUndefined();
  expect(await world.findings()).toEqual([]);
});

const stuckClients: [string, string, RegExp, (varve: Varve, handler: () => unknown) => unknown][] = [
  [
    "a retried record",
    "group",
    /^boom$/,
    (varve, fail) => varve.run("orders", { group: "g", from: "earliest", ...endless }, fail),
  ],
  [
    "a pipeline's record",
    "pipeline",
    /^boom$/,
    (varve, fail) => varve.pipeline({ id: "g", topics: "orders", ...endless }, fail),
  ],
];

test.each(stuckClients)("%s is reported until its handler succeeds", async (_, kind, error, start) => {
  await using world = await withRecords();
  let isBroken = true;
  void start(world.varve, () => (isBroken ? Promise.reject(new Error("boom")) : undefined));
  await world.cluster.pass(15_000);
  expect(await world.groupWaits()).toMatchObject([{ kind, offset: 0, lastError: expect.stringMatching(error) }]);
  isBroken = false;
  await world.cluster.pass(35_000);
  expect(await world.groupWaits()).toBeUndefined();
});

const slowClients: [string, number, (world: World, handler: () => Promise<void>) => unknown][] = [
  ["a handler of run", 60_000, ({ varve }, handler) => varve.run("orders", { group: "g", from: "earliest" }, handler)],
  [
    "a loop body",
    60_000,
    async ({ varve }, body) => {
      for await (const _ of varve.consume("orders", { group: "g", from: "earliest" })) await body();
    },
  ],
  ["a job", 150_000, ({ varve }, handler) => varve.work("orders", { group: "q", concurrency: 1 }, handler)],
];

test.each(slowClients)("%s is reported after %i ms, until it ends", async (_, slowMs, start) => {
  await using world = await withRecords();
  const { promise, resolve } = Promise.withResolvers<void>();
  void start(world, () => promise);
  await world.cluster.pass(slowMs - 5_000);
  expect(await world.findings()).toEqual([]);
  await world.cluster.pass(25_000);
  expect(await world.findings()).toMatchObject([{ what: expect.stringContaining("at orders-0 offset 0") }]);
  resolve();
  await world.cluster.pass(1_000);
  expect(await world.findings()).toEqual([]);
});

test("a job that waits for a newer worker is reported until one has run it", async () => {
  await using world = await withRecords();
  const newer = world.varve.queue("q", { jobs: { mail: z.enum(["old", "new"]) } });
  await world.run(newer.add("mail", "new"));
  const older = (await world.connect()).queue("q", { jobs: { mail: z.enum(["old"]) } }).work({ mail() {} });
  await world.cluster.pass(20_000);
  expect(await world.queueWaits()).toMatchObject([{ offset: 0, lastError: expect.stringContaining("newer worker") }]);
  void newer.work({ mail() {} });
  await world.cluster.drained("q", { timeoutMs: 300_000 });
  await world.cluster.pass(45_000);
  expect(await world.queueWaits()).toBeUndefined();
  older.close();
});

test("an outage of a few seconds causes no finding", async () => {
  await using world = await withRecords();
  const endMs = world.nowMs() + 4_000;
  const store = () => (world.nowMs() < endMs ? Promise.reject(down()) : undefined);
  void world.varve.run("orders", { group: "g", from: "earliest" }, store);
  void world.varve.work("orders", { group: "q" }, store);
  for (let second = 0; second < 20; second += 1) {
    await world.cluster.pass(1_000);
    expect(await world.findings()).toEqual([]);
  }
});

test("a relay's report has its backlog and the root cause of a long error, and expires after its client", async () => {
  await using world = await withRecords();
  const relay = await world.connect();
  const error = new Error(`Failed query: ${"x".repeat(5_000)}`, { cause: new Error('column "total"\u001b is gone') });
  relay
    .reportWaits({ kind: "relay", name: "shop", topics: ["outbox.shop"] })
    .set("send", { error, topic: "missing", backlog: 50 });
  await world.cluster.pass(11_500);
  expect(await world.findings()).toMatchObject([
    {
      kind: "relay-waiting",
      what: "the relay of outbox shop has waited at missing for 11 s, with a backlog of 50",
      clientError: expect.stringMatching(/^Failed query: x+…: column "total" {2}is gone$/),
    },
  ]);
  await world.run(relay.close());
  await world.cluster.pass(12_000);
  expect(await world.findings()).toEqual([]);
});

test("a sink skips exactly the record that it reports", async () => {
  await using world = await withRecords(3);
  const { applied } = startSink(world.varve);
  const skip = (offset: number) =>
    world.run(world.varve.admin.groups.skip("g", { topic: "orders", partition: 0, offset }));
  await world.cluster.pass(15_000);
  expect((await world.findings())[0]!.next).toContain("varve group skip g --topic orders --partition 0 --offset 1");
  await expect(skip(2)).rejects.toThrow("cannot skip orders-0 offset 2: it is stuck on orders-0 offset 1");
  await skip(1);
  expect(applied).toEqual([0, 2]);
  expect(await world.groupWaits()).toBeUndefined();
  await expect(skip(1)).rejects.toThrow("only a running sink can skip a record");
});

test("a skip that the sink does not carry out fails with its error, and health advises no seek", async () => {
  await using world = await withRecords();
  startSink(world.varve, { obeysSkip: false });
  await world.cluster.pass(75_000);
  const skip = world.varve.admin.groups.skip("g", { topic: "orders", partition: 0, offset: 1 });
  await expect(world.run(skip)).rejects.toThrow("still waits at orders-0 offset 1: no column");
  const { findings } = await world.run(world.varve.admin.describeHealth());
  expect(findings!.map(({ kind }) => kind)).toEqual(["sink-waiting", "group-stalled"]);
  expect(JSON.stringify(findings)).not.toContain("group seek");
});

test("a seek of a stopped sink is rejected, also if it had no mark and was idle, but its group can be copied", async () => {
  await using world = await withRecords();
  const { varve, run } = world;
  const { groups } = varve.admin;
  await run(groups.seek("g", "latest", { topics: ["orders"] }));
  const { consumer } = startSink(varve);
  await run(consumer.ready());
  consumer.close();
  await run(consumer.closed);
  await expect(run(groups.planSeek("g", "earliest"))).rejects.toThrow(/rewindSink.*varve group skip/);
  await expect(run(groups.seek("g", "earliest"))).rejects.toMatchObject({ code: "INVALID_REQUEST" });
  await run(groups.seek("copy", { group: "g" }));
  expect(await run(groups.seek("copy", "earliest"))).toMatchObject({ partitions: [{ committed: 3, offset: 0 }] });
});
