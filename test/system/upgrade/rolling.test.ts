// Rolls a cluster of the release before feature levels to this tree, node by node, under load from the old SDK.
// Nodes 1 and 2 have both roles, node 3 is a controller only, node 4 a broker only.

import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect, type Varve } from "@varve/client";
import { failureOf, supportedFeatureLevels } from "@varve/model";
import { expect, onTestFinished, test } from "vitest";
import { kafkaBrokers, kafkaSend } from "../../support/clients/kafka-client.ts";
import { bareEnvironment, varve as currentCli } from "../../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";
import { readAll, startLoad } from "./load.ts";
import { extractRelease, hasRelease, releaseCommit } from "./release.ts";

const roles = ["broker,controller", "broker,controller", "controller", "broker", "broker"];
const highestLevel = supportedFeatureLevels.max;
const patiently = { timeout: 60_000, interval: 200 };
const compact = { "cleanup.policy": "compact" };
const quickCleaner = { "log-cleaner-backoff-ms": 200 };
const gatedCalls: readonly ((varve: Varve) => Promise<unknown>)[] = [
  ({ admin }) => admin.createTopic({ name: "early", config: compact }),
  ({ admin }) => admin.alterConfigs("table", { set: { "delete.retention.ms": 1 } }),
  ({ admin }) => admin.groups.offsets("billing"),
];

async function planCluster() {
  const directory = mkdtempSync(join(tmpdir(), "varve-upgrade-"));
  const addresses = await freeAddresses(4 * roles.length);
  const address = (id: number, kind: "client" | "cluster" | "http" | "kafka") =>
    addresses[4 * (id - 1) + ["client", "cluster", "http", "kafka"].indexOf(kind)]!;
  const nodes = roles.map(
    (role, at) =>
      new VersionedNode({
        "node-id": at + 1,
        roles: role,
        "cluster-id": "AAAAAAAAAAAAAAAAAAAAAQ",
        "data-dir": join(directory, `node-${at + 1}`),
        "journal-file-bytes": 1_048_576,
        listener: address(at + 1, "client"),
        "cluster-listener": address(at + 1, "cluster"),
        "http-listener": address(at + 1, "http"),
        "controller-quorum-voters": [1, 2, 3].map((id) => `${id}@${address(id, "cluster")}`).join(","),
      }),
  );
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop("SIGKILL")));
    rmSync(directory, { recursive: true, force: true });
  });
  const metrics = async (id: number) => (await fetch(`http://${address(id, "http")}/metrics`)).text();
  return {
    directory,
    release: await extractRelease(directory),
    node: (id: number) => nodes[id - 1]!,
    address,
    metrics,
  };
}

test("a rolling upgrade loses no record and enables compaction, groups and Kafka at its end", {
  timeout: 400_000,
}, async ({ skip }) => {
  skip(!hasRelease(), `commit ${releaseCommit} is not in this clone; run git fetch --unshallow`);
  const { directory, release, node, address, metrics } = await planCluster();
  await Promise.all([1, 2, 3, 4].map((id) => node(id).start(release.cli)));
  const bootstrap = [1, 2, 4].map((id) => address(id, "client")).join(",");
  await using old = await release.connect(bootstrap);
  const oldCli = (...args: string[]) =>
    promisify(execFile)(process.execPath, [release.cli, ...args], {
      env: { ...bareEnvironment(), VARVE_BOOTSTRAP: bootstrap },
    });
  const restart = async (id: number, cli: string, signal: "SIGTERM" | "SIGKILL" = "SIGTERM") => {
    await node(id).stop(signal);
    await node(id).start(cli, cli === currentCli ? { ...quickCleaner, "kafka-listener": address(id, "kafka") } : {});
    await expect.poll(async () => (await old.admin.describeHealth()).underReplicated.count, patiently).toBe(0);
  };
  const expectGated = async (cause: RegExp) => {
    for (const call of gatedCalls) {
      const attempt = async () => {
        await using client = await connect(address(4, "client"));
        return await call(client).catch(failureOf);
      };
      // The client may turn to an old broker, which words its rejection differently.
      await expect
        .poll(attempt, patiently)
        .toEqual({ code: "UNSUPPORTED_VERSION", message: expect.stringMatching(cause) });
    }
  };

  await old.admin.createTopic({ name: "load", partitions: 3, replicationFactor: 3 });
  await old.admin.createTopic({
    name: "table",
    partitions: 1,
    replicationFactor: 3,
    config: { "segment.bytes": 4096 },
  });
  const row = (at: number) => ({ key: at === 0 ? "once" : `k${at % 3}`, value: String(at).padEnd(1000) });
  for (let at = 0; at < 40; at += 1) await old.send("table", row(at));
  const load = startLoad(old, "load");

  await restart(4, currentCli);
  await expectGated(/node [123], the active controller, runs an older version/);
  await restart(1, currentCli, "SIGKILL");
  await restart(2, currentCli);
  await expectGated(/: node 3(, the active controller| supports only level 1)/);

  // Node 1 is rolled back: what it reported earlier must not count.
  await restart(1, release.cli);
  await restart(3, currentCli);
  // The active controller must be a new one. Node 1 could win the election if it came back at once.
  await node(1).stop("SIGTERM");
  await expect.poll(async () => (await old.admin.describeHealth()).controllerId, patiently).toBeOneOf([2, 3]);
  await restart(1, release.cli);
  await expectGated(/: node 1 supports only level 1/);
  // Broker 1 cannot verify its log, which must not stall a move that drops the other replicas.
  await old.admin.createTopic({ name: "shrunk", partitions: 1, replicationFactor: 3 });
  await old.admin.reassignPartitions([{ topic: "shrunk", partition: 0, replicas: [1] }]);
  await expect
    .poll(async () => (await old.admin.describeTopic("shrunk")).partitions[0]!.replicas, patiently)
    .toEqual([1]);
  expect(await metrics(2)).toContain("varve_feature_level 1\n");
  await expect(kafkaBrokers(address(4, "kafka"))).rejects.toThrow(/connection/i);
  await restart(1, currentCli);
  for (const id of [1, 2, 3, 4])
    await expect.poll(() => metrics(id), patiently).toContain(`varve_feature_level ${highestLevel}\n`);

  // Broker 4 registered with an old controller, and broker 2 at level 1. Neither has restarted since.
  const kafkaAddresses = [1, 2, 4].map((id) => address(id, "kafka"));
  for (const seed of kafkaAddresses)
    await expect.poll(() => kafkaBrokers(seed), patiently).toBe(kafkaAddresses.join(","));
  await old.admin.createTopic({ name: "mixed" });
  await kafkaSend(address(4, "kafka"), "mixed", "from kafkajs");
  expect((await readAll(old, "mixed")).get("0@0")).toBe("from kafkajs");

  await using current = await connect(bootstrap);
  await current.admin.alterConfigs("table", { set: compact });
  await expect.poll(async () => (await readAll(old, "table")).size, patiently).toBeLessThan(10);

  // The old version can neither join with a new directory nor open an upgraded one.
  await expect(node(5).start(release.cli)).rejects.toThrow(
    `feature level ${highestLevel}, but broker 5 supports only level 1`,
  );
  await expect(restart(4, release.cli)).rejects.toThrow(/exit code 73: .*data directory has format 2/s);
  await restart(4, currentCli);
  await node(3).stop("SIGTERM");
  const newDisk = { "data-dir": join(directory, "empty") };
  // An old controller may report that it serves before its replay reaches the level.
  await Promise.allSettled([node(3).start(release.cli, newDisk)]);
  await expect.poll(() => node(3).exit, patiently).toContain("this version does not know");
  await node(3).start(currentCli, newDisk);

  const acked = await load.stop();
  expect(acked.size).toBeGreaterThan(0);
  expect(await readAll(old, "load")).toEqual(acked);
  const table = await readAll(old, "table");
  for (const at of [0, 37, 38, 39]) expect(table.get(`0@${at}`)).toBe(row(at).value);
  await oldCli("cluster", "health", "--wait");
  expect((await oldCli("topic", "ls")).stdout).toContain("table");

  expect(await current.admin.describeHealth()).toMatchObject({ featureLevel: highestLevel });
  const consumed = await Array.fromAsync(
    current.consume("load", { group: "billing", from: "earliest", until: "end" }),
    (record) => record.text(),
  );
  expect(consumed.sort()).toEqual([...acked.values()].sort());
  for (let at = 0; at < 7; at += 1) await old.send("load", row(at));
  const scrapeBrokers = async () => (await Promise.all([1, 2, 4].map(metrics))).join("").match(/^varve_group_lag.*/gm);
  await expect.poll(scrapeBrokers, patiently).toEqual(['varve_group_lag{group="billing",topic="load"} 7']);
});
