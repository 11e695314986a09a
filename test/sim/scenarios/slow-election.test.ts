// The active controller dies while the only voter that can succeed it has a slow disk.

import { test } from "vitest";
import { degrade } from "../faults/gray-failures.ts";
import { inHangCluster } from "./hung-node-world.ts";

const fsyncMs = 2_000;

test.for([1, 2])("a voter with the longest log is elected although its fsyncs take seconds, seed %i", (seed) =>
  inHangCluster({ seed }, async (cluster) => {
    const { world, servers, observer, bystander } = cluster;
    const active = observer.activeController!;
    const behind = servers.find((server) => server !== active && server !== bystander)!;
    const heal = degrade(cluster, behind, { kind: "cut-link", peer: active });
    // The demotion that follows is an entry that the other end of the link misses.
    await world.runUntil(() => cluster.logged("broker demoted") > 0, 15_000);
    degrade(cluster, bystander, { kind: "slow-fsync", delayMs: fsyncMs });
    active.holdDown();
    heal();
    // Its vote and its first entry take two fsyncs each.
    await world.runUntil(() => observer.activeController === bystander, 5 * fsyncMs);
    const isLed = () => cluster.partitions().every(({ leader }) => leader !== undefined && leader !== active.nodeId);
    await world.runUntil(isLed, 15 * fsyncMs);
  }),
);
