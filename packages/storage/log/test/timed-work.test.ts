// Flush intervals, segment jitter, and the free space check of an idle store.

import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { append, batch, machine, open, partition, topicConfig } from "./harness.ts";

test.each([
  [{}, 0],
  [{ "flush.ms": 100 }, 3],
  [{ "flush.ms": 3_000 }, 0],
  [{ "flush.messages": 3 }, 3],
  [{ "flush.messages": 4 }, 0],
])("with durability=replicated and %o, a power loss after a second leaves %i records", async (settings, records) => {
  const host = machine();
  await host.run(async (ports) => {
    const log = await (await open(ports)).create(partition(0), "orders", {
      ...topicConfig,
      durability: "replicated",
      ...settings,
    });
    await append(log, batch(3));
    await sleep(ports.clock, 1_000);
  });
  host.kill("power", "drop");
  expect(await host.run(async (ports) => (await open(ports)).get(partition(0))!.logEnd)).toEqual({
    kind: "finished",
    value: records,
  });
});

test("segment.jitter.ms spreads the rolls of partitions over the time before segment.ms", async () => {
  await machine().run(async (ports) => {
    const store = await open(ports);
    const config = { ...topicConfig, "segment.ms": 100_000, "segment.jitter.ms": 40_000 };
    for (let number = 0; number < 20; number++) await append(await store.create(partition(number), "orders", config));
    const rollsAfter = async (ms: number) => {
      await sleep(ports.clock, ms);
      return [...store.logs()].filter((log) => log.checkCapacity(100) !== true).length;
    };
    expect(await rollsAfter(55_000)).toBe(0);
    const [early, late] = [await rollsAfter(25_000), await rollsAfter(21_000)];
    expect(early + late).toBe(20);
    expect(Math.min(early, late)).toBeGreaterThan(3);
  });
});

test("an idle store notices that another program has filled the disk", async () => {
  const host = machine();
  await host.run(async (ports) => {
    const store = await open(ports, { retentionCheckMs: 10_000 });
    await sleep(ports.clock, 5_000);
    host.disk.capacityBytes = host.disk.usedBytes;
    await sleep(ports.clock, 6_000);
    expect(store.writeRejection?.code).toBe("KAFKA_STORAGE_ERROR");
  });
});
