// Sessions, queues and retained messages while a size limit or a full disk applies.

import { expect, test } from "vitest";
import { inMqttCluster, type MqttCluster, onOneNode, persistent } from "./world.ts";

const megabyte = 1_048_576;
const value = new Uint8Array(megabyte / 4);

async function limitSize({ world, varve }: MqttCluster, megabytes: number): Promise<void> {
  const set = { "retention.bytes": megabytes * megabyte, "segment.bytes": 2 * megabyte };
  await world.run(varve.admin.alterConfigs("mqtt", { set }));
}

/** Writes 2 MiB a second that no subscription matches. */
async function flood({ world, varve }: MqttCluster, seconds: number): Promise<void> {
  for (let count = 0; count < 8 * seconds; count += 1) {
    await world.run(varve.send("mqtt", { key: "telemetry", value }));
    await world.runFor(125);
  }
}

async function findingKinds({ world, varve }: MqttCluster): Promise<string[]> {
  const { findings = [] } = await world.run(varve.admin.describeHealth());
  return findings.map(({ kind }) => kind);
}

test("a flood stays near the size limit, and ends no idle session", () =>
  onOneNode(async (cluster, node) => {
    const { connect, world, varve } = cluster;
    const filters = { sleeper: "command", worker: "$share/g/job" };
    for (const [name, filter] of Object.entries(filters)) {
      const client = await connect(node, name, persistent);
      await client.subscribe(filter, 1);
      await client.disconnect();
    }
    await limitSize(cluster, 16);
    await flood(cluster, 24);
    const [start] = await world.run(varve.admin.listOffsets("mqtt", "earliest"));
    expect(start!.offset).toBeGreaterThanOrEqual(4 * (48 - 16 - 8 - 4));
    for (const name of Object.keys(filters))
      expect((await connect(node, name, persistent)).connack.sessionPresent, name).toBe(true);
    expect(await findingKinds(cluster)).not.toContain("queue-jobs-removed");
  }));

test("health reports the jobs that the gateway's own size limit removes from a queue without workers", () =>
  inMqttCluster({ nodes: 1, config: { "log.retention.check.interval.ms": 1_000 } }, async (cluster) => {
    const { connect, world, servers } = cluster;
    const node = servers[0]!;
    node.node.disk.capacityBytes = node.node.disk.usedBytes + 500 * megabyte;
    const worker = await connect(node, "worker", persistent);
    await worker.subscribe("$share/g/job", 1);
    await worker.disconnect();
    await (await connect(node, "writer")).publish("job", "unfinished");
    await flood(cluster, 22);
    expect(await findingKinds(cluster)).toEqual(["queue-retention-near"]);
    await flood(cluster, 16);
    await world.runFor(6_000);
    expect(await findingKinds(cluster)).toContain("queue-jobs-removed");
    expect((await connect(node, "worker", persistent)).connack.sessionPresent).toBe(false);
  }));

test.each([1, 3])("a retained value that %i full disks reject leaves the earlier one in place", (nodes) => {
  const config = { "disk.free.bytes": 8_000_000, "log.retention.check.interval.ms": 1_000 };
  return inMqttCluster({ nodes, config }, async ({ connect, world, servers, byLeadership }) => {
    await (await connect(servers[0]!, "first")).publish("t", "stored", 1, { retain: true });
    for (const { node } of servers) node.disk.capacityBytes = node.disk.usedBytes + 7_000_000;
    await world.runFor(5_000);
    const node = nodes === 1 ? servers[0]! : byLeadership("mqtt")[1];
    const writer = await connect(node, "writer");
    await writer.publish("t", "rejected", 0, { retain: true });
    await writer.closed();
    const reader = await connect(node, "reader");
    await reader.subscribe("t", 1);
    expect(await reader.receiveAll()).toEqual(["stored"]);
  });
});
