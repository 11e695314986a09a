// A test cluster stays inside its process, and on the virtual clock a seed repeats its run.

import { lookup } from "node:dns/promises";
import { connect } from "node:net";
import { expect, test } from "vitest";
import { banRealNetwork } from "../../../../test/support/real-network.ts";
import { type ClusterOptions, startCluster } from "../src/index.ts";

/** Sends before and after a node's restart. A node dials its neighbour as it starts, and every few seconds. */
async function runThroughRestart(options: ClusterOptions, waitMs: number) {
  await using cluster = await startCluster({ brokers: 3, ...options });
  const varve = await cluster.connect({ onWarning() {} });
  const records = ["a", "b", "c", "d"].map((key) => ({ key, value: key }));
  await cluster.run(varve.admin.createTopic({ name: "orders", partitions: 3 }));
  const before = await cluster.run(varve.send("orders", records));
  await cluster.pass(waitMs);
  cluster.kill(2);
  await cluster.restart(2);
  const after = await cluster.run(varve.send("orders", records));
  return { receipts: [...before, ...after], logs: [1, 2, 3].map((node) => cluster.log(node)), endMs: cluster.now() };
}

test("the ban stops and records a look-up and a connection", () => {
  using ban = banRealNetwork();
  expect(() => lookup("localhost")).toThrow("the real network is banned");
  expect(() => connect({ host: "127.0.0.1", port: 0 })).toThrow("the real network is banned");
  expect([...ban.attempts]).toEqual(["lookup localhost", "connect 127.0.0.1:0"]);
});

test("a seed repeats the logs and receipts of three brokers through a kill, without the real network", async () => {
  using ban = banRealNetwork();
  const run = (seed: number) => runThroughRestart({ clock: "virtual", seed }, 60_000);
  const first = await run(7);
  const other = await run(8);
  expect([...ban.attempts]).toEqual([]);
  expect(await run(7)).toEqual(first);
  expect(other.logs).not.toEqual(first.logs);
});

test("the nodes of a cluster on the real clock dial each other only in memory", async () => {
  using ban = banRealNetwork();
  const { receipts } = await runThroughRestart({ clock: "real" }, 0);
  expect(receipts).toHaveLength(8);
  expect([...ban.attempts]).toEqual([]);
});

test("a mirror on the virtual clock does not dial its Kafka source", async () => {
  using ban = banRealNetwork();
  await using cluster = await startCluster({ brokers: 1, clock: "virtual" });
  const varve = await cluster.connect({ onWarning() {} });
  const creating = varve.admin.mirrors.create({ name: "old", from: "kafka://127.0.0.1:9092" });
  await expect(cluster.run(creating)).rejects.toThrow("connection refused");
  expect([...ban.attempts]).toEqual([]);
});
