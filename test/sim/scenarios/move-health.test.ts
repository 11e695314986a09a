// Moves around brokers that are down, and what health says about moves and placements.

import { healthProblems } from "@varve/client/tooling";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers, type Roles } from "../server-plans.ts";
import { findings, untilDone } from "./growing-cluster.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";
import { numbered, readAll, sendAll, start, stop } from "./steps.ts";

const values = numbered("v".repeat(2_000), 100);
const freeBytesMin = 8_000_000;

/** One broker per entry of `racks`, of which the first three are controllers. */
function inRacks(racks: readonly string[], scenario: (cluster: SmallCluster) => Promise<void>): Promise<void> {
  const shape = racks.map((_, at): Roles => (at < 3 ? bothRoles : ["broker"]));
  const settingsOf = (_: string, at: number) => ({
    ...settings,
    "broker.rack": racks[at]!,
    "disk.free.bytes": freeBytesMin,
  });
  return inPlannedCluster(1, planServers(shape, "dmFydmUtc21hbGwtd29ybA", settingsOf), noFaults, async (cluster) => {
    await scenario(cluster);
    expect(cluster.serverErrors).toEqual([]);
  });
}

const stateOf = ({ observer }: SmallCluster) => observer.topic("t")!.partitions.get(0)!;

function move({ world, varve }: SmallCluster, replicas: readonly number[], throttleBytesPerSecond = 0) {
  const change = { topic: "t", partition: 0, replicas, throttleBytesPerSecond };
  return world.run(varve.admin.reassignPartitions([change]), 60_000);
}

async function createOn(cluster: SmallCluster, replicas: readonly number[]): Promise<void> {
  const topic = { name: "t", partitions: 1, replicationFactor: 3, config: { "min.insync.replicas": 2 } };
  await cluster.world.run(cluster.varve.admin.createTopic(topic));
  await move(cluster, replicas);
  await cluster.awaitHealthy();
  await sendAll(cluster, "t", values);
}

test("a decommission ends, and unblocks writes, while a second replica is down", () =>
  inRacks(["", "", "", "", ""], async (cluster) => {
    await createOn(cluster, [1, 4, 5]);
    for (const server of cluster.servers.slice(3)) await stop(cluster, server);
    await cluster.world.runFor(1_000);
    await cluster.world.run(cluster.varve.admin.balancing.decommission([4]), 60_000);
    await untilDone(cluster);
    expect(stateOf(cluster).replicas).toEqual(expect.arrayContaining([1, 5]));
    expect(stateOf(cluster).inSyncReplicas).toHaveLength(2);
    await sendAll(cluster, "t", ["later"]);
    expect(await readAll(cluster, "t")).toEqual([...values, "later"]);
  }));

test("a throttled move is no problem, but one that will fill its target is a warning", () =>
  inRacks(["", "", "", ""], async (cluster) => {
    const { world, varve, servers } = cluster;
    await createOn(cluster, [1, 2, 3]);
    await move(cluster, [1, 2, 4], 1_000);
    await world.runFor(1_000);
    const health = await world.run(varve.admin.describeHealth());
    expect(stateOf(cluster).addingReplicas).toEqual([4]);
    expect(healthProblems(health)).toEqual([]);
    expect(health.findings).toEqual([]);
    const { disk } = servers[3]!.node;
    disk.capacityBytes = disk.usedBytes + 1.5 * freeBytesMin + 10_000;
    expect(await findings(cluster)).toMatchObject([{ kind: "move-fills-disk", severity: "warning" }]);
  }));

test("health warns of fewer replicas than min.insync.replicas", () =>
  inRacks(["", "", ""], async (cluster) => {
    await createOn(cluster, [1, 2, 3]);
    await move(cluster, [2]);
    await cluster.awaitHealthy();
    expect(await findings(cluster)).toMatchObject([
      { kind: "replicas-below-min-isr", what: expect.stringContaining("t-0") },
    ]);
  }));

test("health names partitions whose writes depend on one rack, until a balance spreads them", () =>
  inRacks(["a", "b", "c", "c"], async (cluster) => {
    const { world, varve, servers } = cluster;
    await stop(cluster, servers[0]!);
    await world.runFor(1_000);
    await world.run(varve.admin.createTopic({ name: "t", partitions: 2, replicationFactor: 3 }), 60_000);
    await start(cluster, servers[0]!);
    await cluster.awaitHealthy();
    expect(await findings(cluster)).toMatchObject([
      { kind: "single-rack-dependency", what: expect.stringContaining("(t-0, t-1)") },
    ]);
    await world.run(varve.admin.balancing.balance(), 60_000);
    await untilDone(cluster);
    expect(await findings(cluster)).toEqual([]);
  }));

test("health's advice gives a leader to a partition whose only replica is on a dead broker", () =>
  inRacks(["", "", ""], async (cluster) => {
    const { world, varve, servers } = cluster;
    const elect = () => world.run(varve.admin.electLeaders([{ topic: "t", partition: 0 }], "unclean"), 60_000);
    // The topic stays empty, since the invariants allow no loss of committed records.
    await world.run(varve.admin.createTopic({ name: "t", partitions: 1, replicationFactor: 1 }));
    await move(cluster, [2]);
    await world.runFor(2_000);
    await stop(cluster, servers[1]!);
    await world.runFor(2_000);
    const problems = healthProblems(await world.run(varve.admin.describeHealth(), 60_000));
    expect(problems.find(({ what }) => what.includes("no leader"))!.next).toContain("first `varve partition move`");
    expect(await elect()).toMatchObject([{ failure: { message: expect.stringContaining("`varve partition move`") } }]);

    await move(cluster, [1]);
    expect(await elect()).toMatchObject([{ value: { leader: 1 } }]);
    await world.runUntil(() => stateOf(cluster).replicas.length === 1, 10_000);
    await sendAll(cluster, "t", ["later"]);
    expect(await readAll(cluster, "t")).toEqual(["later"]);
  }));
