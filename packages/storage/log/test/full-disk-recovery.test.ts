// Recovery of deferred creations and appends on a disk that has less space than they need.

import { partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { DiskOnly, MachinePorts } from "@varve/sim";
import { expect, test, vi } from "vitest";
import { ballastFile } from "../src/deferral/ballast-file.ts";
import type { LogStore } from "../src/log-store.ts";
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
  storeOptions,
  topicConfig,
} from "./harness.ts";

const large = partition(0);
const largeBatches = 4;
const small = [1, 2, 3].map((number) => partition(number));
const syncedAfterMs = 10_000;

/** With so few descriptors, any number of logs counts as many. */
function openMany(ports: MachinePorts, journalFiles = storeOptions.journalFiles): Promise<LogStore> {
  return open(ports, { writeFilesMax: 2, journalFiles });
}

/** Writes one large log to its segments, and defers one append to each small log. */
async function deferAppends(ports: MachinePorts, kind: string, journalFiles?: number): Promise<LogStore> {
  const store = await openMany(ports, journalFiles);
  await store.raiseFormat();
  const createSmall = () => Promise.all(small.map((id) => store.create(id, "orders", topicConfig)));
  if (kind === "idle") await createSmall();
  await sleep(ports.clock, syncedAfterMs);
  const log = await store.create(large, "orders", { ...topicConfig, "segment.bytes": 150_000 });
  for (let count = 0; count < largeBatches; count++) await appendDurably(ports, log, batch(1, 100_000));
  await sleep(ports.clock, syncedAfterMs);
  if (kind === "new") await createSmall();
  for (const id of small) await append(store.get(id)!, batch(1, 4_000));
  for (const id of small) await durable(ports, store.get(id)!);
  return store;
}

/** Kills the process, and leaves space for the checkpoints but not for one deferred append. */
function crashAndFill(host: DiskOnly): void {
  host.kill("process");
  host.disk.capacityBytes = host.disk.usedBytes + 2_000;
}

/** Kills the process at the first unlink of the large log, and leaves neither space nor ballast. */
async function crashInDeletion(host: DiskOnly, moment: "before" | "after"): Promise<void> {
  const crashed = await host.run(async (ports) => {
    const store = await deferAppends(ports, "new", 1);
    host.disk.onEffect = (ordinal, kind) => {
      if (kind === "disk.unlink") host.disk.dieAt(ordinal, moment, "process");
    };
    await store.drop(large);
  });
  expect(crashed.kind).toBe("died");
  host.disk.onEffect = () => {};
  await host.run(({ disk }) => disk.unlink(ballastFile));
  host.disk.capacityBytes = host.disk.usedBytes;
}

async function expectSmallLogs(store: LogStore): Promise<void> {
  for (const id of small) expect(await contents(store.get(id)!)).toHaveLength(1);
}

test.each(["before", "after"] as const)(
  "a deletion that crashed %s its first unlink frees the space for new logs",
  async (moment) => {
    const host = machine();
    await crashInDeletion(host, moment);
    await host.run((ports) => openMany(ports, 1).then(expectSmallLogs));
    expect(host.disk.root.names()).not.toContain(partitionKey(large));
  },
);

test.each([
  ["new", "a log"],
  ["idle", "records"],
])("%s logs take the space of the ballast, and appends resume after deleting %s", async (kind, deleted) => {
  const host = machine();
  await host.run((ports) => deferAppends(ports, kind));
  crashAndFill(host);
  await host.run(async (ports) => {
    const store = await openMany(ports);
    await expectSmallLogs(store);
    await (deleted === "a log" ? store.drop(large) : store.get(large)!.raiseLogStart(at(largeBatches)));
    await sleep(ports.clock, syncedAfterMs);
    await appendDurably(ports, store.get(small[0]!)!);
  });
});

test("a power loss at any step of a recovery on a full disk loses nothing", async () => {
  for (let step = 1, hasDied = true; hasDied; step++) {
    const host = machine(step);
    await host.run((ports) => deferAppends(ports, "new"));
    crashAndFill(host);
    host.disk.dieAt(host.disk.effects + step, "after", "power");
    hasDied = (await host.run((ports) => openMany(ports))).kind === "died";
    if (hasDied) await host.run((ports) => openMany(ports).then(expectSmallLogs));
  }
});

test("a power loss at any step of finishing a deletion loses nothing", async () => {
  for (let step = 1, hasDied = true; hasDied; step++) {
    const host = machine(step);
    await crashInDeletion(host, "before");
    host.disk.dieAt(host.disk.effects + step, "after", "power");
    hasDied = (await host.run((ports) => openMany(ports, 1))).kind === "died";
    if (hasDied) await host.run((ports) => openMany(ports, 1).then(expectSmallLogs));
    expect(host.disk.root.names()).not.toContain(partitionKey(large));
  }
});

test.each(["new", "idle"])("%s logs also find space if the broker no longer has many logs", async (kind) => {
  const host = machine();
  await host.run((ports) => deferAppends(ports, kind));
  crashAndFill(host);
  await host.run((ports) => open(ports, { writeFilesMax: 1_000 }).then(expectSmallLogs));
});

const burst = Array.from({ length: 100 }, (_, number) => partition(number));

/** Creates the logs of `burst` at once, and appends to each. The journal has no file to spare. */
async function writeBurst(ports: MachinePorts): Promise<LogStore> {
  const store = await open(ports, {
    writeFilesMax: 2,
    journalFiles: 1,
    journalFileBytes: 4_194_304,
    journalWaitingBytesMax: 2_097_152,
    tuning: { firstFileBytesMax: 4_194_304 },
  });
  await store.raiseFormat();
  const logs = await Promise.all(burst.map((id) => store.create(id, "orders", topicConfig)));
  await Promise.all(logs.map((log) => appendDurably(ports, log, batch(1, 9_000))));
  return store;
}

const countDirectories = ({ disk }: DiskOnly) =>
  disk.root.names().filter((name) => name.startsWith(large.topicId)).length;

test.each(["process", "power"] as const)(
  "after a %s failure with a burst of deferred work, a store with no free byte starts, reads and deletes",
  async (death) => {
    const host = machine();
    await host.run(writeBurst);
    expect(countDirectories(host)).toBe(0);
    host.kill(death, "drop");
    host.disk.capacityBytes = host.disk.usedBytes;
    await host.run(async (ports) => {
      const store = await openMany(ports, 1);
      for (const id of burst) expect(await contents(store.get(id)!)).toHaveLength(1);
      await store.drop(burst[0]!);
    });
    expect(countDirectories(host)).toBe(burst.length - 1);
  },
);

test("nothing is deferred while the disk has no space for ballast, and deferral resumes with space", async () => {
  const host = machine();
  await host.run(async (ports) => {
    const space = vi.spyOn(ports.disk, "space").mockResolvedValue({ totalBytes: 1e9, freeBytes: 200_000 });
    const store = await writeBurst(ports);
    for (const id of burst)
      expect(host.disk.contents(`${partitionKey(id)}/00000000000000000000.log`).length).toBe(store.get(id)!.byteLength);
    space.mockRestore();
    await sleep(ports.clock, syncedAfterMs);
    await store.create(partition(burst.length), "orders", topicConfig);
  });
  expect(countDirectories(host)).toBe(burst.length);
});

test("the ballast grows in a few steps, shrinks as the work is done, and is gone after a shutdown", async () => {
  const host = machine();
  let growths = 0;
  host.disk.onEffect = (_, kind, path) => {
    if (kind === "disk.sync" && path === ballastFile) growths += 1;
  };
  await host.run(async (ports) => {
    const store = await writeBurst(ports);
    await sleep(ports.clock, 1_000);
    const peakBytes = host.disk.contents(ballastFile).length;
    await sleep(ports.clock, syncedAfterMs);
    expect(host.disk.contents(ballastFile).length).toBeLessThan(peakBytes);
    await store.close();
  });
  expect(growths).toBeLessThan(6);
  expect(host.disk.root.names()).not.toContain(ballastFile);
});

test("a recovery that has lost the ballast's space fails, and succeeds once there is some", async () => {
  const host = machine();
  await host.run((ports) => deferAppends(ports, "new", 1).then(() => ports.disk.unlink(ballastFile)));
  crashAndFill(host);
  await host.run((ports) => expect(openMany(ports, 1)).rejects.toMatchObject({ kind: "no-space" }));
  host.kill("power", "drop");
  host.disk.capacityBytes += 20_000;
  await host.run((ports) => openMany(ports, 1).then(expectSmallLogs));
});
