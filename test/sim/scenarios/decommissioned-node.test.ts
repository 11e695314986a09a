// A decommissioned broker that is left running stays ready, so it must still bootstrap clients.

import { noFaults } from "@varve/sim";
import { schemas } from "@varve/transport-kafka";
import { expect, test } from "vitest";
import { connectWire } from "../../support/clients/wire-client.ts";
import { bothRoles, planServers, type Roles } from "../server-plans.ts";
import { untilDone } from "./growing-cluster.ts";
import { inPlannedCluster, settings } from "./small-world.ts";
import { start, stop } from "./steps.ts";

const shape: readonly Roles[] = [bothRoles, bothRoles, bothRoles, ["broker"]];
const plans = planServers(shape, "dmFydmUtc21hbGwtd29ybA", (name) => ({
  ...settings,
  "kafka.listener": [`${name}:9092`],
}));

test.each([
  { role: "broker", nodeId: 4, others: [1, 2, 3], advice: "stop this process" },
  { role: "voter", nodeId: 1, others: [2, 3, 4], advice: "is still a controller" },
])("a decommissioned $role directs Kafka clients to the others, and logs what to do", ({ nodeId, others, advice }) =>
  inPlannedCluster(1, plans, noFaults, async (cluster) => {
    const { world, varve, servers, ports } = cluster;
    await world.run(varve.admin.balancing.decommission([nodeId]));
    await untilDone(cluster);
    await world.runFor(30_000);
    await world.run(varve.admin.createTopic({ name: "late", partitions: 3, replicationFactor: 3 }));
    await world.runFor(500);

    using wire = await world.run(connectWire(ports.tcp, `n${nodeId}:9092`));
    const { brokers, controllerId, topics } = await world.run(
      wire.call(schemas.Metadata, 12, { topics: [{ name: "late" }] }),
    );
    expect(brokers.map(({ host }) => host)).toEqual(others.map((id) => `n${id}`));
    expect(others).toContain(controllerId);
    expect(topics[0]!.partitions.map(({ leaderId }) => leaderId).sort()).toEqual(others);

    const log = servers[nodeId - 1]!.node.logBook.text();
    expect(log.match(/stop this process|is still a controller|second process/g)).toEqual([advice]);
    expect(cluster.serverErrors).toEqual([]);
  }),
);

test("a broker that is decommissioned before it has seen its own registration still starts", () =>
  inPlannedCluster(1, plans, noFaults, async (cluster) => {
    const { world, varve, servers } = cluster;
    const server = servers[3]!;
    const registrations = () => server.node.logBook.text().match(/this broker is registered/g)!.length;
    await stop(cluster, server);
    server.start();
    await world.runUntil(() => registrations() === 2, 60_000);
    world.network.partition(["n4"], ["n1", "n2", "n3"]);
    await world.runFor(20_000);
    await world.run(varve.admin.balancing.decommission([4]));
    await untilDone(cluster);
    await world.runFor(30_000);
    expect(server.isUp).toBe(false);
    for (const other of ["n1", "n2", "n3"]) world.network.heal("n4", other);
    await world.runUntil(() => server.isUp, 60_000);
    expect(cluster.serverErrors).toEqual([]);
  }));

test.each([
  { role: "broker", nodeId: 4, isDown: false },
  { role: "voter", nodeId: 1, isDown: false },
  { role: "broker that was down", nodeId: 4, isDown: true },
])("a decommissioned $role that restarts is ready, and stays out until it is readmitted", ({ nodeId, isDown }) =>
  inPlannedCluster(1, plans, noFaults, async (cluster) => {
    const { world, varve, servers } = cluster;
    const server = servers[nodeId - 1]!;
    const brokerIds = async () => (await world.run(varve.admin.describeHealth(), 60_000)).brokers.map(({ id }) => id);
    await world.run(varve.admin.createTopic({ name: "early", partitions: 4, replicationFactor: 3 }));
    await world.run(varve.send("early", { value: "a" }), 60_000);
    if (isDown) await stop(cluster, server);
    await world.run(varve.admin.balancing.decommission([nodeId]));
    await untilDone(cluster);
    if (!isDown) await stop(cluster, server);
    const logged = server.node.logBook.text().length;
    await start(cluster, server);
    await world.runFor(30_000);
    expect(await brokerIds()).not.toContain(nodeId);
    expect(server.node.logBook.text().slice(logged)).toContain(`varve cluster readmit ${nodeId}`);
    expect(server.probes!.readiness().filter(({ problem }) => problem !== undefined)).toEqual([]);

    await world.run(varve.admin.setDemoted(nodeId, false), 60_000);
    await world.runFor(10_000);
    expect(await brokerIds()).toEqual([1, 2, 3, 4]);
    await world.run(varve.admin.balancing.balance());
    await untilDone(cluster);
    const { partitions } = await world.run(varve.admin.describeTopic("early"));
    expect(partitions.flatMap(({ inSyncReplicas }) => inSyncReplicas)).toContain(nodeId);
    expect(cluster.serverErrors).toEqual([]);
  }),
);
