// A topic that is created while nodes are fenced gains its missing replicas when they return.

import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { planServers } from "../server-plans.ts";
import { findings, grow, inGrowingCluster, untilDone } from "./growing-cluster.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";
import { readAll, sendAll, start, stop } from "./steps.ts";

const plans = planServers(
  [["controller"], ["broker"], ["broker"], ["broker"]],
  "dmFydmUtc21hbGwtd29ybA",
  () => settings,
);

/** Runs `scenario` with a topic `t` that was created while the last `fencedCount` of brokers 2 to 4 were down. */
function withFenced(fencedCount: number, scenario: (cluster: SmallCluster) => Promise<void>): Promise<void> {
  return inPlannedCluster(1, plans, noFaults, async (cluster) => {
    for (const server of cluster.servers.slice(-fencedCount)) await stop(cluster, server);
    await cluster.world.runFor(1_000);
    await cluster.world.run(cluster.varve.admin.createTopic({ name: "t", partitions: 2 }), 60_000);
    await scenario(cluster);
    expect(cluster.serverErrors).toEqual([]);
  });
}

function partitionsOf({ observer }: SmallCluster, name = "t") {
  return [...observer.topic(name)!.partitions.values()].map(({ replicas, inSyncReplicas, targetReplicas }) => ({
    replicas: replicas.toSorted(),
    inSync: inSyncReplicas.length,
    isMoving: targetReplicas.length > 0,
  }));
}

test.each([1, 2])("with %i of three brokers fenced, a new topic takes writes and grows to three replicas", (count) =>
  withFenced(count, async (cluster) => {
    const { world, varve, servers } = cluster;
    await world.run(varve.admin.createPartitions("t", 3), 60_000);
    for (const partition of [0, 1, 2]) await world.run(varve.send("t", { value: "a", partition }), 1_000);
    expect(await findings(cluster)).toContainEqual(
      expect.objectContaining({ kind: "replicas-missing", what: expect.stringContaining("t-0, t-1, t-2") }),
    );
    for (const server of servers.slice(-count)) {
      await start(cluster, server);
      await world.run(varve.send("t", { value: "b" }), 1_000);
    }
    await world.runFor(5_000);
    expect(partitionsOf(cluster)).toEqual(Array(3).fill({ replicas: [2, 3, 4], inSync: 3, isMoving: false }));
    expect((await findings(cluster)).map(({ kind }) => kind)).not.toContain("replicas-missing");
    expect(await readAll(cluster, "t")).toHaveLength(3 + count);
  }),
);

test("an explicit factor and an operator's later reassignment stay as they are", () =>
  withFenced(1, async (cluster) => {
    const { world, varve, servers } = cluster;
    await world.run(varve.admin.createTopic({ name: "pair", partitions: 1, replicationFactor: 2 }), 60_000);
    await sendAll(cluster, "t", ["a"]);
    await world.run(varve.admin.reassignPartitions([{ topic: "t", partition: 0, replicas: [2, 3] }]), 60_000);
    await start(cluster, servers[3]!);
    await world.runFor(5_000);
    expect(partitionsOf(cluster, "pair")).toMatchObject([{ replicas: [2, 3] }]);
    expect(partitionsOf(cluster)).toMatchObject([{ replicas: [2, 3] }, { replicas: [2, 3, 4] }]);
  }));

test("a decommission replaces the awaited replicas of a broker that never returns", () =>
  inGrowingCluster(1, async (cluster) => {
    const { world, varve, servers } = cluster;
    await stop(cluster, servers[2]!);
    await world.runFor(1_000);
    await world.run(varve.admin.createTopic({ name: "late", partitions: 2 }), 60_000);
    await grow(cluster);
    expect(partitionsOf(cluster, "late")).toMatchObject(Array(2).fill({ inSync: 2, isMoving: true }));
    await world.run(varve.admin.balancing.decommission([3]), 60_000);
    await untilDone(cluster);
    expect(partitionsOf(cluster, "late")).toMatchObject(Array(2).fill({ inSync: 3, isMoving: false }));
  }));
