// Where a new group starts: at the end as of the call, whichever member gets a partition, and whenever.

import { connect, type Varve } from "@varve/client";
import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";
import { inSmallCluster } from "./small-world.ts";

const values = Array.from({ length: 30 }, (_, at) => `new ${at}`).sort();

async function joinWorld() {
  const world = await queueWorld({ brokers: 3 });
  const { varve, run } = world;
  await run(varve.admin.createTopic({ name: "t", partitions: 6 }));
  for (let partition = 0; partition < 6; partition++) await run(varve.send("t", { partition, value: "old" }));
  const handled: string[] = [];
  return {
    ...world,
    start: (client: Varve, topics: string | string[] | RegExp = "t", options = {}) =>
      client.run(topics, { group: "g", ...options }, (record) => handled.push(record.text())),
    async sendAll(client: Varve, topic = "t") {
      for (const [at, value] of values.entries()) await run(client.send(topic, { partition: at % 6, value }));
    },
    async handled() {
      await world.cluster.pass(10_000);
      return handled.toSorted();
    },
  };
}

test.each([["t"], [/^t$/]])("a new group of %s handles what its client sends after the call", async (topics) => {
  await using world = await joinWorld();
  void world.start(world.varve, topics);
  await world.sendAll(world.varve);
  expect(await world.handled()).toEqual(values);
  expect(world.warnings).toEqual([]);
});

test("members that start at once handle what any of them sends", async () => {
  await using world = await joinWorld();
  const clients = [await world.connect(), await world.connect(), await world.connect()];
  for (const client of clients) void world.start(client);
  await world.sendAll(clients[2]!);
  expect(await world.handled()).toEqual(values);
});

test("the records of a member that stops before it has read any go to its successor", async () => {
  await using world = await joinWorld();
  const stop = new AbortController();
  const options = { signal: stop.signal, onAssigned: () => new Promise(() => {}), closeTimeoutMs: 0 };
  const first = world.start(world.varve, "t", options).catch(() => {});
  await world.sendAll(world.varve);
  stop.abort();
  await world.run(first);
  void world.start(await world.connect());
  expect(await world.handled()).toEqual(values);
});

test("a topic that a running group adds starts at the call", async () => {
  await using world = await joinWorld();
  await world.run(world.varve.admin.createTopic({ name: "u", partitions: 1 }));
  await world.run(world.start(await world.connect(), "u").ready());
  void world.start(world.varve, ["t", "u"]);
  await world.sendAll(world.varve);
  expect(await world.handled()).toEqual(values);
});

test.each([["later"], [/^later/]])("%s is read whole if it is created after the call", async (topics) => {
  await using world = await joinWorld();
  const other = await world.connect();
  void world.start(world.varve, topics);
  await world.cluster.pass(50);
  await world.run(other.admin.createTopic({ name: "later", partitions: 6 }));
  await world.sendAll(other, "later");
  expect(await world.handled()).toEqual(values);
});

test("a restarted group reads the partitions that were added meanwhile from their start", async () => {
  await using world = await joinWorld();
  await world.run(world.varve.admin.createTopic({ name: "u", partitions: 1 }));
  const first = world.start(world.varve, "u");
  await world.run(first.ready());
  first.close();
  await world.run(first);
  await world.run(world.varve.admin.createPartitions("u", 6));
  await world.sendAll(world.varve, "u");
  void world.start(world.varve, "u");
  expect(await world.handled()).toEqual(values);
});

test("a pipeline that starts at the end gets what its client sends after the call", async () => {
  await using world = await joinWorld();
  const seen: string[] = [];
  void world.varve.pipeline({ id: "p", topics: "t", from: "latest" }, (record) => void seen.push(record.text()));
  await world.sendAll(world.varve);
  await world.cluster.pass(10_000);
  expect(seen.sort()).toEqual(values);
});

test("a queue that starts at the end gets what its client sends after the call", async () => {
  await using world = await joinWorld();
  const seen: string[] = [];
  void world.varve.work("t", { group: "g", from: "latest" }, (job) => void seen.push(job.text()));
  await world.sendAll(world.varve);
  await world.cluster.pass(10_000);
  expect(seen.sort()).toEqual(values);
});

test("a partition without a leader delays no other send, and its own is handled when it returns", () =>
  inSmallCluster(1, 3, async ({ world, servers, observer, ports }) => {
    const varve = await world.run(connect(["n1:7070", "n2:7070", "n3:7070"], { ports, onWarning: () => {} }));
    await world.run(varve.admin.createTopic({ name: "t", partitions: 3, replicationFactor: 1 }));
    await world.run(varve.admin.groups.seek("other", "earliest", { topics: ["t"] }));
    await world.run(varve.send("t", { partition: 0, value: "old" }));
    const server = servers.find(({ nodeId }) => nodeId === observer.topic("t")!.partitions.get(0)!.leader)!;
    server.kill("process", 3_600_000);
    await world.runFor(10_000);
    const handled: string[] = [];
    const member = varve.run("t", { group: "g" }, (record) => handled.push(record.text()));
    const waiting = varve.send("t", { partition: 0, value: "waiting" });
    const startMs = ports.clock.monotonicMs();
    await world.run(varve.send("t", { partition: 1, value: "healthy" }));
    expect(ports.clock.monotonicMs() - startMs).toBeLessThan(1_000);
    await world.runFor(40_000);
    expect(handled).toEqual(["healthy"]);
    server.start();
    await world.run(Promise.all([waiting, member.ready()]));
    await world.runFor(5_000);
    expect(handled).toEqual(["healthy", "waiting"]);
  }));

test("a send goes ahead if the group's start cannot be stored", () =>
  inSmallCluster(1, 3, async ({ world, servers, observer, ports }) => {
    const varve = await world.run(connect(["n1:7070", "n2:7070", "n3:7070"], { ports, onWarning: () => {} }));
    await world.run(varve.admin.createTopic({ name: "t", partitions: 1, replicationFactor: 1 }));
    await world.run(varve.send("t", { value: "old" }));
    const { leader } = observer.topic("t")!.partitions.get(0)!;
    for (const server of servers) if (server.nodeId !== leader) server.kill("process", 3_600_000);
    varve.run("t", { group: "g" }, () => {}).catch(() => {});
    const startMs = ports.clock.monotonicMs();
    await world.run(varve.send("t", { value: "new" }));
    expect(ports.clock.monotonicMs() - startMs).toBeLessThan(6_000);
  }));
