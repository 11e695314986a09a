// All replicas of a durability=replicated topic crash, and only one keeps its page cache.

import { expect, test } from "vitest";
import { inSmallCluster } from "./small-world.ts";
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
