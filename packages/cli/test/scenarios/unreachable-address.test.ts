// Health names an advertised address that cannot be reached, but not one that is meant for another network.

import { expect, test } from "vitest";
import { degrade } from "../../../../test/sim/faults/gray-failures.ts";
import { inHangCluster } from "../../../../test/sim/scenarios/hung-node-world.ts";
import { addressFindings, packetFindings } from "../../src/commands/cluster/address-findings.ts";

const { signal } = new AbortController();

test("a blocked client port is a warning of the caller and of a peer, and moves no leader", () =>
  inHangCluster({}, async (cluster) => {
    const { world, varve, bystander, partitions } = cluster;
    await world.runFor(4_000);
    const before = partitions();
    const heal = degrade(cluster, bystander, { kind: "client-port" });
    await world.runFor(11_000);
    const health = await world.run(varve.admin.describeHealth());
    const dialled = await world.run(addressFindings(health, { ...world.node("client").ports, signal }));
    const what = expect.stringContaining(bystander.config.listener[0]!);
    const finding = { kind: "address-unreachable", brokerId: bystander.nodeId, what };
    expect(health.findings).toMatchObject([{ ...finding, severity: "warning" }]);
    const next = expect.stringContaining("if clients cannot reach it either");
    expect(dialled).toMatchObject([{ ...finding, severity: "warning", next }]);
    expect(partitions()).toEqual(before);
    heal();
    await world.runFor(5_000);
    expect((await world.run(varve.admin.describeHealth())).findings).toEqual([]);
  }));

test("health names the node that large packets do not reach from the caller, and no node that is frozen", () =>
  inHangCluster({}, async ({ world, varve, bystander }) => {
    const health = await world.run(varve.admin.describeHealth());
    const probe = () => world.run(packetFindings(varve, health, signal));
    expect(await probe()).toEqual([]);
    const heal = world.network.links.drop(
      ({ from, to, bytes }) => from === "client" && to === bystander.name && bytes > 1_400,
    );
    expect(await probe()).toMatchObject([{ brokerId: bystander.nodeId, next: expect.stringContaining("MTU") }]);
    heal();
    bystander.node.pause(10_000);
    expect(await probe()).toEqual([]);
  }));

test.each([
  ["the host's ports, seen from a container", ["localhost:7070", "localhost:17071", "localhost:17072"], []],
  ["a listener for another network", ["a:9092", "b:9092", "c:9092"], []],
  ["one wrong port", ["n1:7070", "n2:7070", "n3:1"], [3]],
])("Kafka addresses: %s", (_, addresses, named) =>
  inHangCluster({}, async ({ world, varve }) => {
    const health = await world.run(varve.admin.describeHealth());
    const brokers = health.brokers.map((broker, at) => ({ ...broker, kafkaAddresses: [addresses[at]!] }));
    const options = { ...world.node("n1").ports, signal };
    expect((await world.run(addressFindings({ brokers }, options))).map(({ brokerId }) => brokerId)).toEqual(named);
  }),
);
