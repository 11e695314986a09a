// What the publishers of MQTT, NATS, Redis and ZeroMQ see while a disk is below `disk.free.bytes`.

import { describe, expect, test } from "vitest";
import { drivers } from "../../support/protocols/drivers.ts";
import { Stage } from "../../support/protocols/stage.ts";

const busDrivers = drivers.filter(({ features }) => !features.includes("exchanges"));
const enabled = [...new Set(busDrivers.map(({ protocol }) => protocol))];
const freeBytesMin = 8_000_000;

// Each topic has one replica, on node 1.
const stage = await Stage.start(
  2,
  { "disk.free.bytes": freeBytesMin, "log.retention.check.interval.ms": 1_000 },
  enabled,
);
for (const name of enabled) {
  await stage.run(stage.varve.admin.createTopic({ name, partitions: 1, replicationFactor: 1 }));
  await stage.run(stage.varve.admin.reassignPartitions([{ topic: name, partition: 0, replicas: [1] }]));
}
await stage.world.runFor(5_000);

async function leaveFree(bytes: number): Promise<void> {
  const { disk } = stage.world.node("n1");
  disk.capacityBytes = disk.usedBytes + bytes;
  await stage.world.runFor(3_000);
}

describe.each(busDrivers)("$name", (driver) => {
  test.each([
    { node: 1, withinMs: 200 },
    { node: 2, withinMs: 7_000 },
  ])("a publisher on node $node is rejected within $withinMs ms, with the cause", async ({ node, withinMs }) => {
    const subject = stage.name("subject");
    const publisher = await stage.publisher(driver, { node });
    await leaveFree(freeBytesMin - 500_000);
    const sinceMs = stage.world.nowMs;
    publisher.publish(subject, "rejected");
    const isRejected = await stage.until(() => publisher.isRejected, withinMs);
    const { findings = [] } = await stage.run(stage.varve.admin.describeHealth());
    await leaveFree(100 * freeBytesMin);
    expect(isRejected).toBe(true);
    const closes = stage.logs(sinceMs).filter(({ message }) => message === "closing connection");
    if (driver.protocol === "redis") expect(publisher.errors.join()).toContain("bytes free");
    else if (publisher.isClosed) expect(JSON.stringify(closes)).toContain("bytes free");
    expect(findings.map(({ kind }) => kind)).toContain("disk-full");

    (await stage.publisher(driver, { node })).publish(subject, "stored");
    await stage.settle();
    expect(await stage.stored(driver.protocol, subject)).toEqual(["stored"]);
  });
});
