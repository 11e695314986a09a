// The largest possible ACL listing and log entry pass through simulated servers and their message limits.

import type { AclSpec } from "@varve/client";
import { aclsMax } from "@varve/model";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { securePlan, superUserAdmin } from "../sim/scenarios/secure-world.ts";
import { inPlannedCluster } from "../sim/scenarios/small-world.ts";

test("a cluster full of the largest ACLs lists them, and one filter deletes them for good", () =>
  inPlannedCluster(1, securePlan({}), noFaults, async (cluster) => {
    const { world, servers, serverErrors, awaitHealthy } = cluster;
    const security = await superUserAdmin(cluster);
    const largest = (_: unknown, at: number): AclSpec => ({
      principal: `User:${"u".repeat(255)}`,
      host: "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff",
      operation: "describe",
      resourceType: "transactional-id",
      resourceName: String(at).padStart(255, "0"),
      patternType: "prefixed",
    });
    await world.run(security.createAcls(Array.from({ length: aclsMax }, largest)), 60_000);
    await expect(world.run(security.createAcls([largest(0, aclsMax)]))).rejects.toMatchObject({
      code: "POLICY_VIOLATION",
    });
    expect((await world.run(security.listAcls(), 60_000)).length).toBe(aclsMax);
    expect((await world.run(security.deleteAcls({}), 60_000)).length).toBe(aclsMax);
    for (const server of servers) server.kill("power");
    await awaitHealthy();
    expect(await world.run(security.listAcls(), 60_000)).toEqual([]);
    expect(serverErrors).toEqual([]);
  }));
