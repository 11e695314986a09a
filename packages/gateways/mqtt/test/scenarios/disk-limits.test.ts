// Sessions, queues and retained messages while a size limit or a full disk applies.

import { expect, test } from "vitest";
import { inMqttCluster, type MqttCluster, onOneNode, persistent, publishOf } from "./world.ts";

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

async function logStart({ world, varve }: MqttCluster): Promise<number> {
  return (await world.run(varve.admin.listOffsets("mqtt", "earliest")))[0]!.offset;
}

/** The default size limit is then 64 MiB. */
const onSmallDisks: typeof inMqttCluster = (options, scenario) =>
  inMqttCluster(options, (cluster) => {
    for (const { node } of cluster.servers) node.disk.capacityBytes = node.disk.usedBytes + 500 * megabyte;
    return scenario(cluster);
  });

/** The stored session "worker" is away, and one job waits for its shared subscription. */
async function leaveSharedJob({ connect, servers }: MqttCluster): Promise<void> {
  const worker = await connect(servers[0]!, "worker", persistent);
  await worker.subscribe("$share/g/job", 1);
  await worker.disconnect();
  await (await connect(servers[0]!, "writer")).publish("job", "unfinished");
}

test("a flood stays near the size limit, and ends no idle session", () =>
  onOneNode(async (cluster, node) => {
    const { connect } = cluster;
    const filters = { sleeper: "command", worker: "$share/g/job" };
    for (const [name, filter] of Object.entries(filters)) {
      const client = await connect(node, name, persistent);
      await client.subscribe(filter, 1);
      await client.disconnect();
    }
    await limitSize(cluster, 16);
    await flood(cluster, 24);
    expect(await logStart(cluster)).toBeGreaterThanOrEqual(4 * (48 - 16 - 8 - 4));
    for (const name of Object.keys(filters))
      expect((await connect(node, name, persistent)).connack.sessionPresent, name).toBe(true);
    expect(await findingKinds(cluster)).not.toContain("queue-jobs-removed");
  }));

test("health reports the jobs that an operator's size limit removes from a queue without workers", () =>
  onSmallDisks({ nodes: 1, config: { "log.retention.check.interval.ms": 1_000 } }, async (cluster) => {
    const { connect, world, servers } = cluster;
    await leaveSharedJob(cluster);
    await limitSize(cluster, 60);
    await flood(cluster, 22);
    expect(await findingKinds(cluster)).toEqual(["queue-retention-near"]);
    await flood(cluster, 16);
    await world.runFor(6_000);
    expect(await findingKinds(cluster)).toContain("queue-jobs-removed");
    expect((await connect(servers[0]!, "worker", persistent)).connack.sessionPresent).toBe(false);
  }));

test("the default size limit keeps a shared subscription's job, and rejects writes until it is finished", () =>
  onSmallDisks({ nodes: 3 }, async (cluster) => {
    const { connect, world, byLeadership } = cluster;
    await leaveSharedJob(cluster);
    await flood(cluster, 50);
    expect(await findingKinds(cluster)).toEqual(["queue-retention-overdue"]);
    await expect(flood(cluster, 20)).rejects.toMatchObject({ code: "POLICY_VIOLATION" });
    await world.runFor(2_000);
    expect(await findingKinds(cluster)).toContain("queue-blocks-writes");
    const [, follower] = byLeadership("mqtt");
    const device = await connect(follower, "device");
    expect(await device.publish("t", "rejected", 1, { retain: true })).toBe(0x97);

    const worker = await connect(follower, "worker", persistent);
    expect(worker.connack.sessionPresent).toBe(true);
    expect(await worker.receiveAll(2_000)).toEqual(["unfinished"]);
    await device.subscribe("t", 1);
    expect(await device.receiveAll()).toEqual([]);
    await device.disconnect();
    await flood(cluster, 6);
    expect(await logStart(cluster)).toBeGreaterThan(4 * 60);
    expect(await findingKinds(cluster)).toEqual([]);
  }));

test.each([false, true])("the default size limit keeps a queue's job, with log.retention.strict=%s", (isStrict) =>
  onSmallDisks({ nodes: 1, config: { "log.retention.strict": isStrict } }, async (cluster) => {
    const { connect, world, servers, varve } = cluster;
    await (await connect(servers[0]!, "writer")).publish("job", "unfinished");
    await world.run(varve.admin.queues.create("audit", { topics: "mqtt", from: "earliest" }));
    await expect(flood(cluster, 70)).rejects.toThrow("queue audit");
    expect(await logStart(cluster)).toBe(0);
    await world.run(varve.admin.queues.configure("audit", { set: { "share.retention.strict": true } }));
    await world.runFor(2_000);
    await flood(cluster, 6);
    expect(await logStart(cluster)).toBeGreaterThan(0);
  }),
);

test("retention.ms still ends the wait for a shared subscription", () =>
  onSmallDisks({ nodes: 1, config: { "log.retention.check.interval.ms": 1_000 } }, async (cluster) => {
    const { connect, world, servers, varve } = cluster;
    await leaveSharedJob(cluster);
    await world.run(varve.admin.alterConfigs("mqtt", { set: { "retention.ms": 60_000 } }));
    await flood(cluster, 45);
    expect(await logStart(cluster)).toBe(0);
    await world.runFor(25_000);
    expect(await logStart(cluster)).toBeGreaterThan(0);
    expect((await connect(servers[0]!, "worker", persistent)).connack.sessionPresent).toBe(false);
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

test.each([true, false])("a full disk rejects every QoS at once and retains nothing; topic exists: %s", (exists) => {
  const config = { "disk.free.bytes": 8_000_000, "log.retention.check.interval.ms": 1_000 };
  return inMqttCluster({ nodes: 1, config }, async (cluster) => {
    const { connect, world, servers } = cluster;
    const { disk } = servers[0]!.node;
    const device = await connect(servers[0]!, "device", persistent);
    if (exists) await device.publish("other", "stored");
    disk.capacityBytes = disk.usedBytes + 7_000_000;
    await world.runFor(3_000);
    const startMs = world.nowMs;
    for (const qos of [1, 2] as const) expect(await device.publish("t", "rejected", qos)).toBe(0x80);
    expect(await device.publish("t", "rejected", 1, { retain: true })).toBe(0x80);
    const other = await connect(servers[0]!, "other", persistent);
    other.send(publishOf("t", "rejected", 2, 1, { retain: true }));
    expect(await other.closed()).toBe(0x80);
    await device.publish("t", "rejected", 0);
    await device.closed();
    expect(world.nowMs - startMs).toBeLessThan(1_000);
    expect(device.packets).toMatchObject([{ properties: { reasonString: expect.stringContaining("bytes free") } }]);
    expect(await findingKinds(cluster)).toContain("disk-full");

    disk.capacityBytes += 500 * megabyte;
    await world.runFor(3_000);
    const reader = await connect(servers[0]!, "reader");
    await reader.subscribe("t", 1);
    await reader.publish("t", "stored", 0);
    expect(await reader.receiveAll()).toEqual(["stored"]);
  });
});
