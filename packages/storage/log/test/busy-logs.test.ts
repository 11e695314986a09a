// A busy log gathers its small appends in memory, and writes them to its segment together.

import { partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { DiskOnly, MachinePorts } from "@varve/sim";
import { expect, test } from "vitest";
import { ballastFile } from "../src/deferral/ballast-file.ts";
import { deferredFileBytesMax } from "../src/deferral/deferred-writes.ts";
import { defaultTuning } from "../src/journal-tuning.ts";
import { appendDurably, batch, contents, machine, open, partition, topicConfig } from "./harness.ts";

const segment = `${partitionKey(partition(0))}/00000000000000000000.log`;
const appendCount = 500;

function countSegmentWrites({ disk }: DiskOnly): { count: number } {
  const writes = { count: 0 };
  disk.onEffect = (_, kind, path) => {
    if (path === segment && kind.includes("write")) writes.count += 1;
  };
  return writes;
}

async function openWithAppends(ports: MachinePorts, count: number, pauseMs = 0, config = topicConfig) {
  const store = await open(ports, { tailBytesMax: 0 });
  const log = await store.create(partition(0), "orders", config);
  for (let at = 0; at < count; at++) {
    if (config.durability === "fsync") await appendDurably(ports, log, batch(1, 1));
    else log.appendAsLeader(batch(1, 1), 0, ports.clock.wallMs());
    await sleep(ports.clock, pauseMs);
  }
  return { store, log };
}

test("many small appends share a write, and reads find those that the segment lacks", async () => {
  const host = machine();
  const writes = countSegmentWrites(host);
  const outcome = await host.run(async (ports) => {
    const { log } = await openWithAppends(ports, appendCount);
    const file = await ports.disk.open(segment, "read");
    return { batches: (await contents(log)).length, missingBytes: log.byteLength - file.size };
  });
  expect(outcome).toMatchObject({
    value: { batches: appendCount, missingBytes: expect.toSatisfy((bytes) => bytes > 0) },
  });
  expect(outcome).toMatchObject({
    value: { missingBytes: expect.toSatisfy((bytes) => bytes <= deferredFileBytesMax) },
  });
  expect(writes.count).toBeLessThan(appendCount / 10);
});

test.each(["process", "power"] as const)(
  "acked appends that the segment lacks survive a loss of the %s",
  async (death) => {
    const host = machine();
    await host.run((ports) => openWithAppends(ports, appendCount));
    host.kill(death);
    const outcome = await host.run(async (ports) => (await contents((await open(ports)).get(partition(0))!)).length);
    expect(outcome).toMatchObject({ value: appendCount });
  },
);

test("on a disk that another program has filled, the ballast makes space for the gathered appends", async () => {
  const host = machine();
  const outcome = await host.run(async (ports) => {
    const { log } = await openWithAppends(ports, appendCount);
    host.disk.capacityBytes = host.disk.usedBytes;
    await sleep(ports.clock, 4 * defaultTuning.unsyncedMsMax);
    return log.byteLength - (await ports.disk.open(segment, "read")).size;
  });
  expect(outcome).toMatchObject({ value: 0 });
});

test("a quiet log writes each append at once, and needs no ballast", async () => {
  const host = machine();
  const writes = countSegmentWrites(host);
  const pauseMs = (2 * defaultTuning.unsyncedMsMax) / defaultTuning.busyAppendsMin;
  const outcome = await host.run((ports) => openWithAppends(ports, 50, pauseMs).then(() => ports.disk.list("")));
  expect(writes.count).toBe(50);
  expect(outcome).toMatchObject({ value: expect.not.arrayContaining([ballastFile]) });
});

test("appends that the journal does not get are written at once", async () => {
  const host = machine();
  const writes = countSegmentWrites(host);
  await host.run((ports) => openWithAppends(ports, 100, 1, { ...topicConfig, durability: "replicated" }));
  expect(writes.count).toBe(100);
});

test("a clean shutdown writes the gathered appends, and deletes the ballast", async () => {
  const outcome = await machine().run(async (ports) => {
    const { store, log } = await openWithAppends(ports, appendCount);
    const hadBallast = (await ports.disk.list("")).includes(ballastFile);
    const { byteLength } = log;
    await store.close();
    const missingBytes = byteLength - (await ports.disk.open(segment, "read")).size;
    return { hadBallast, hasBallast: (await ports.disk.list("")).includes(ballastFile), missingBytes };
  });
  expect(outcome).toMatchObject({ value: { hadBallast: true, hasBallast: false, missingBytes: 0 } });
});
