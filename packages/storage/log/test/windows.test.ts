// The store closes its handles before it renames or deletes their files, as Windows requires.

import { partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { segmentPath } from "../src/layout/names.ts";
import { deleteSegment } from "../src/segments/writing/truncate.ts";
import { appendDurably, at, batch, machine, open, partition, topicConfig } from "./harness.ts";
import { contextOf } from "./segments/harness.ts";

const windows = (seed = 1) => machine(seed, { fileSystem: "windows" });

test("a read that reopens a segment does not block its deletion", async () => {
  const host = windows();
  await host.run(async (ports) => {
    const context = contextOf(ports);
    const path = segmentPath("p", 0, "log");
    await ports.disk.makeDirectory("p");
    const holder = await ports.disk.open(path, "create");
    const deleted = deleteSegment({ context, directory: "p" }, at(0));
    await sleep(ports.clock, 100);
    await context.files.size(path);
    await holder.close();
    await deleted;
  });
  expect(host.disk.directory("p").names()).toEqual([]);
});

test.each(["clean", "killed"])("after a %s stop, corruption in any file leaves no handle open", async (end) => {
  const prepare = async () => {
    const host = windows();
    await host.run(async (ports) => {
      const store = await open(ports, { hasPeers: true });
      const log = await store.create(partition(0), "orders", { ...topicConfig, "segment.bytes": 4_096 });
      for (let count = 0; count < 6; count++) await appendDurably(ports, log, batch(1, 1_000));
      if (end === "clean") await store.close();
    });
    host.kill("process");
    return host;
  };
  const { disk } = await prepare();
  const pathsIn = (directory: string) =>
    disk
      .directory(directory)
      .names()
      .map((name) => `${directory}/${name}`);
  for (const path of [partitionKey(partition(0)), "journal"].flatMap(pathsIn)) {
    for (const corrupt of ["flipBit", "markBadSector"] as const) {
      const host = await prepare();
      if (host.disk.file(path).size === 0) continue;
      host.disk[corrupt](path, 5);
      await host.run(async (ports) => (await open(ports, { hasPeers: true })).close());
      expect(host.disk.openFiles, `${corrupt} in ${path}`).toBe(0);
    }
  }
});

test("a shutdown that a full disk aborts leaves no handle open", async () => {
  const host = windows();
  await host.run(async (ports) => {
    const store = await open(ports);
    await appendDurably(ports, await store.create(partition(0), "orders", topicConfig));
    host.disk.faults = { ...host.disk.faults, noSpace: 1 };
    await store.close();
  });
  expect(host.disk.openFiles).toBe(0);
});
