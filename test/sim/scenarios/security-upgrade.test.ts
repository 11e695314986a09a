// A rolling upgrade to the feature level that stores users.

import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { securePlan, superUserAdmin } from "./secure-world.ts";
import { inPlannedCluster } from "./small-world.ts";

test.each([1, 2])("a cluster at level %i stores users once its last node is upgraded", (level) => {
  const plans = securePlan({ "feature.level.max": level });
  return inPlannedCluster(1, plans, noFaults, async (cluster) => {
    const { world, servers, observer, serverErrors, awaitHealthy } = cluster;
    for (const server of servers) {
      expect(observer.committed!.image).toMatchObject({ featureLevel: level, users: { size: 0 } });
      Object.assign(plans[server.nodeId - 1]!.config, { "feature.level.max": 3 });
      server.stop();
      await world.runFor(8_000);
      await awaitHealthy();
    }
    const security = await superUserAdmin(cluster);
    await world.run(security.createUser("alice", "secret"));
    expect(await world.run(security.listUsers())).toMatchObject([{ name: "alice" }, { name: "root" }]);
    expect(serverErrors).toEqual([]);
  });
});
