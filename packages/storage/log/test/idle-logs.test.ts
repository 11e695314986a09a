// The disk operations that each further log of a broker with many logs costs, and the safety of skipping the others.

import { partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { DiskOnly, MachinePorts } from "@varve/sim";
import { expect, test, vi } from "vitest";
import { deferredFileBytesMax } from "../src/deferral/deferred-writes.ts";
import { settledMarkerFile } from "../src/deferral/settled-marker.ts";
import type { LogStore, LogStoreOptions } from "../src/log-store.ts";
import { fileSystem } from "./file-system.ts";
import { append, appendDurably, batch, contents, machine, open, partition, topicConfig } from "./harness.ts";

const directory = partitionKey(partition(0));
const segment = `${directory}/00000000000000000000.log`;
const epochFile = `${directory}/leader-epoch-checkpoint`;
/** With so few descriptors, any number of logs counts as many. */
const fewFiles = { writeFilesMax: 2 };
const syncedAfterMs = 10_000;

/** Runs one incarnation of the store, and kills its process. */
async function run<Value>(
  host: DiskOnly,
  use: (store: LogStore, ports: MachinePorts) => Value | Promise<Value>,
  options: Partial<LogStoreOptions> = {},
  isRaised = true,
): Promise<Value> {
  const outcome = await host.run(async (ports) => {
    const store = await open(ports, { ...fewFiles, ...options });
    if (isRaised) await store.raiseFormat();
    return use(store, ports);
  });
  if (outcome.kind !== "finished") throw new Error("the machine died");
  host.kill("process");
  return outcome.value;
}

async function createAndWrite(store: LogStore, ports: MachinePorts, number = 0): Promise<void> {
  await appendDurably(ports, await store.create(partition(number), "orders", topicConfig), batch(1, 1));
}

/** Returns a machine whose process crashed after it had synced one log with one record. */
async function crashedIdle(isRaised?: boolean): Promise<DiskOnly> {
  const host = machine();
  const use = (store: LogStore, ports: MachinePorts) =>
    createAndWrite(store, ports).then(() => sleep(ports.clock, syncedAfterMs));
  await run(host, use, {}, isRaised);
  return host;
}

/** Collects the kinds of all later changes and fsyncs in partition directories. */
function recordEffects({ disk }: DiskOnly): string[] {
  const kinds: string[] = [];
  disk.onEffect = (_, kind, path) => {
    if (path.startsWith(partition(0).topicId)) kinds.push(kind);
  };
  return kinds;
}

const logOf = (store: LogStore) => store.get(partition(0))!;
const countBatches = async (store: LogStore) => (await contents(logOf(store))).length;

test("creating a log and writing to it touches only the journal, and survives a power loss", async () => {
  const host = machine();
  const effects = recordEffects(host);
  await run(host, createAndWrite);
  expect(effects).toEqual([]);
  host.kill("power", "drop");
  expect(await run(host, countBatches)).toBe(1);
});

test("recovering an idle log takes three opens, and catching up changes none of its files", async () => {
  const host = await crashedIdle();
  const effects = recordEffects(host);
  const opened = await host.run(async (ports) => {
    using opens = vi.spyOn(ports.disk, "open");
    await appendDurably(ports, logOf(await open(ports, fewFiles)));
    return opens.mock.calls.filter(([path]) => path.startsWith(directory)).length;
  });
  expect(opened).toEqual({ kind: "finished", value: 3 });
  expect(effects).toEqual([]);
});

test("a shutdown takes one write and one fsync for a log with new records, and none for an idle one", async () => {
  const host = await crashedIdle();
  const effects = recordEffects(host);
  await run(host, (store) => store.close());
  expect(effects).toEqual([]);
  await run(host, (store, ports) => appendDurably(ports, logOf(store)).then(() => store.close()));
  expect(effects).toEqual(["disk.write-sync", "disk.sync"]);
  host.kill("power", "drop");
  expect(await run(host, countBatches)).toBe(2);
});

const closeInEpoch1 = (store: LogStore) => append(logOf(store), batch(), 1).then(() => store.close());

test("a new leader epoch adds one write and one fsync to the shutdown of a small log", async () => {
  const host = await crashedIdle();
  const effects = recordEffects(host);
  await run(host, closeInEpoch1);
  expect(effects.sort()).toEqual(["disk.sync", "disk.sync", "disk.write", "disk.write-sync"]);
  expect(new TextDecoder().decode(host.disk.contents(epochFile, "durable"))).toBe("0\n2\n0 0\n1 1\n");
});

test.each(["0\n2\n0 0\n", "0\n2\n0 0\n1 1", "0\n1\n0 0\n\0\0\0\0", "0\n1\n0 0\n1 1\n"])(
  "an epoch checkpoint that was torn to %j is rebuilt",
  async (torn) => {
    const host = await crashedIdle();
    await run(host, closeInEpoch1);
    host.disk.overwriteLength(epochFile, torn.length);
    host.disk.overwrite(epochFile, 0, new TextEncoder().encode(torn));
    expect(await run(host, (store) => logOf(store).endOfEpoch(0))).toEqual({ epoch: 0, endOffset: 1 });
  },
);

test("a burst of creations on an empty broker makes directories only until the logs count as many", async () => {
  const host = machine();
  const create = (store: LogStore) =>
    Promise.all(Array.from({ length: 50 }, (_, at) => store.create(partition(at), "orders", topicConfig)));
  await run(host, create, { writeFilesMax: 12 });
  expect(host.disk.root.names().filter((name) => name.startsWith(partition(0).topicId))).toHaveLength(10);
});

test("until the format is raised there is no marker, and recovery takes two fsyncs per log", async () => {
  const host = await crashedIdle(false);
  expect(host.disk.root.names()).not.toContain(settledMarkerFile);
  const effects = recordEffects(host);
  await run(host, () => {});
  expect(effects).toEqual(["disk.truncate", "disk.sync", "disk.sync-folder"]);
});

test("a truncation that an interrupted recovery left unsynced is synced by the next", async () => {
  const host = await crashedIdle();
  const { length } = host.disk.contents(segment);
  host.disk.overwriteLength(segment, length + 100);
  host.disk.onEffect = (ordinal, kind) => {
    if (kind === "disk.truncate") host.disk.dieAt(ordinal, "after", "process");
  };
  expect(await host.run((ports) => open(ports, fewFiles))).toMatchObject({ kind: "died" });
  expect(host.disk.contents(segment, "durable")).toHaveLength(length + 100);
  host.disk.onEffect = () => {};
  await run(host, () => {});
  expect(host.disk.contents(segment, "durable")).toHaveLength(length);
});

test("discarding a failed append removes the marker", async () => {
  const host = await crashedIdle();
  await run(host, async (store, { clock }) => {
    await sleep(clock, 1_000);
    expect(host.disk.root.names()).toContain(settledMarkerFile);
    host.disk.failNext("disk.write-sync", segment, "no-space");
    await expect(append(logOf(store), batch(1, deferredFileBytesMax))).rejects.toThrow("KAFKA_STORAGE_ERROR");
    await sleep(clock, syncedAfterMs);
  });
  expect(host.disk.root.names()).not.toContain(settledMarkerFile);
});

test("deferred appends stay readable when the disk rejects them, and a later sync writes them", async () => {
  const host = await crashedIdle();
  const use = async (store: LogStore, ports: MachinePorts) => {
    for (const _ of [1, 2]) await appendDurably(ports, logOf(store));
    host.disk.failNext("disk.write-sync", segment, "no-space");
    await expect(logOf(store).sync()).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    expect(await countBatches(store)).toBe(3);
    await sleep(ports.clock, syncedAfterMs);
    expect(host.disk.contents(segment, "durable")).toHaveLength(logOf(store).byteLength);
  };
  await run(host, use, { tailBytesMax: 0 });
});

test("a log that closed without a snapshot still reports the loss of its last records", async () => {
  const host = await crashedIdle();
  await run(host, (store) => store.close());
  host.disk.overwriteLength(segment, 0);
  const found = await run(host, (store) => ({ end: logOf(store).logEnd, isCorrupt: store.isCorrupt(partition(0)) }));
  expect(found).toEqual({ end: 1, isCorrupt: true });
});

test("thousands of journaled logs wait longer for their sync, but an unjournaled one does not", async () => {
  const host = machine(1, { eventsMax: 5_000_000 });
  const use = async (store: LogStore, ports: MachinePorts) => {
    await Promise.all(Array.from({ length: 2_000 }, (_, at) => store.create(partition(at), "orders", topicConfig)));
    const unjournaled = await store.create(partition(2_000), "orders", { ...topicConfig, durability: "replicated" });
    await append(unjournaled);
    await sleep(ports.clock, 6_000);
    expect(unjournaled.durableEnd).toBe(1);
    expect(host.disk.root.names()).not.toContain(directory);
    await sleep(ports.clock, 5_000);
    expect(host.disk.root.names()).toContain(directory);
    // Their syncs began about a second ago, at 200 per second.
    expect(host.disk.root.names().length).toBeLessThan(300);
    // On Windows, a sync also waits for the files that a virus scanner holds.
    await sleep(ports.clock, fileSystem.startsWith("windows") ? 60_000 : 20_000);
    expect(host.disk.root.names().length).toBeGreaterThan(2_000);
  };
  await run(host, use, { journalFileBytes: 1_048_576 });
});

test.each(["new", "idle"])(
  "retention keeps a deferred append with an old timestamp in a log that is %s",
  async (kind) => {
    const host = machine();
    const config = { ...topicConfig, "retention.ms": 20_000 };
    const options = { retentionCheckMs: 1_000, configOf: () => config };
    const create = (store: LogStore) => store.create(partition(0), "orders", config);
    // After a restart the segment has no descriptor.
    if (kind === "idle") await run(host, (store) => create(store).then(() => store.close()), options);
    const use = async (store: LogStore, ports: MachinePorts) => {
      const log = kind === "idle" ? logOf(store) : await create(store);
      if (kind === "idle") await sleep(ports.clock, 120_000);
      const effects = recordEffects(host);
      await appendDurably(ports, log, batch(1, 1, 0));
      expect(effects).toEqual([]);
      log.noteHighWatermark(log.logEnd);
      await sleep(ports.clock, 10_000);
      expect(log.logStart).toBe(0);
      await sleep(ports.clock, 30_000);
      expect(log.logStart).toBe(1);
    };
    await run(host, use, options);
  },
);

test("a creation is not deferred while the file system is short of inodes", async () => {
  const host = machine();
  await host.run(async (ports) => {
    vi.spyOn(ports.disk, "space").mockResolvedValue({ totalBytes: 1e12, freeBytes: 1e12, freeFiles: 5 });
    const store = await open(ports, fewFiles);
    await store.raiseFormat();
    await store.create(partition(0), "orders", topicConfig);
  });
  expect(host.disk.root.names()).toContain(directory);
});
