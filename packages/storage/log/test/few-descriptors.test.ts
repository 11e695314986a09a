// A store with more partitions than the process has file descriptors.

import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { deferredFileBytesMax } from "../src/deferral/deferred-writes.ts";
import { append, appendDurably, batch, contents, machine, open, partition, topicConfig } from "./harness.ts";

test.each(["clean", "process", "power"] as const)(
  "150 partitions work with 80 descriptors, also after a %s stop",
  async (stop) => {
    const host = machine(1, { openFilesMax: 80 });
    await host.run(async (ports) => {
      const store = await open(ports);
      for (let number = 0; number < 150; number++) await store.create(partition(number), "orders", topicConfig);
      for (let pass = 0; pass < 2; pass++) await Promise.all([...store.logs()].map((log) => appendDurably(ports, log)));
      if (stop === "clean") await store.close();
    });
    host.kill(stop === "power" ? "power" : "process", "drop");
    const batches = await host.run(async (ports) => {
      const logs = [...(await open(ports)).logs()];
      await Promise.all(logs.map((log) => appendDurably(ports, log)));
      const counts: number[] = [];
      for (const log of logs) counts.push((await contents(log)).length);
      return counts;
    });
    expect(batches).toEqual({ kind: "finished", value: new Array(150).fill(3) });
    expect(host.trace.counts.get("disk.fault.too-many-files")).toBeUndefined();
  },
);

test("writes go on while connections hold all the descriptors that they were promised", async () => {
  const host = machine(1, { openFilesMax: 400 });
  const outcome = await host.run(async (ports) => {
    const store = await open(ports, { promisedDescriptors: 320 });
    host.disk.openFilesMax = 80;
    for (let number = 0; number < 100; number++) await store.create(partition(number), "orders", topicConfig);
    await Promise.all([...store.logs()].map((log) => appendDurably(ports, log)));
  });
  expect([outcome.kind, host.trace.counts.get("disk.fault.too-many-files")]).toEqual(["finished", undefined]);
});

test("an fsync error during eviction fails the store, and the journal restores the record", async () => {
  const host = machine();
  const failures: Error[] = [];
  const path = `${partition(0).topicId}-0/00000000000000000000.log`;
  await host.run(async (ports) => {
    const store = await open(ports, { writeFilesMax: 1, onDiskFailure: (error) => failures.push(error) });
    await appendDurably(ports, await store.create(partition(0), "orders", topicConfig));
    host.disk.failNextSync(path);
    await store.create(partition(1), "orders", topicConfig);
    expect(host.trace.counts.get("disk.fault.sync-failed")).toBe(1);
    await sleep(ports.clock, 6_000);
  });
  expect(failures).toMatchObject([{ kind: "io", path }]);
  host.kill("power", "drop");
  const batches = await host.run(async (ports) => (await contents((await open(ports)).get(partition(0))!)).length);
  expect(batches).toEqual({ kind: "finished", value: 1 });
});

test("running out of descriptors is reported until writes work again", async () => {
  const host = machine();
  await host.run(async (ports) => {
    const store = await open(ports, { writeFilesMax: 1 });
    const log = await store.create(partition(0), "orders", topicConfig);
    await store.create(partition(1), "orders", topicConfig);
    host.disk.openFilesMax = 0;
    await expect(append(log, batch(1, deferredFileBytesMax))).rejects.toThrow("KAFKA_STORAGE_ERROR");
    expect(store.descriptorShortage).toContain("files are open");
    host.disk.openFilesMax = 100;
    await sleep(ports.clock, 11_000);
    await appendDurably(ports, log);
    expect(store.descriptorShortage).toBeUndefined();
  });
});
