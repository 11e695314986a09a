// Truncating mapped batches replaces the segment file with a copy. system/exhaustive.test.ts crashes
// that at every disk operation.

import type { DiskOnly, MachinePorts } from "@varve/sim";
import { expect, test } from "vitest";
import type { LogStore } from "../src/log-store.ts";
import { append, appendDurably, at, batch, contents, machine, open, partition, topicConfig } from "./harness.ts";
import { crashSeed, drawCrashing } from "./history/crash.ts";
import { mapAll } from "./history/mapped-reads.ts";

const logDirectory = "AAAAAAAAAAAAAAAAAAAAAA-0";
const segment = `${logDirectory}/00000000000000000000.log`;
const copy = `${segment}.truncated`;
/** Direct commits leave no journal frames that could restore a lost append. */
const options = { tailBytesMax: 0, diskFreeBytesMin: 0, tuning: { directBytesPerPartitionMin: 100 } };

function mappingMachine(): DiskOnly {
  // Only Linux has the native data path.
  const under = machine(1, { fileSystem: "posix" });
  under.disk.pageCache = { evictions: 0 };
  return under;
}

/** A log of six mapped batches, one record each. */
async function mappedLog(ports: MachinePorts, opened?: LogStore) {
  const store = opened ?? (await open(ports, options));
  const log = await store.create(partition(0), "orders", topicConfig);
  for (let count = 0; count < 6; count++) await appendDurably(ports, log, batch(1, 1_000));
  await mapAll(log);
  return log;
}

async function leaveStaleCopy({ disk }: MachinePorts): Promise<void> {
  const stale = await disk.open(copy, "create");
  await stale.write(new Uint8Array(20_000).fill(0xee), 0);
  await stale.close();
}

const hasCopy = ({ disk }: DiskOnly) =>
  disk
    .directory(logDirectory)
    .names()
    .some((name) => name.endsWith(".log.truncated"));
const changedMappedBytes = ({ trace }: DiskOnly) => trace.counts.has("disk.mapped-bytes-changed");

async function expectAfterPowerLoss(under: DiskOnly, logEnd: number, last: Uint8Array): Promise<void> {
  under.kill("power", "drop");
  await under.run(async (ports) =>
    expect(await contents((await open(ports, options)).get(partition(0))!)).toHaveLength(logEnd),
  );
  expect(under.disk.contents(segment).slice(-last.length)).toEqual(last);
}

test("a stale copy is overwritten, and syncs continue during the truncation", async () => {
  const under = mappingMachine();
  let last: Uint8Array = batch();
  await under.run(async (ports) => {
    const log = await mappedLog(ports);
    await leaveStaleCopy(ports);
    await append(log, batch(1, 1_000));
    const changes = [log.sync(), log.truncateTo(at(3), 0)];
    under.disk.onEffect = (_, _kind, path) => {
      if (path.startsWith(copy)) changes.push(log.sync());
    };
    await changes[1];
    await Promise.all(changes);
    expect(changes.length).toBeGreaterThan(2);
    last = await appendDurably(ports, log);
  });
  expect([hasCopy(under), changedMappedBytes(under)]).toEqual([false, false]);
  await expectAfterPowerLoss(under, 4, last);
});

test.for([
  ["disk.create", copy],
  ["disk.write", copy],
  ["disk.sync", copy],
  ["disk.rename", `${copy} ${segment}`],
] as const)("if %s finds the disk full, the segment is truncated in place", async ([effect, path]) => {
  const under = mappingMachine();
  let last: Uint8Array = batch();
  await under.run(async (ports) => {
    const log = await mappedLog(ports);
    under.disk.failNext(effect, path, "no-space");
    await log.truncateTo(at(3), 0);
    last = await appendDurably(ports, log);
  });
  expect([hasCopy(under), changedMappedBytes(under)]).toEqual([false, true]);
  await expectAfterPowerLoss(under, 4, last);
});

test("if the copy is corrupted as it is written, the segment is truncated in place", async () => {
  const under = mappingMachine();
  let last: Uint8Array = batch();
  await under.run(async (ports) => {
    const log = await mappedLog(ports);
    under.disk.onEffect = (_, kind, path) => {
      if (kind === "disk.sync" && path === copy) under.disk.flipBit(copy, 500);
    };
    await log.truncateTo(at(3), 0);
    last = await appendDurably(ports, log);
  });
  expect(hasCopy(under)).toBe(false);
  await expectAfterPowerLoss(under, 4, last);
});

test("a stale copy that cannot be emptied is closed", async () => {
  const under = mappingMachine();
  await under.run(async (ports) => {
    const store = await open(ports, options);
    const log = await mappedLog(ports, store);
    await leaveStaleCopy(ports);
    under.disk.failNext("disk.truncate", copy, "no-space");
    await log.truncateTo(at(3), 0);
    await store.close();
  });
  expect([hasCopy(under), changedMappedBytes(under), under.disk.openFiles]).toEqual([false, true, 0]);
});

test("if the partial copy cannot be deleted either, the truncation still completes", async () => {
  const under = mappingMachine();
  let last: Uint8Array = batch();
  await under.run(async (ports) => {
    const log = await mappedLog(ports);
    under.disk.onEffect = (_, kind, path) => {
      if (path === copy && kind !== "disk.create") under.disk.failNext(kind, path, "no-space");
    };
    await log.truncateTo(at(3), 0);
    under.disk.onEffect = undefined;
    last = await appendDurably(ports, log);
  });
  expect(hasCopy(under)).toBe(true);
  await expectAfterPowerLoss(under, 4, last);
  expect(hasCopy(under)).toBe(false);
});

test.for(["disk.sync", "disk.rename"])(
  "after a kill at the copy's %s, recovery removes it and later appends survive power loss",
  async (effect) => {
    const under = mappingMachine();
    under.disk.onEffect = (ordinal, kind, path) => {
      if (kind === effect && path.startsWith(copy)) under.disk.dieAt(ordinal, "after", "process");
    };
    const outcome = await under.run(async (ports) => (await mappedLog(ports)).truncateTo(at(3), 0));
    expect(outcome.kind).toBe("died");
    let last: Uint8Array = batch();
    await under.run(async (ports) => {
      last = await appendDurably(ports, (await open(ports, options)).get(partition(0))!, batch(1, 1_000));
    });
    expect(hasCopy(under)).toBe(false);
    await expectAfterPowerLoss(under, 4, last);
  },
);

test("random histories that truncate mapped batches match the model after every crash", async () => {
  let mappingSeeds = 0;
  for (let seed = 2_001; seed <= 2_200; seed++) {
    const plan = drawCrashing(seed);
    if (!plan.steps.some(({ kind }) => kind === "truncate" || kind === "reset")) continue;
    const { counts } = await crashSeed({ ...plan, store: { ...plan.store, tailBytesMax: 0 }, mapsFiles: true });
    if (counts.has("disk.mapped")) mappingSeeds++;
    const mayLackCopy = [...counts.keys()].some((name) => /^disk\.fault\.(full|refused|sync-)/.test(name));
    if (!mayLackCopy) expect(counts.has("disk.mapped-bytes-changed"), `seed ${seed}`).toBe(false);
  }
  expect(mappingSeeds).toBeGreaterThan(30);
});
