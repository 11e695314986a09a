// The reserve below `diskFreeBytesMin`: who may use it, and how much.

import { sleep } from "@varve/runtime";
import type { MachinePorts } from "@varve/sim";
import { expect, test } from "vitest";
import type { PartitionLog, WriteClass } from "../src/log.ts";
import { batch, durable, machine, open, partition, topicConfig } from "./harness.ts";

const reserveBytes = 400_000;

/** @returns the bytes that were appended before the first rejection. */
async function fill(ports: MachinePorts, log: PartitionLog, writeClass: WriteClass): Promise<number> {
  for (const before = log.byteLength; ; await durable(ports, log)) {
    for (let ready = log.checkCapacity(5_000); ready !== true; ready = log.checkCapacity(5_000)) await ready;
    if (log.appendAsLeader(batch(1, 4_000), 0, 0, writeClass).kind === "refused") return log.byteLength - before;
  }
}

test("each class stops at its own bound, and the disk never fills", async () => {
  const host = machine();
  await host.run(async (ports) => {
    const store = await open(ports, { diskFreeBytesMin: reserveBytes, journalFiles: 1 });
    const log = await store.create(partition(0), "orders", topicConfig);
    const freeShare = () => (host.disk.capacityBytes - host.disk.usedBytes) / reserveBytes;
    host.disk.capacityBytes = host.disk.usedBytes + 500_000;
    await fill(ports, log, "user");
    expect(freeShare()).toBeGreaterThan(0.8);
    await expect(store.create(partition(1), "orders", topicConfig)).rejects.toMatchObject({
      code: "KAFKA_STORAGE_ERROR",
    });
    expect((await fill(ports, log, "overflow")) / reserveBytes).toBeCloseTo(0.25, 1);
    await fill(ports, await store.create(partition(2), "state", topicConfig, "state"), "state");
    expect(freeShare()).toBeCloseTo(0.25, 1);
    await sleep(ports.clock, 5_000);
    expect(store.rejectionOf("state")?.code).toBe("KAFKA_STORAGE_ERROR");

    host.disk.capacityBytes += 2 * reserveBytes;
    await sleep(ports.clock, 2_000);
    await fill(ports, log, "user");
    expect(await fill(ports, log, "overflow")).toBeGreaterThan(0);
  });
});

test("after another program filled the disk, state writes resume before user writes", async () => {
  const host = machine();
  await host.run(async (ports) => {
    const store = await open(ports, { diskFreeBytesMin: reserveBytes, journalFiles: 1 });
    const log = await store.create(partition(0), "state", topicConfig);
    host.disk.capacityBytes = host.disk.usedBytes;
    expect(await fill(ports, log, "state")).toBe(0);
    host.disk.capacityBytes += reserveBytes / 2;
    await sleep(ports.clock, 2_000);
    expect(await fill(ports, log, "user")).toBe(0);
    expect(await fill(ports, log, "state")).toBeGreaterThan(0);
  });
});
