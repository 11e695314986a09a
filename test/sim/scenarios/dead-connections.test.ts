// Writes, groups and jobs resume soon after connections die silently, or DNS does.

import { expect, test } from "vitest";
import { degrade } from "../faults/gray-failures.ts";
import { inTraffic, longest } from "./traffic-world.ts";

test.each([
  ["the client", "client"],
  ["one node", "n2"],
  ["all nodes and the client", undefined],
])("the silently dropped connections of %s are replaced", (_, host) =>
  inTraffic({}, async ({ world, measure }) => {
    world.network.breakConnections("silent", host);
    expect(longest(await measure(6_000))).toBeLessThan(5_500);
  }),
);

test("a node that was cut off leads again without a stall", () =>
  inTraffic({}, async (cluster) => {
    const { world, varve, bystander, measure, partitions } = cluster;
    const heal = degrade(cluster, bystander, { kind: "isolated" });
    world.network.cut("client", bystander.name);
    await measure(16_000);
    // The node returns with a new IP address.
    world.network.breakConnections("silent", bystander.name);
    heal();
    world.network.healAll();
    for (let seconds = 0; !partitions().some(({ leader }) => leader === bystander.config["node.id"]); seconds += 1) {
      expect(seconds).toBeLessThan(60);
      if (seconds >= 5) void varve.admin.electLeaders().catch(() => {});
      expect(longest(await measure(1_000))).toBeLessThan(1_000);
    }
    expect(longest(await measure(3_000))).toBeLessThan(1_000);
  }));

test("the active controller's death is survived without DNS", () =>
  inTraffic({}, async (cluster) => {
    for (const server of cluster.servers) degrade(cluster, server, { kind: "dead-dns" });
    cluster.world.network.setDns("client", "down");
    cluster.observer.activeController!.node.pause(60_000);
    expect(longest(await cluster.measure(5_000))).toBeLessThan(5_000);
  }));
