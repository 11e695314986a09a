// The steps of docs/scaling.md, "Growing one node into a cluster".

import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers } from "../server-plans.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";
import { numbered, readAll, sendAll, start, stop } from "./steps.ts";

const values = numbered("v", 100);

test.each([
  { seed: 1, hasSnapshot: false, crashAfterMs: undefined },
  { seed: 2, hasSnapshot: true, crashAfterMs: undefined },
  { seed: 3, hasSnapshot: false, crashAfterMs: 0 },
  { seed: 4, hasSnapshot: false, crashAfterMs: 100 },
])(
  "one node grows to three controllers and survives losing its disk: %o",
  async ({ seed, hasSnapshot, crashAfterMs }) => {
    const plans = planServers([bothRoles, bothRoles, bothRoles], "", () => settings);
    const voters = plans[0]!.config["controller.quorum.voters"];
    Object.assign(plans[0]!.config, { "controller.quorum.voters": [] });
    const scenario = async (cluster: SmallCluster) => {
      const { world, servers, joiners, varve, serverErrors } = cluster;
      const { admin } = varve;
      const first = servers[0]!;
      const until = async (isDone: () => Promise<boolean>) => {
        for (let tries = 0; !(await world.run(isDone(), 60_000)); tries++) {
          expect(tries).toBeLessThan(100);
          await world.runFor(300);
        }
      };
      await world.run(admin.createTopic({ name: "t" }));
      await sendAll(cluster, "t", values);
      await world.run(admin.groups.seek("g", { offset: 7 }, { topics: ["t"] }));
      // A snapshot follows 1,000 records; each change writes two.
      for (let at = 1; hasSnapshot && at <= 510; at++) {
        await world.run(admin.alterConfigs("t", { set: { "retention.bytes": `${at}GiB`, "retention.ms": `${at}d` } }));
      }

      const { clusterId } = await world.run(admin.describeCluster());
      first.stop();
      for (const { config } of plans)
        Object.assign(config, { "cluster.id": clusterId, "controller.quorum.voters": voters });
      for (const joiner of joiners) joiner.start();
      await world.runUntil(() => first.isUp, 60_000);
      await world.runFor(3_000);
      await sendAll(cluster, "t", ["growing"]);
      expect(joiners.map(({ isUp }) => isUp)).toEqual([false, false]);
      expect(joiners[0]!.node.logBook.text()).toContain("varve controller add 2@");

      for (const joiner of joiners) {
        await world.run(admin.addController(joiner.nodeId, `${joiner.name}:7071`), 60_000);
        if (crashAfterMs === undefined) continue;
        await world.runFor(crashAfterMs);
        for (const server of [first, ...joiners]) server.kill("power");
        await world.runUntil(() => first.isUp && joiner.isUp, 60_000);
      }
      await world.runUntil(() => joiners.every(({ isUp }) => isUp), 60_000);
      await until(async () => (await admin.describeHealth()).controllers.length === 3);
      await world.run(admin.reassignPartitions([{ topic: "t", partition: 0, replicas: [1, 2, 3] }]));
      // Health does not count the replicas that a move is still copying.
      await until(async () => (await admin.describeTopic("t")).partitions[0]!.inSyncReplicas.length === 3);
      await until(async () => (await admin.describeHealth()).underReplicated.count === 0);

      await stop(cluster, first);
      await sendAll(cluster, "t", ["grown"]);
      expect(await world.run(admin.groups.offsets("g"))).toMatchObject([{ offset: 7 }]);
      first.loseDisk();
      await start(cluster, first);
      expect(await readAll(cluster, "t")).toEqual([...values, "growing", "grown"]);
      expect(first.view?.controller?.image.topicIds.has("t")).toBe(true);
      expect(serverErrors).toEqual([]);
    };
    await inPlannedCluster(seed, plans, noFaults, scenario, 2);
  },
);
