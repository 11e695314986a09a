// The active controller's fsync hangs while it writes an admin change, so it loses its leadership.

import { type Admin, connect } from "@varve/client";
import { expect, test } from "vitest";
import { degrade } from "../faults/gray-failures.ts";
import { bothRoles } from "../server-plans.ts";
import { type HangCluster, inHangCluster } from "./hung-node-world.ts";

/** Hangs the active controller's disk. @returns an admin whose requests go through another node. */
async function beginHandover(cluster: HangCluster): Promise<Admin> {
  const { world, bystander, ports } = cluster;
  const { admin } = await world.run(connect(`${bystander.name}:7070`, { ports, onWarning: () => {} }));
  degrade(cluster, cluster.observer.activeController!, { kind: "stalled-disk" });
  return admin;
}

test.each([
  ["a controller", [bothRoles, bothRoles, bothRoles]],
  ["no controller", [bothRoles, bothRoles, bothRoles, ["broker"] as const]],
])("a topic is created through a node with %s", (_, shape) =>
  inHangCluster({ shape }, async (cluster) => {
    const admin = await beginHandover(cluster);
    const { topicId } = await cluster.world.run(admin.createTopic({ name: "new", partitions: 6 }));
    expect(cluster.observer.topic("new")?.topicId).toBe(topicId);
  }),
);

test("a partition is moved", () =>
  inHangCluster({}, async (cluster) => {
    const replicas = cluster.servers
      .filter((server) => server !== cluster.observer.activeController)
      .map(({ nodeId }) => nodeId);
    const admin = await beginHandover(cluster);
    const outcomes = await cluster.world.run(admin.reassignPartitions([{ topic: "t", partition: 0, replicas }]));
    expect(outcomes).toMatchObject([{ kind: "ok" }]);
    await cluster.world.runFor(5_000);
    expect(cluster.partitions()[0]).toMatchObject({ replicas });
  }));

test("a topic's config is changed", () =>
  inHangCluster({}, async (cluster) => {
    const admin = await beginHandover(cluster);
    await cluster.world.run(admin.alterConfigs("t", { set: { "retention.ms": 7_200_000 } }));
    expect(cluster.observer.topic("t")?.config["retention.ms"]).toBe(7_200_000);
  }));

test("a topic is deleted", () =>
  inHangCluster({}, async (cluster) => {
    const admin = await beginHandover(cluster);
    await cluster.world.run(admin.deleteTopic("t"));
    expect(cluster.observer.topic("t")).toBeUndefined();
  }));
