// Shutdown under disk errors waits for in-flight I/O, but never for the error to clear.

import { sleep } from "@varve/runtime";
import { type DiskOnly, healthyDisk, type MachinePorts } from "@varve/sim";
import { expect, test } from "vitest";
import type { LogStore, LogStoreOptions } from "../src/log-store.ts";
import type { JournaledLog } from "../src/partition-log/journaled-log.ts";
import {
  append,
  appendDurably,
  at,
  batch,
  contents,
  durable,
  machine,
  open,
  partition,
  topicConfig,
} from "./harness.ts";

const directories = ["AAAAAAAAAAAAAAAAAAAAAA-0", "AAAAAAAAAAAAAAAAAAAAAA-1"] as const;
const config = { ...topicConfig, "segment.bytes": 2_000 };
/** One small file, which two commits fill. */
const smallRing = { journalFiles: 1, tuning: { firstFileBytesMax: 8_192, usedFilesTarget: 4, unsyncedMsMax: 60_000 } };
/** Far more than any stop below takes. */
const stopMsMax = 120_000;

/** Fails a disk operation until the returned function is called. */
function rejectAlways({ disk }: DiskOnly, effect: string, path: string): () => void {
  disk.onEffect = (_, kind, where) => {
    if (kind === effect && where === path) disk.failNext(effect, path, "too-many-files");
  };
  return () => {
    disk.onEffect = undefined;
  };
}

async function closesInTime({ clock }: MachinePorts, store: LogStore): Promise<boolean> {
  return Promise.race([store.close().then(() => true), sleep(clock, stopMsMax).then(() => false)]);
}

/** Appends until the ring is full. */
async function fillRing({ clock }: MachinePorts, log: JournaledLog): Promise<void> {
  do {
    await append(log, batch(1, 100));
    await sleep(clock, 3_000);
  } while (log.durableEnd === log.logEnd);
}

test("an aborted shutdown waits for a running truncation before releasing the directory", async () => {
  const under = machine();
  const options = { configOf: () => config };
  await under.run(async (ports) => {
    const store = await open(ports, options);
    await append(await store.create(partition(0), "orders", config));
    const log = (await store.create(partition(1), "orders", config)) as JournaledLog;
    for (let number = 0; number < 8; number++) await append(log, batch(2, 300));
    await durable(ports, log);
    const allow = rejectAlways(under, "disk.unlink", `${directories[0]}/partition.metadata`);
    const dropping = store.drop(partition(0)).catch((error: unknown) => error);
    await sleep(ports.clock, 2_200);
    under.disk.faults = { ...healthyDisk, nameMs: 20_000 };
    let isTruncated = false;
    const truncating = log.truncateTo(at(2), 0).then(() => {
      isTruncated = true;
    });
    while (log.logEnd > 2) await sleep(ports.clock, 10);
    await store.close();
    expect(isTruncated).toBe(true);
    await truncating;
    expect(await dropping).toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    allow();
    under.disk.faults = healthyDisk;
    const next = (await open(ports, options)).get(partition(1))!;
    for (let number = 0; number < 6; number++) await appendDurably(ports, next, batch(2, 300));
    await sleep(ports.clock, stopMsMax);
  });
  under.machine.kill("power", "keep");
  await under.run(async (ports) => {
    const log = (await open(ports, options)).get(partition(1))!;
    expect((await contents(log)).map(({ base }) => base)).toEqual([0, 2, 4, 6, 8, 10, 12]);
  });
});

test.each([
  ["the journal", 1_000_000],
  ["a segment", 10],
])("an aborted shutdown waits for the commit that syncs %s", async (_, directBytesPerPartitionMin) => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { tuning: { directBytesPerPartitionMin } });
    await append(await store.create(partition(0), "orders", config));
    const log = (await store.create(partition(1), "orders", config)) as JournaledLog;
    await sleep(ports.clock, 10_000);
    rejectAlways(under, "disk.unlink", `${directories[0]}/partition.metadata`);
    const dropping = store.drop(partition(0)).catch((error: unknown) => error);
    await sleep(ports.clock, 2_200);
    under.disk.faults = { ...healthyDisk, syncMs: 20_000 };
    await append(log);
    await sleep(ports.clock, 1);
    under.disk.faults = healthyDisk;
    await store.close();
    expect(await dropping).toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    const late: string[] = [];
    under.disk.onEffect = (_ordinal, kind, path) => late.push(`${kind} ${path}`);
    await sleep(ports.clock, 200_000);
    expect(late).toEqual([]);
  });
});

/** What may wait for a journal that is full. */
const waits: readonly (readonly [string, (store: LogStore, log: JournaledLog) => Promise<unknown>])[] = [
  ["an append", () => Promise.resolve()],
  ["a log start that rises", (_, log) => log.raiseLogStart(at(1))],
  ["a creation", (store) => store.create(partition(2), "orders", topicConfig)],
  ["a drop", (store) => store.drop(partition(0))],
  ["a retention", () => Promise.resolve()],
];

/** Two logs, and a retention every so often; a log is due for it when it holds more than a segment. */
async function openTwo(ports: MachinePorts, options: Partial<LogStoreOptions>) {
  const retained = { ...config, "retention.bytes": 1_000, "index.interval.bytes": 1_000_000 };
  const store = await open(ports, { ...smallRing, configOf: () => retained, ...options });
  const log = (await store.create(partition(0), "orders", retained)) as JournaledLog;
  const other = (await store.create(partition(1), "orders", retained)) as JournaledLog;
  for (let number = 0; number < 5; number++) await appendDurably(ports, log, batch(1, 900));
  await sleep(ports.clock, 1_000);
  return { store, log, other };
}

type Wait = (typeof waits)[number];

/** The journal is full: something waits for it, then the store stops, and both end. */
async function stopsBeside(
  kind: Wait[0],
  wait: Wait[1],
  { ports, store, log }: { readonly ports: MachinePorts; readonly store: LogStore; readonly log: JournaledLog },
): Promise<void> {
  if (kind === "a retention") log.noteHighWatermark(log.durableEnd);
  const ended = wait(store, log).catch((error: unknown) => error);
  await sleep(ports.clock, 35_000);
  expect(await closesInTime(ports, store)).toBe(true);
  await ended;
}

test.each(waits)("shutdown with %s does not wait for a journal that cannot be freed", async (kind, wait) => {
  const under = machine();
  await under.run(async (ports) => {
    const { store, log } = await openTwo(ports, { retentionCheckMs: 30_000 });
    under.disk.faults = { ...healthyDisk, tooManyFiles: 1 };
    await fillRing(ports, log);
    await stopsBeside(kind, wait, { ports, store, log });
  });
});

test.each(waits)(
  "shutdown with %s does not wait for a journal pinned by another log's failed truncation",
  async (kind, wait) => {
    const under = machine();
    await under.run(async (ports) => {
      const { store, log, other } = await openTwo(ports, { retentionCheckMs: 30_000 });
      for (let number = 0; number < 2; number++) await appendDurably(ports, other, batch(2, 300));
      under.disk.onEffect = (_, what, path) => {
        if (what === "disk.write-sync" && path.startsWith("journal/"))
          under.disk.faults = { ...healthyDisk, readFails: 1 };
      };
      await expect(other.truncateTo(at(3), 0)).rejects.toMatchObject({
        code: "KAFKA_STORAGE_ERROR",
        cause: { kind: "unreadable" },
      });
      under.disk.onEffect = undefined;
      await fillRing(ports, log);
      await stopsBeside(kind, wait, { ports, store, log });
    });
  },
);

test("a fatal error closing one log is reported despite a transient error in another", async () => {
  let rejections = 0;
  // The seed decides which comes first.
  for (let seed = 1; seed <= 8; seed++) {
    const under = machine(seed);
    const failures: unknown[] = [];
    await under.run(async (ports) => {
      const store = await open(ports, { onDiskFailure: (error) => failures.push(error) });
      for (const number of [0, 1]) await appendDurably(ports, await store.create(partition(number), "orders", config));
      under.disk.failNext("disk.create", `${directories[0]}/00000000000000000001.snapshot.tmp`, "too-many-files");
      under.disk.failNextSync(`${directories[1]}/00000000000000000000.log`);
      const failure = { kind: "io", path: `${directories[1]}/00000000000000000000.log` };
      await expect(store.close()).rejects.toMatchObject(failure);
      expect(failures).toMatchObject([failure]);
    });
    rejections += under.trace.counts.get("disk.fault.refused") ?? 0;
  }
  expect(rejections).toBeGreaterThan(0);
});

test("a fatal background error during shutdown is reported and ends the shutdown", async () => {
  const under = machine();
  const failures: unknown[] = [];
  await under.run(async (ports) => {
    const store = await open(ports, {
      tuning: { unsyncedMsMax: 1_000 },
      onDiskFailure: (error) => failures.push(error),
    });
    await appendDurably(ports, await store.create(partition(0), "orders", config));
    under.disk.faults = { ...healthyDisk, syncMs: 5_000 };
    under.disk.failNextSync(`${directories[0]}/00000000000000000000.log`);
    await sleep(ports.clock, 1_100);
    under.disk.faults = healthyDisk;
    await expect(closesInTime(ports, store)).rejects.toMatchObject({ kind: "io" });
    expect(failures).toMatchObject([{ kind: "io" }]);
  });
});
