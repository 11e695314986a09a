// A disk stalls without returning errors.

import { expect, test } from "vitest";
import type { SupervisedServer } from "../supervised-server.ts";
import { inSmallCluster } from "./small-world.ts";

test("when the leader's disk stalls, another replica takes over and writes resume", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    await inSmallCluster(seed, 3, async ({ world, varve, observer, serverErrors }) => {
      const topic = { name: "t", replicationFactor: 3, config: { "min.insync.replicas": 2 } } as const;
      await world.run(varve.admin.createTopic(topic), 60_000);
      await world.run(varve.send("t", { value: "first" }), 60_000);
      const leader = observer.someLeader(world.random.stream("leader")) as SupervisedServer;
      leader.node.disk.stall(120_000);
      await world.run(varve.send("t", { value: "second" }), 30_000);
      expect(observer.someLeader(world.random.stream("leader"))).not.toBe(leader);
      expect(serverErrors).toEqual([]);
    });
  }
});
