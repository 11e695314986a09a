// The last eligible replica of a durability=replicated topic loses power, and another one keeps its
// page cache.

import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { planServers } from "../server-plans.ts";
import { inPlannedCluster, inSmallCluster, settings } from "./small-world.ts";
import { numbered, readAll, sendAll } from "./steps.ts";

test.each([
  { survivor: 0, gapMs: 3_000 },
  { survivor: 1, gapMs: 10_000 },
  { survivor: 2, gapMs: 3_000 },
  { survivor: 0, gapMs: 0 },
  { survivor: 1, gapMs: 0 },
  { survivor: 2, gapMs: 0 },
])("the most complete log leads in any order of return: %o", ({ survivor, gapMs }) =>
  inSmallCluster(1 + survivor, 3, async (cluster) => {
    const { world, varve, servers, serverErrors, awaitHealthy } = cluster;
    await world.run(varve.admin.createTopic({ name: "t", replicationFactor: 3, config: { durability: "replicated" } }));
    await sendAll(cluster, "t", ["synced"]);
    await world.runFor(12_000);
    const values = numbered("x".repeat(1_000), 50);
    await sendAll(cluster, "t", values);
    for (const [at, server] of servers.entries()) server.kill(at === survivor ? "process" : "power", 100 + at * gapMs);
    await awaitHealthy();
    expect((await readAll(cluster, "t")).length).toBe(1 + values.length);
    expect(serverErrors).toEqual([]);
  }),
);

test.each([0, 10])(
  "a running replica with an unsynced log leads, if the restarted leader had fsynced %i records",
  (synced) => {
    const config = { ...settings, "replica.lag.time.max.ms": 500 };
    const plans = planServers([["controller"], ["broker"], ["broker"]], "dmFydmUtc21hbGwtd29ybA", () => config);
    return inPlannedCluster(1, plans, noFaults, async (cluster) => {
      const { world, varve, servers, observer, serverErrors, awaitHealthy } = cluster;
      const topicConfig = { durability: "replicated", "min.insync.replicas": "1" };
      await world.run(varve.admin.createTopic({ name: "t", replicationFactor: 2, config: topicConfig }));
      const state = () => observer.topic("t")!.partitions.get(0)!;
      const leader = observer.server(state().leader!)!;
      const follower = servers.find((server) => server.isBroker && server !== leader)!;
      const values = numbered("x".repeat(1_000), 20);
      for (const [at, value] of values.entries()) {
        await sendAll(cluster, "t", [value]);
        if (at + 1 === synced) for (const { log } of leader.view!.broker!.partitions()) await world.run(log.sync());
      }

      world.network.partition([leader.name], [follower.name]);
      await sendAll(cluster, "t", ["only on the leader"]);
      expect(state().inSyncReplicas).toEqual([leader.nodeId]);

      leader.node.kill("power", "drop");
      // The leader returns before the controller notices, and before the follower's background fsync.
      leader.kill("power", 100);
      world.network.healAll();
      await awaitHealthy();
      expect((await readAll(cluster, "t")).filter((value) => values.includes(value)).length).toBe(values.length);
      expect(serverErrors).toEqual([]);
    });
  },
);
