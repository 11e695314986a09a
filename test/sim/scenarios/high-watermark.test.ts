// A leader restarts while its only follower is down.

import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { planServers } from "../server-plans.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";
import { numbered, readAll, sendAll, start, stop } from "./steps.ts";

const values = numbered("v", 1_000);

function withFollowerDown(scenario: (cluster: SmallCluster, leader: SupervisedServer) => Promise<void>): Promise<void> {
  const config = { ...settings, "log.retention.check.interval.ms": 1_000 };
  const plans = planServers([["controller"], ["broker"], ["broker"]], "dmFydmUtc21hbGwtd29ybA", () => config);
  return inPlannedCluster(1, plans, noFaults, async (cluster) => {
    const { world, varve, servers, serverErrors } = cluster;
    await world.run(varve.admin.createTopic({ name: "t", replicationFactor: 2, config: { "retention.ms": "-1" } }));
    // Old enough for the default retention to delete them.
    const records = values.map((value) => ({ value, timestamp: 1 }));
    await world.run(varve.send("t", records));
    await stop(cluster, servers[2]!);
    await scenario(cluster, servers[1]!);
    expect(serverErrors).toEqual([]);
  });
}

test("committed records stay readable after a clean restart", () =>
  withFollowerDown(async (cluster, leader) => {
    await stop(cluster, leader);
    await start(cluster, leader);
    expect(await readAll(cluster, "t")).toEqual(values);
  }));

test("checkpointed records stay readable after a power failure", () =>
  withFollowerDown(async (cluster, leader) => {
    await cluster.world.runFor(6_000);
    leader.kill("power");
    await cluster.world.runUntil(() => leader.isUp, 60_000);
    expect(await readAll(cluster, "t")).toEqual(values);
  }));

test("a broker that waits for metadata keeps the checkpoint and applies no default retention", () =>
  withFollowerDown(async (cluster, leader) => {
    const controller = cluster.servers[0]!;
    await stop(cluster, leader);
    await stop(cluster, controller);
    leader.start();
    await cluster.world.runFor(12_000);
    leader.kill("power");
    await start(cluster, controller);
    await start(cluster, leader);
    expect(await readAll(cluster, "t")).toEqual(values);
  }));

test("a corrupt checkpoint is ignored", () =>
  withFollowerDown(async (cluster, leader) => {
    await stop(cluster, leader);
    leader.node.disk.flipBit("replication-offset-checkpoint", 30);
    await start(cluster, leader);
    await start(cluster, cluster.servers[2]!);
    await sendAll(cluster, "t", ["next"]);
    expect(await readAll(cluster, "t")).toEqual([...values, "next"]);
  }));
