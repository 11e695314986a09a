// The store recovers automatically from transient disk errors: no descriptors, no space, failed
// reads.

import { ClusterError } from "@varve/model";
import { DiskError, sleep } from "@varve/runtime";
import { type DiskOnly, healthyDisk } from "@varve/sim";
import { expect, test } from "vitest";
import { settleUnlessFatal } from "../src/io/disk-errors.ts";
import type { JournaledLog } from "../src/partition-log/journaled-log.ts";
import { PendingReads, readMsMax } from "../src/partition-log/pending-reads.ts";
import { scrubFirstMs, scrubStepMs, stepMsMax } from "../src/store/maintenance.ts";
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

const logDirectory = "AAAAAAAAAAAAAAAAAAAAAA-0";
const config = { ...topicConfig, "segment.bytes": 2_000 };
const noFiles = { ...healthyDisk, tooManyFiles: 1 };

/** Starts failing at the first operation with this kind and path prefix. */
function rejectFrom({ disk }: DiskOnly, kind: string, path: string, faults: typeof healthyDisk): void {
  disk.onEffect = (_, what, where) => {
    if (what === kind && where.startsWith(path)) disk.faults = faults;
  };
}

function calm({ disk }: DiskOnly): void {
  disk.onEffect = undefined;
  disk.faults = healthyDisk;
}

test("a roll without a file descriptor blocks only its own log, and is retried", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports);
    const log = await store.create(partition(0), "orders", config);
    const other = await store.create(partition(1), "orders", topicConfig);
    for (let number = 0; number < 3; number++) await appendDurably(ports, log, batch(1, 500));
    under.disk.failNext("disk.create", `${logDirectory}/00000000000000000003.log`, "too-many-files");
    await log.checkCapacity(900);
    const rejected = log.appendAsLeader(batch(1, 900), 0, 0);
    expect(rejected).toMatchObject({ kind: "refused", failure: { code: "KAFKA_STORAGE_ERROR" } });
    expect(JSON.stringify(rejected)).not.toContain("bytes free");
    expect(store.writeRejection).toBeUndefined();
    expect([log.isStalled, other.isStalled]).toEqual([true, false]);
    await appendDurably(ports, other);
    await sleep(ports.clock, 2_000);
    expect(log.isStalled).toBe(false);
    await appendDurably(ports, log, batch(1, 900));
    expect(log.logEnd).toBe(4);
    await store.close();
  });
  expect(under.disk.openFiles).toBe(0);
});

test("journal growth is retried after running out of descriptors", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { journalFiles: 3 });
    rejectFrom(under, "disk.create", "journal/0001", noFiles);
    await sleep(ports.clock, 5_000);
    expect(await ports.disk.list("journal").catch(() => [])).toEqual([]);
    calm(under);
    await sleep(ports.clock, 5_000);
    expect(await ports.disk.list("journal")).toEqual(["0000.journal", "0001.journal", "0002.journal"]);
    await store.close();
  });
});

test("a clean shutdown removes a log whose creation and rollback both failed", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports);
    rejectFrom(under, "disk.rename", `${logDirectory}/partition.metadata`, noFiles);
    await expect(store.create(partition(0), "orders", config)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    calm(under);
    expect(store.get(partition(0))).toBeUndefined();
    await store.close();
  });
  await under.run(async (ports) => {
    const store = await open(ports);
    expect(store.startedClean).toBe(true);
    expect([...store.logs()]).toEqual([]);
    expect(await ports.disk.list("")).not.toContain(logDirectory);
  });
});

test("power loss while retrying a creation does not restore the older directory", async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const under = machine(seed);
    await under.run(async (ports) => {
      const store = await open(ports);
      under.disk.failNext("disk.sync-folder", "", "too-many-files");
      // The other operation syncs the data directory, including the entry that is about to be removed.
      const made = [0, 1].map((number) => store.create(partition(number), "orders", config));
      expect((await Promise.allSettled(made)).map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
      const again = made.map(
        (_, number) => store.get(partition(number)) ?? store.create(partition(number), "orders", config),
      );
      await Promise.race([Promise.all(again), sleep(ports.clock, seed)]);
    });
    under.machine.kill("power", "drop");
    const opened = await under.run(async (ports) => (await open(ports)).startedClean);
    expect(opened, `seed ${seed}`).toEqual({ kind: "finished", value: false });
  }
});

test("a truncation just after an unreadable batch succeeds", async () => {
  const under = machine();
  const large = { ...topicConfig, "index.interval.bytes": 1_000_000 };
  await under.run(async (ports) => {
    const log = await (await open(ports)).create(partition(0), "orders", large);
    for (let number = 0; number < 4; number++) await appendDurably(ports, log, batch(1, 9_000));
  });
  under.machine.kill("process");
  await under.run(async (ports) => {
    const store = await open(ports, { tailBytesMax: 0 });
    const log = store.get(partition(0))!;
    under.disk.markBadSector(`${logDirectory}/00000000000000000000.log`, 9_000 + 5_000);
    await log.truncateTo(at(2), 0);
    await appendDurably(ports, log);
    expect(log.logEnd).toBe(3);
    await store.drop(partition(0));
  });
});

test("shutdown does not wait for a full journal that cannot be freed", async () => {
  const under = machine();
  const options = { journalFiles: 1, tuning: { firstFileBytesMax: 8_192, usedFilesTarget: 4, unsyncedMsMax: 60_000 } };
  await under.run(async (ports) => {
    const store = await open(ports, options);
    const log = await store.create(partition(0), "orders", topicConfig);
    await appendDurably(ports, log);
    under.disk.faults = noFiles;
    await append(log);
    await store.close();
    calm(under);
  });
  await under.run(async (ports) => {
    const store = await open(ports, options);
    expect(store.startedClean).toBe(false);
    // The second append was never acked.
    expect(store.get(partition(0))!.logEnd).toBe(1);
  });
});

test("a segment that could not be deleted stays readable until the next retention check", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports);
    const log = (await store.create(partition(0), "orders", config)) as JournaledLog;
    for (let number = 0; number < 8; number++) await append(log, batch(2, 300));
    await durable(ports, log);
    under.disk.failNext("disk.unlink", `${logDirectory}/00000000000000000000.index`, "no-space");
    await expect(log.raiseLogStart(at(9))).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    expect(log.logStart).toBe(9);
    await sleep(ports.clock, 2_000);
    expect(await log.retain(ports.clock.wallMs())).toBe(2);
    const segments = (await ports.disk.list(logDirectory)).filter((name) => name.endsWith(".log"));
    expect(segments[0]).toBe("00000000000000000008.log");
    expect((await contents(log)).map(({ base }) => base)).toEqual([8, 10, 12, 14]);
    await store.close();
  });
});

test("a truncation is retried after a transient read error", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const log = await (await open(ports)).create(partition(0), "orders", {
      ...topicConfig,
      "index.interval.bytes": 1_000_000,
    });
    for (let number = 0; number < 8; number++) await append(log, batch(2, 300));
    await durable(ports, log);
    rejectFrom(under, "disk.write-sync", "journal/", { ...healthyDisk, readFails: 1 });
    await expect(log.truncateTo(at(6), 0)).rejects.toMatchObject({
      code: "KAFKA_STORAGE_ERROR",
      cause: { kind: "unreadable" },
    });
    expect(log.appendAsLeader(batch(), 0, 0)).toMatchObject({ kind: "refused" });
    calm(under);
    await sleep(ports.clock, 3_000);
    await appendDurably(ports, log);
    expect((await contents(log)).map(({ base }) => base)).toEqual([0, 2, 4, 6]);
  });
});

test("settleUnlessFatal waits for other tasks after a transient error, but not after a fatal one", async () => {
  const rejection = (kind: "no-space" | "too-many-files") => Promise.reject(new DiskError(kind, "a", "refused"));
  const never = new Promise<void>(() => {});
  await expect(
    settleUnlessFatal([never, rejection("no-space"), Promise.reject(new DiskError("io", "b", "failed"))]),
  ).rejects.toMatchObject({
    path: "b",
  });
  await expect(
    settleUnlessFatal([never, Promise.reject(new ClusterError("KAFKA_STORAGE_ERROR", "failed"))]),
  ).rejects.toBeInstanceOf(ClusterError);
  let isOver = false;
  const slow = Promise.resolve().then(() => {
    isOver = true;
  });
  await expect(settleUnlessFatal([rejection("too-many-files"), slow, rejection("no-space")])).rejects.toMatchObject({
    kind: "no-space",
  });
  expect(isOver).toBe(true);
  await expect(settleUnlessFatal([])).resolves.toBeUndefined();
});

test("a failed fsync is reported without waiting for side files", async () => {
  const under = machine();
  let failed = 0;
  await under.run(async (ports) => {
    const options = { tuning: { directBytesPerPartitionMin: 300 }, onDiskFailure: () => failed++ };
    const log = await (await open(ports, options)).create(partition(0), "orders", topicConfig);
    await appendDurably(ports, log, batch(1, 800));
    under.disk.failNextSync(`${logDirectory}/00000000000000000000.log`);
    under.disk.faults = { ...healthyDisk, nameMs: 1_000 };
    // A direct commit, which also writes the epoch checkpoint.
    await append(log, batch(1, 800), 1);
    const startedMs = ports.clock.monotonicMs();
    while (failed === 0) await sleep(ports.clock, 1);
    expect(ports.clock.monotonicMs() - startedMs).toBeLessThan(100);
    expect(log.durableEnd).toBe(1);
  });
});

test("a stalled log does not block retention of other logs", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { retentionCheckMs: 10_000 });
    const short = { ...config, "retention.bytes": 1 };
    const logs = [
      await store.create(partition(0), "orders", short),
      await store.create(partition(1), "orders", short),
    ] as const;
    for (const log of logs) {
      for (let number = 0; number < 4; number++) await appendDurably(ports, log, batch(1, 900));
      log.noteHighWatermark(log.logEnd);
    }
    under.disk.stallDirectory(logDirectory, 60_000);
    await sleep(ports.clock, 10_000 + stepMsMax + 1_000);
    expect(logs[1].logStart).toBeGreaterThan(0);
    expect(await ports.disk.list(logDirectory)).toContain("00000000000000000000.log");
    // Appends go on beside retention until the segment ends.
    expect(logs[0].isStalled).toBe(false);
    const room = logs[0].checkCapacity(1_900);
    expect([logs[0].isStalled, logs[1].isStalled]).toEqual([true, false]);
    await room;
    expect(logs[0].isStalled).toBe(false);
    await store.close();
  });
});

test("a stalled log does not block the scrub of other logs", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { hasPeers: true, scrubBytesPerSecond: 1_000_000 });
    const logs = [
      await store.create(partition(0), "orders", config),
      await store.create(partition(1), "orders", config),
    ] as const;
    for (const log of logs) for (let number = 0; number < 4; number++) await appendDurably(ports, log, batch(1, 900));
    under.disk.overwrite(`${logDirectory.slice(0, -1)}1/00000000000000000000.log`, 200, new Uint8Array(8));
    under.disk.stallDirectory(logDirectory, 60_000, "all");
    await sleep(ports.clock, scrubFirstMs + stepMsMax + 2 * scrubStepMs);
    expect(logs.map(({ id }) => store.isCorrupt(id))).toEqual([false, true]);
    await store.close();
  });
});

test("a log with hanging reads starts no new ones", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const log = await (await open(ports, { tailBytesMax: 0 })).create(partition(0), "orders", config);
    await appendDurably(ports, log);
    const read = async () => log.read(at(0), 4_096, log.logEnd);
    under.disk.stallDirectory(logDirectory, 60_000, "all");
    const first = read();
    await sleep(ports.clock, readMsMax);
    expect(log.isStalled).toBe(true);
    await expect(read()).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    expect(await first).toMatchObject({ kind: "batches" });
    expect(log.isStalled).toBe(false);
    expect(await read()).toMatchObject({ kind: "batches" });
  });
});

test("timestamp searches of a log run one at a time", async () => {
  const under = machine();
  await under.run(async ({ clock }) => {
    const reads = new PendingReads(clock);
    const begun: string[] = [];
    const search = (name: string, end: Promise<unknown>) =>
      reads.serialize(async () => {
        begun.push(name);
        await end;
      });
    const first = search(
      "first",
      sleep(clock, 60_000).then(() => Promise.reject(new Error("it failed"))),
    );
    const second = search("second", Promise.resolve());
    await sleep(clock, 30_000);
    expect([begun, reads.areStalled]).toEqual([["first"], false]);
    await expect(first).rejects.toThrow("it failed");
    await second;
    expect(begun).toEqual(["first", "second"]);
  });
});
