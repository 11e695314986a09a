// Brokers serve only at the last release's feature level. These are the ways in which a cluster gets there, or must not.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { supportedFeatureLevels, upgradeStep } from "@varve/model";
import { expect, onTestFinished, test } from "vitest";
import { varve as currentCli } from "../../support/processes/server-process.ts";
import { stateOf } from "./frozen/feature.ts";
import { featuresAt } from "./frozen/features.ts";
import { FrozenCluster } from "./frozen/frozen-cluster.ts";
import { thaw } from "./frozen/open.ts";
import { readAll, startLoad } from "./load.ts";
import { extractRelease, hasRelease, level7ReleaseCommit, root } from "./release.ts";

const patiently = { timeout: 90_000, interval: 200 };
const timeout = 400_000;

async function planCluster(level: number): Promise<FrozenCluster> {
  const directory = mkdtempSync(join(tmpdir(), "varve-floor-"));
  const cluster = await FrozenCluster.plan(directory, level);
  onTestFinished(() => cluster.kill().then(() => rmSync(directory, { recursive: true, force: true })));
  return cluster;
}

test("a node that is rolled from 0.4.0 waits and names the step, and 0.4.0 takes its directory back", {
  timeout,
}, async ({ skip }) => {
  skip(
    !hasRelease(level7ReleaseCommit),
    `commit ${level7ReleaseCommit} is not in this clone; run git fetch --unshallow`,
  );
  const cluster = await planCluster(7);
  const release = await extractRelease(cluster.directory, level7ReleaseCommit);
  await cluster.start(release.cli);
  await using old = await release.connect(cluster.bootstrap);
  const health = () => old.admin.describeHealth();
  await expect.poll(health, patiently).toMatchObject({ featureLevel: 7 });
  await old.admin.createTopic({ name: "load", partitions: 3, replicationFactor: 3 });
  const load = startLoad(old, "load");

  const node = cluster.nodes[2]!;
  await node.stop("SIGTERM");
  const outcome = node.start(currentCli).then(
    () => "served",
    () => "never served",
  );
  await expect.poll(() => node.log, patiently).toContain(upgradeStep);
  for (const partition of [0, 1, 2]) await old.send("load", { value: "while it waits", partition });
  expect(await health()).toMatchObject({ featureLevel: 7 });
  expect(node.exit).toBeUndefined();
  await node.stop("SIGTERM");
  expect(await outcome).toBe("never served");

  await node.start(release.cli);
  await expect.poll(health, patiently).toMatchObject({ featureLevel: 7, underReplicated: { count: 0 } });
  const acked = await load.stop();
  const stored = [...(await readAll(old, "load"))];
  expect(new Map(stored.filter(([, value]) => value !== "while it waits"))).toEqual(acked);
  expect(stored).toHaveLength(acked.size + 3);
});

test("a new cluster serves while one of its three nodes is absent, which joins later", { timeout }, async () => {
  // These flags have no gateways, which a node without a broker rejects.
  const cluster = await planCluster(1);
  const [present, third] = [cluster.nodes.slice(0, 2), cluster.nodes[2]!];
  const serving = Promise.all(present.map((node) => node.start(currentCli)));
  // Every controller must confirm that the cluster is new. The third is killed as soon as the quorum has formed.
  third.start(currentCli, { roles: "controller" }).catch(() => {});
  await expect
    .poll(() => present.every(({ log }) => log.includes("metadata loaded")), { ...patiently, interval: 5 })
    .toBe(true);
  await third.stop("SIGKILL");
  await serving;
  await using varve = await connect(cluster.listeners[0]!.client);
  await varve.admin.createTopic({ name: "orders", partitions: 1, replicationFactor: 2 });
  await varve.send("orders", { value: "first" });
  expect(await readAll(varve, "orders")).toEqual(new Map([["0@0", "first"]]));
  expect(await varve.admin.describeHealth()).toMatchObject({ featureLevel: supportedFeatureLevels.max });

  await third.start(currentCli);
  await varve.admin.createTopic({ name: "wide", partitions: 1, replicationFactor: 3 });
});

test("the data of 0.4.0 opens while one node is absent, which joins later", { timeout }, async () => {
  const { cluster, state } = await thaw("0.4.0", 7);
  await Promise.all(cluster.nodes.slice(0, 2).map((node) => node.start(currentCli)));
  await using varve = await connect(cluster.listeners[0]!.client, { auth: cluster.auth, onWarning() {} });
  const site = { cluster, varve, level: 7, tree: root, connect };
  await expect.poll(() => stateOf(featuresAt(7), site), patiently).toEqual(state);
  expect(await varve.send("tail", { value: "without node 3" })).toMatchObject({ offset: 1 });

  await cluster.nodes[2]!.start(currentCli);
  await expect
    .poll(() => varve.admin.describeHealth(), patiently)
    .toMatchObject({ featureLevel: supportedFeatureLevels.max, underReplicated: { count: 0 } });
});
