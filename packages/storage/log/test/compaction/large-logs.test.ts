// Logs with more keys than the key map holds, and segments that a pass leaves alone.

import { ClusterError, CorruptionError, partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import { type MachinePorts, Random } from "@varve/sim";
import { expect, test } from "vitest";
import { KeyMap } from "../../src/compaction/key-map.ts";
import type { JournaledLog } from "../../src/partition-log/journaled-log.ts";
import { append, at, machine, partition } from "../harness.ts";
import { batchOf, compact, compacted, offsetsOf, openLog } from "./rig.ts";

const directory = partitionKey(partition(0));
const keysFile = `${directory}/cleaner-keys.tmp`;

/** A log, and the offset of each key's latest record. */
async function tableOn(ports: MachinePorts, segmentBytes: number) {
  const { log, store } = await openLog(ports, compacted({ "segment.bytes": segmentBytes }));
  const latest = new Map<string, number>();
  const write = async (batches: number, size: number, keyOf: (offset: number) => unknown, value = "") => {
    for (let batch = 0; batch < batches; batch++) {
      const entries = Array.from({ length: size }, (_, index) => [`${keyOf(log.logEnd + index)}`, value] as const);
      for (const [index, [key]] of entries.entries()) latest.set(key, log.logEnd + index);
      await append(log, batchOf(entries, 0));
    }
    await sleep(ports.clock, 20);
  };
  return { log, store, write, live: () => [...latest.values()].sort((one, other) => one - other) };
}

async function writtenByPass(log: JournaledLog): Promise<number> {
  log.noteHighWatermark(log.logEnd);
  return (await log.compact({ keyMap: () => new KeyMap(65_536, 1), freeBytesMin: 0 }))!.writtenBytes;
}

test("ten times the keys that the map holds take one pass, also behind a compacted prefix", () =>
  machine().run(async (ports) => {
    const { log, write, live } = await tableOn(ports, 200_000);
    const random = new Random(1);
    const keyOf = (offset: number) => (offset % 9_000 === 0 ? "long".repeat(300) : random.below(25_000) || "");
    for (const batches of [140, 20]) {
      await write(batches, 501, keyOf);
      expect(await compact(log, log.logEnd, 65_536)).toBe(1);
      expect((await offsetsOf(log)).join()).toBe(live().join());
    }
    expect((await ports.disk.list(directory)).join()).not.toContain(".tmp");
  }));

test("without disk space for the keys, a compaction takes several passes", async () => {
  const world = machine();
  await world.run(async (ports) => {
    const { log, write, live } = await tableOn(ports, 2_000);
    await write(10, 50, (offset) => offset % 400);
    world.disk.onEffect = (_, kind, path) => {
      if (kind === "disk.write" && path === keysFile) world.disk.failNext(kind, path, "no-space");
    };
    expect(await compact(log)).toBe(4);
    expect(await offsetsOf(log)).toEqual(live());
    expect((await ports.disk.list(directory)).join()).not.toContain(".tmp");
  });
});

test("keys that are corrupted on disk remove no record, and the next pass succeeds", async () => {
  const world = machine();
  await world.run(async (ports) => {
    const { log, write, live } = await tableOn(ports, 2_000);
    await write(10, 50, (offset) => offset % 400);
    let writes = 0;
    world.disk.onEffect = (_, kind, path) => {
      if (kind === "disk.write" && path === keysFile && ++writes === 3) world.disk.flipBit(keysFile, 10);
    };
    await expect(compact(log)).rejects.toThrow(CorruptionError);
    expect(await offsetsOf(log)).toHaveLength(500);
    await compact(log);
    expect(await offsetsOf(log)).toEqual(live());
  });
});

test.each([
  ["a shutdown", ({ store }) => store.close(), 400],
  ["a deletion", ({ store }) => store.drop(partition(0)), 0],
  ["a truncation", ({ log }) => log.truncateTo(at(100), 1), 0],
  ["deleteRecords", ({ log }) => log.raiseLogStart(at(300)), 200],
])("%s while keys are on disk leaves no file behind", async (_, action, records) => {
  const world = machine();
  await world.run(async (ports) => {
    const table = await tableOn(ports, 2_000);
    await table.write(10, 50, (offset) => offset % 400);
    const spilling = Promise.withResolvers<void>();
    world.disk.onEffect = (_, kind, path) => {
      if (kind === "disk.write" && path === keysFile) spilling.resolve();
    };
    const pass = compact(table.log).catch((error: unknown) => expect(error).toBeInstanceOf(ClusterError));
    await Promise.all([pass, spilling.promise.then(() => action(table))]);
  });
  world.kill("process");
  await world.run(async (ports) => {
    const { log } = await tableOn(ports, 2_000);
    expect((await ports.disk.list(directory)).join()).not.toContain("cleaner-keys");
    await compact(log);
    expect(await offsetsOf(log)).toHaveLength(records);
  });
});

test("a large segment is rewritten only if it changes, or if a merge doubles it", () =>
  machine().run(async (ports) => {
    const { log, write, live } = await tableOn(ports, 8_000_000);
    const value = "x".repeat(10_000);
    await write(110, 1, (offset) => Math.max(1, offset), value);
    expect(await writtenByPass(log)).toBeGreaterThan(1_000_000);
    await write(1, 1, String);
    expect(await writtenByPass(log)).toBe(0);
    await write(1, 1, String);
    expect(await writtenByPass(log)).toBeLessThan(200);

    await write(1, 1, () => 50);
    expect(await writtenByPass(log)).toBe(log.byteLength);
    await write(110, 1, String, value);
    expect(await writtenByPass(log)).toBe(log.byteLength);
    expect(await offsetsOf(log)).toEqual(live());
  }));
