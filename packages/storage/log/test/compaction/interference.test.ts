// Compaction beside everything else that happens to a log, and on disks that are full or corrupt.

import { ClusterError, CorruptionError, partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { MachinePorts } from "@varve/sim";
import { expect, test } from "vitest";
import { temporarySuffix } from "../../src/io/files.ts";
import { segmentPath } from "../../src/layout/names.ts";
import { at, durable, machine, partition } from "../harness.ts";
import { compact, compacted, fill, offsetsOf, openLog } from "./rig.ts";

const directory = partitionKey(partition(0));
const config = compacted();

/** 24 records of 3 keys, in segments of 8. */
async function filled(ports: MachinePorts) {
  const opened = await openLog(ports, config, { tailBytesMax: 0 });
  await fill(opened.log, 24, 3, 0);
  await sleep(ports.clock, 20);
  return opened;
}

type Action = (opened: Awaited<ReturnType<typeof filled>>, ports: MachinePorts) => Promise<unknown>;
/** What happens during a pass over 26 records, and the offsets that remain in the end. */
const actions: [string, Action, number[]][] = [
  [
    "reads",
    async ({ log }) => {
      while (log.cleaning.cleanedOffset < 26) expect((await offsetsOf(log)).slice(-3)).toEqual([23, 24, 25]);
    },
    [23, 24, 25],
  ],
  ["appends", ({ log }, ports) => fill(log, 10, 3, 0).then(() => durable(ports, log)), [33, 34, 35]],
  [
    "a truncation of uncommitted records",
    ({ log }) => fill(log, 10, 3, 0).then(() => log.truncateTo(at(26), 1)),
    [23, 24, 25],
  ],
  [
    "a truncation into the compacted range, which empties the log",
    async ({ log }, ports) => {
      await log.truncateTo(at(20), 1);
      await fill(log, 10, 3, 0, 1);
      await durable(ports, log);
    },
    [7, 8, 9],
  ],
  ["deleteRecords", ({ log }) => log.raiseLogStart(at(24)), [24, 25]],
  ["a shutdown", ({ store }) => store.close(), [23, 24, 25]],
  [
    "topic deletion",
    async ({ store }, { disk }) => {
      await store.drop(partition(0));
      expect(await disk.list("")).not.toContain(directory);
    },
    [],
  ],
];

test.each(actions)("a pass is safe against %s", async (_, action, expected) => {
  for (let delayMs = 0; delayMs < 36; delayMs += 2) {
    const world = machine(delayMs);
    await world.run(async (ports) => {
      const opened = await filled(ports);
      await compact(opened.log);
      await fill(opened.log, 2, 3, 0);
      await sleep(ports.clock, 20);
      const pass = compact(opened.log).catch((error: unknown) => expect(error).toBeInstanceOf(ClusterError));
      await sleep(ports.clock, delayMs);
      await Promise.all([pass, action(opened, ports)]);
      expect(opened.log.isCorrupt).toBe(false);
    });
    world.kill("power");
    await world.run(async (ports) => {
      const { log } = await openLog(ports, config);
      do await sleep(ports.clock, 10);
      while ((await compact(log)) > 0);
      expect(await offsetsOf(log)).toEqual(expected);
    });
  }
});

test("a corrupt batch fails the pass and is reported, not compacted away", async () => {
  const world = machine();
  await world.run(async (ports) => {
    const { log } = await filled(ports);
    world.disk.flipBit(segmentPath(directory, 8, "log"), 100);
    await expect(compact(log)).rejects.toThrow(CorruptionError);
    expect(log.isCorrupt).toBe(true);
    await log.raiseLogStart(at(16));
    await compact(log);
    expect(await offsetsOf(log)).toEqual([21, 22, 23]);
  });
});

test("a copy that is corrupted as it is written replaces nothing, and the next pass succeeds", async () => {
  const world = machine();
  await world.run(async (ports) => {
    const { log } = await filled(ports);
    const copy = segmentPath(directory, 0, "log") + temporarySuffix;
    world.disk.onEffect = (_, kind, path) => {
      if (kind === "disk.sync" && path === copy) world.disk.flipBit(copy, 30);
    };
    await expect(compact(log)).rejects.toThrow(CorruptionError);
    expect(log.isCorrupt).toBe(false);
    expect(await offsetsOf(log)).toHaveLength(24);
    world.disk.onEffect = undefined;
    await compact(log);
    expect(await offsetsOf(log)).toEqual([21, 22, 23]);
  });
});

test.each([0, 8, 16])("the missing compacted segment %i is detected, also after the next pass", async (base) => {
  await machine().run(async (ports) => {
    const before = await filled(ports);
    await compact(before.log);
    await before.store.close();
    await ports.disk.unlink(segmentPath(directory, base, "log"));
    const { log } = await openLog(ports, config);
    await fill(log, 10, 3, 0);
    await compact(log).catch((error: unknown) => expect(error).toBeInstanceOf(CorruptionError));
    expect(await log.read(at(base), 100, log.logEnd)).toMatchObject({ kind: "damaged", resumeAt: base + 8 });
  });
});

test("the cleaner waits out a full disk and reports it", async () => {
  const world = machine();
  await world.run(async (ports) => {
    const { log } = await openLog(ports, config, { cleaner: { backoffMs: 100, keyMapBytesMax: 1024 } });
    await fill(log, 24, 3, 0);
    await sleep(ports.clock, 1000);
    world.disk.capacityBytes = world.disk.usedBytes + 10_000;
    log.noteHighWatermark(log.logEnd);
    await sleep(ports.clock, 1000);
    expect(ports.metrics.value("varve_log_cleaner_uncleanable_partitions")).toBe(1);
    expect(await offsetsOf(log)).toHaveLength(24);
    world.disk.capacityBytes += 1_000_000;
    await sleep(ports.clock, 5000);
    expect(ports.metrics.value("varve_log_cleaner_uncleanable_partitions")).toBe(0);
    expect(ports.metrics.value("varve_log_cleaner_removed_records_total")).toBe(21);
    expect(new TextDecoder().decode(world.disk.contents("meta.properties", "durable"))).toContain("version=2");
  });
});
