// The test cluster under faults, with virtual time, real ports and a real disk.

import { readdirSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";

async function valuesOf(varve: Varve, topic: string): Promise<readonly string[]> {
  const values: string[] = [];
  for await (const record of varve.consume(topic, { from: "earliest", until: "end" })) values.push(record.text());
  return values;
}

/**
 * Sends records one at a time.
 * @returns the acknowledged values.
 */
async function sendAll(varve: Varve, topic: string, name: string, count: number): Promise<readonly string[]> {
  const values = Array.from({ length: count }, (_, at) => `${name}-${at}`);
  for (const value of values) await varve.send(topic, { value });
  return values;
}

test("three brokers keep serving records after one is killed", async () => {
  await using cluster = await startCluster({ brokers: 3 });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "orders", partitions: 3 });
  expect((await varve.admin.describeCluster()).brokers).toHaveLength(3);
  await varve.send("orders", { value: "before" });
  cluster.kill(2);
  await varve.send("orders", { value: "still taken" });
  expect((await valuesOf(varve, "orders")).toSorted()).toEqual(["before", "still taken"]);
});

test.each([
  { what: "the process of the leader ends", harm: (cluster: TestCluster) => cluster.kill(1) },
  { what: "the power of the leader goes", harm: (cluster: TestCluster) => cluster.kill(1, "power") },
  {
    what: "the leader is partitioned away with its clients",
    harm: (cluster: TestCluster) => cluster.partition([1], [2, 3]),
  },
  {
    what: "the leader is partitioned from its clients too",
    harm: (cluster: TestCluster) => cluster.partition([2, 3], [1]),
  },
  { what: "the leader stalls for ten seconds", harm: (cluster: TestCluster) => cluster.pause(1, 10_000) },
  {
    what: "all lose their power at once",
    harm: (cluster: TestCluster) => [1, 2, 3].map((node) => cluster.kill(node, "power")),
  },
])("no acknowledged record is lost or duplicated when $what", async ({ harm }) => {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual" });
  const varve = await cluster.connect();
  const story = async () => {
    await varve.admin.createTopic({ name: "orders", partitions: 1 });
    const before = await sendAll(varve, "orders", "before", 20);
    harm(cluster);
    const during = sendAll(varve, "orders", "during", 20);
    await cluster.pass(5_000);
    cluster.heal();
    await Promise.all([1, 2, 3].map((node) => cluster.restart(node)));
    return [...before, ...(await during)];
  };
  const acknowledged = await cluster.run(story());
  expect(await cluster.run(valuesOf(varve, "orders"))).toEqual(acknowledged);
});

test.each([9, 13, 18])(
  "a topic that was created again keeps its records while its client reaches only a broker that knows the old one (seed %i)",
  async (seed) => {
    await using cluster = await startCluster({ brokers: 3, clock: "virtual", seed });
    const varve = await cluster.connect();
    const story = async () => {
      await varve.admin.createTopic({ name: "orders", partitions: 1 });
      await varve.send("orders", { value: "old" });
      cluster.partition([2, 3], [1]);
      await cluster.pass(8_000);
      await varve.admin.deleteTopic("orders");
      await varve.admin.createTopic({ name: "orders", partitions: 1 });
      const before = await sendAll(varve, "orders", "before", 2);
      cluster.partition([1], [2, 3]);
      const during: Promise<unknown>[] = [];
      for (let at = 0; at < 40; at += 1) {
        if (at === 20) cluster.heal();
        during.push(varve.send("orders", { value: `during-${at}` }));
        await cluster.pass(250);
      }
      await Promise.all(during);
      return [...before, ...during.map((_, at) => `during-${at}`)];
    };
    const acknowledged = await cluster.run(story());
    expect(await cluster.run(valuesOf(varve, "orders"))).toEqual(acknowledged);
  },
);

test("a stopped node hands over its leaderships and still has its records after a restart", async () => {
  await using cluster = await startCluster({ brokers: 3 });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "orders", partitions: 3 });
  const sent = await sendAll(varve, "orders", "a", 10);
  await cluster.stop(1);
  const leaders = (await varve.admin.describeTopic("orders")).partitions.map(({ leader }) => leader);
  expect(leaders).not.toContain(1);
  await cluster.restart(1);
  expect((await valuesOf(varve, "orders")).toSorted()).toEqual(sent.toSorted());
  expect(cluster.log(1)).toMatch(/life 2 .*serving/);
});

describe("with a virtual clock", () => {
  async function run(seed: number): Promise<string> {
    await using cluster = await startCluster({ brokers: 3, clock: "virtual", seed });
    await using varve = await cluster.connect();
    const story = async () => {
      await varve.admin.createTopic({ name: "orders", partitions: 3 });
      cluster.kill(2, "power");
      const receipts = await varve.send("orders", [{ value: "a" }, { value: "b" }]);
      await cluster.restart(2);
      return receipts.map(({ partition, timestamp }) => `${partition} at ${timestamp}`);
    };
    const receipts = await cluster.run(story());
    return [...receipts, cluster.log(1), cluster.log(2), cluster.log(3)].join("\n");
  }

  test("a seed gives the same run, to the last line of every node's log, and another seed another one", async () => {
    const first = await run(7);
    expect(await run(7)).toBe(first);
    expect(await run(8)).not.toBe(first);
  });

  test("hours pass quickly, and their timers fire", async () => {
    await using cluster = await startCluster({ brokers: 1, clock: "virtual" });
    const varve = await cluster.connect();
    const config = { "retention.ms": 1_800_000, "segment.ms": 600_000 };
    const story = async () => {
      await varve.admin.createTopic({ name: "orders", partitions: 1, config });
      await varve.send("orders", { value: "old" });
      await cluster.pass(3_600_000);
      await varve.send("orders", { value: "new" });
      await cluster.pass(600_000);
      return valuesOf(varve, "orders");
    };
    expect(await cluster.run(story())).toEqual(["new"]);
  });

  test("options that need real time are rejected", async () => {
    await expect(startCluster({ clock: "virtual", disk: "folder" })).rejects.toThrow(RangeError);
    await expect(startCluster({ clock: "virtual", ports: true })).rejects.toThrow(RangeError);
  });
});

test("two clusters are isolated from each other", async () => {
  await using one = await startCluster({ brokers: 3 });
  await using other = await startCluster({ brokers: 1, seed: 2 });
  expect(one.clusterId).not.toBe(other.clusterId);
  const [here, there] = await Promise.all([one.connect(), other.connect()]);
  await Promise.all([here, there].map((varve) => varve.admin.createTopic({ name: "orders", partitions: 1 })));
  const sent = await Promise.all([sendAll(here, "orders", "here", 5), sendAll(there, "orders", "there", 5)]);
  one.kill(1);
  expect(await Promise.all([valuesOf(here, "orders"), valuesOf(there, "orders")])).toEqual(sent);
});

test("with real ports a client over the platform's network reaches every node, before and after it was killed", async () => {
  await using cluster = await startCluster({ brokers: 3, ports: true });
  expect(cluster.bootstrap).toEqual(Array.from({ length: 3 }, () => expect.stringMatching(/^127\.0\.0\.1:\d+$/)));
  await using varve = await connect(cluster.bootstrap);
  const { brokers } = await varve.admin.describeCluster();
  expect(brokers.map(({ address }) => address).toSorted()).toEqual([...cluster.bootstrap].toSorted());
  await varve.admin.createTopic({ name: "orders", partitions: 3 });
  const before = await sendAll(varve, "orders", "before", 10);
  cluster.kill(1);
  const during = await sendAll(varve, "orders", "during", 10);
  await cluster.restart(1);
  await using again = await connect(cluster.bootstrap[0]!);
  expect((await valuesOf(again, "orders")).toSorted()).toEqual([...before, ...during].toSorted());
  // Clients inside see the same cluster by its other addresses.
  expect((await valuesOf(await cluster.connect(), "orders")).length).toBe(20);
});

describe("with a real disk", () => {
  /** The parent of temporary directories during the test. */
  async function temporaryDirectory(): Promise<string> {
    const before = process.env.TMPDIR;
    const directory = await mkdtemp(join(tmpdir(), "testing-"));
    process.env.TMPDIR = directory;
    onTestFinished(async () => {
      if (before === undefined) delete process.env.TMPDIR;
      else process.env.TMPDIR = before;
      await rm(directory, { recursive: true });
    });
    return directory;
  }

  test("acked records survive killing all nodes, and disposal removes the directory", async () => {
    const directory = await temporaryDirectory();
    {
      await using cluster = await startCluster({ brokers: 3, disk: "folder" });
      const varve = await cluster.connect();
      await varve.admin.createTopic({ name: "orders", partitions: 1 });
      const sent = await sendAll(varve, "orders", "a", 10);
      expect(readdirSync(join(directory, readdirSync(directory)[0]!))).toEqual(["node-1", "node-2", "node-3"]);
      for (const node of [1, 2, 3]) cluster.kill(node);
      await Promise.all([1, 2, 3].map((node) => cluster.restart(node)));
      expect(await valuesOf(varve, "orders")).toEqual(sent);
    }
    expect(readdirSync(directory)).toEqual([]);
  });
});

test("an uncaught error rejects pending waits and disposal", async () => {
  const cluster = await startCluster({ brokers: 3 });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "orders", partitions: 1 });
  cluster.partition([], [1, 2, 3]);
  const waiting = expect(varve.send("orders", { value: "never" })).rejects.toThrow("closed");
  varve.producer({ deliveryTimeoutMs: 100 }).post("orders", { value: "late" }, () => {
    throw new TypeError("not so");
  });
  await waiting;
  await expect(cluster.restart(1)).rejects.toThrow("client failed: TypeError: not so");
  await expect(cluster[Symbol.asyncDispose]()).rejects.toThrow("client failed: TypeError: not so");
});

test("after disposal a client can still be closed, and other calls throw", async () => {
  const cluster = await startCluster({ brokers: 1 });
  const varve = await cluster.connect();
  await cluster[Symbol.asyncDispose]();
  await varve.close();
  await expect(cluster.connect()).rejects.toThrow("the cluster has been disposed");
});

test("an invalid broker count or node id is reported", async () => {
  await expect(startCluster({ brokers: 10 })).rejects.toThrow("1 to 9 brokers, not 10");
  await using cluster = await startCluster({ brokers: 1 });
  expect(() => cluster.kill(2)).toThrow("there is no node 2; node ids are 1 to 1");
});

test.each([{ clock: "real" }, { clock: "virtual" }, { disk: "folder" }] as const)(
  "a cluster with %o runs under fake timers",
  async (options) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    await using cluster = await startCluster({ brokers: 1, ...options });
    const varve = await cluster.connect();
    await cluster.run(varve.admin.createTopic({ name: "orders", partitions: 1 }));
    const sent = await cluster.run(sendAll(varve, "orders", "order", 2));
    expect(await cluster.run(valuesOf(varve, "orders"))).toEqual(sent);
    expect(vi.getTimerCount()).toBe(0);
  },
);
