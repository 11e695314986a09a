// Group commit, backpressure, and behaviour on a full or failed disk.

import { DiskError, sleep } from "@varve/runtime";
import { expect, test } from "vitest";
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

/** Counts disk operations by kind and path prefix. */
function counting(under: ReturnType<typeof machine>, kind: string, path: string): { count: number } {
  const counted = { count: 0 };
  under.disk.onEffect = (_, what, where) => {
    if (what === kind && where.startsWith(path)) counted.count++;
  };
  return counted;
}

test("appends of many partitions in one turn share one sync", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { journalFiles: 1 });
    const logs = await Promise.all(
      Array.from({ length: 20 }, (_, number) => store.create(partition(number), "orders", topicConfig)),
    );
    const syncs = counting(under, "disk.sync", "");
    for (const log of logs) await append(log);
    for (const log of logs) await durable(ports, log);
    expect(syncs.count).toBe(1);
  });
});

test("appends that arrive during a commit share the next one", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { journalFiles: 1 });
    const log = await store.create(partition(0), "orders", topicConfig);
    const syncs = counting(under, "disk.sync", "journal/");
    await append(log);
    await sleep(ports.clock, 0.01);
    for (let number = 0; number < 30; number++) await append(log);
    await durable(ports, log);
    expect(syncs.count).toBe(2);
  });
});

test("all durable ends of a commit advance before any listener runs", async () => {
  await machine().run(async (ports) => {
    const store = await open(ports);
    const logs = await Promise.all([0, 1, 2].map((number) => store.create(partition(number), "orders", topicConfig)));
    const heard: (readonly number[])[] = [];
    for (const log of logs) log.onDurable(() => heard.push(logs.map(({ durableEnd }) => durableEnd)));
    for (const log of logs) await append(log);
    await durable(ports, logs[2]!);
    expect(heard).toEqual([
      [1, 1, 1],
      [1, 1, 1],
      [1, 1, 1],
    ]);
  });
});

test("a multi-megabyte commit yields between chunks and survives power loss", async () => {
  const under = machine();
  const sizes = { journalFileBytes: 8_388_608, journalWaitingBytesMax: 8_388_608, tailBytesMax: 0 };
  const tuning = { firstFileBytesMax: 8_388_608, directBytesPerPartitionMin: 100_000_000 };
  await under.run(async (ports) => {
    const store = await open(ports, { ...sizes, tuning });
    const log = await store.create(partition(0), "orders", topicConfig);
    const written = counting(under, "disk.write-sync", "journal/");
    for (let number = 0; number < 50; number++) await append(log, batch(1, 100_000));
    await durable(ports, log);
    expect(ports.metrics.value("varve_journal_syncs_total")).toBe(2);
    // Five megabytes and the headers of fifty frames.
    expect(written.count).toBe(5);
  });
  under.machine.kill("power", "drop");
  await under.run(async (ports) =>
    expect((await contents((await open(ports, sizes)).get(partition(0))!)).length).toBe(50),
  );
});

test("a batch larger than any journal file still becomes durable", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { journalFileBytes: 16_384 });
    const log = await store.create(partition(0), "orders", topicConfig);
    await appendDurably(ports, log, batch(1, 50));
    await appendDurably(ports, log, batch(1, 40_000));
    await appendDurably(ports, log, batch(1, 50));
  });
  under.machine.kill("power", "drop");
  expect(await under.run(async (ports) => (await open(ports)).get(partition(0))!.logEnd)).toEqual({
    kind: "finished",
    value: 3,
  });
});

test("a direct commit retries until a file descriptor is available", async () => {
  const under = machine();
  const failures: Error[] = [];
  await under.run(async (ports) => {
    const store = await open(ports, { journalFileBytes: 16_384, onDiskFailure: (error) => failures.push(error) });
    const log = await store.create(partition(0), "orders", topicConfig);
    const { openFilesMax } = under.disk;
    under.disk.openFilesMax = 0;
    await append(log, batch(1, 40_000));
    await sleep(ports.clock, 5_000);
    expect(log.durableEnd).toBe(0);
    under.disk.openFilesMax = openFilesMax;
    await durable(ports, log);
    expect(ports.metrics.value("varve_journal_direct_rounds_total")).toBe(1);
  });
  expect(failures).toEqual([]);
  under.machine.kill("power", "drop");
  expect(await under.run(async (ports) => (await open(ports)).get(partition(0))!.logEnd)).toEqual({
    kind: "finished",
    value: 1,
  });
});

test("appends wait when too many bytes are queued for the next commit", async () => {
  await machine().run(async (ports) => {
    const store = await open(ports, { journalWaitingBytesMax: 4_000 });
    const log = await store.create(partition(0), "orders", topicConfig);
    const bytes = batch(1, 1_000);
    for (let number = 0; number < 3; number++) {
      expect(log.checkCapacity(bytes.length)).toBe(true);
      log.appendAsLeader(bytes.slice(), 0, 0);
    }
    const room = log.checkCapacity(bytes.length);
    expect(room).toBeInstanceOf(Promise);
    await room;
    expect(log.checkCapacity(bytes.length)).toBe(true);
    expect(ports.metrics.value("varve_journal_waits_total")).toBe(1);
  });
});

test("a tiny journal is reused repeatedly without deadlock", async () => {
  await machine(3, { eventsMax: 500_000 }).run(async (ports) => {
    const store = await open(ports, {
      journalFiles: 2,
      journalFileBytes: 8_192,
      tuning: { firstFileBytesMax: 8_192, usedFilesTarget: 1 },
    });
    const logs = await Promise.all([0, 1, 2].map((number) => store.create(partition(number), "orders", topicConfig)));
    for (let number = 0; number < 300; number++) await append(logs[number % 3]!, batch(1, 700));
    for (const log of logs) await durable(ports, log);
    expect(ports.metrics.value("varve_journal_size_bytes")).toBe(16_384);
    expect(ports.metrics.value("varve_journal_used_bytes")).toBeLessThanOrEqual(16_384);
  });
});

test("a failed fsync takes the store offline and is reported once", async () => {
  const under = machine();
  const failures: Error[] = [];
  await under.run(async (ports) => {
    const store = await open(ports, { onDiskFailure: (error) => failures.push(error) });
    const log = await store.create(partition(0), "orders", topicConfig);
    await appendDurably(ports, log);
    under.disk.failNextSync("journal/0000.journal");
    await append(log);
    const truncated = expect(log.truncateTo(1 as never, 1)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    await sleep(ports.clock, 50);
    await truncated;
    expect(log.durableEnd).toBe(1);
    expect(failures).toEqual([expect.any(DiskError)]);
    expect(log.offline?.code).toBe("KAFKA_STORAGE_ERROR");
    expect(log.checkCapacity(100)).toBe(true);
    expect(log.appendAsLeader(batch(), 0, 0)).toMatchObject({
      kind: "refused",
      failure: { code: "KAFKA_STORAGE_ERROR" },
    });
    expect(() => log.read(0 as never, 100, 1 as never)).toThrowError(
      expect.objectContaining({ code: "KAFKA_STORAGE_ERROR" }),
    );
    await expect(store.create(partition(1), "orders", topicConfig)).rejects.toMatchObject({
      code: "BROKER_NOT_AVAILABLE",
    });
    await sleep(ports.clock, 10_000);
    expect([log.durableEnd, failures.length]).toEqual([1, 1]);
  });
  // Every acknowledged record survives a restart, even after a power loss.
  under.machine.kill("power", "drop");
  const found = await under.run(async (ports) => (await open(ports)).get(partition(0))!.logEnd);
  // Records covered by the failed sync may or may not survive.
  expect([1, 2]).toContain(found.kind === "finished" ? found.value : undefined);
});

test("a nearly full disk rejects appends until space is freed, but allows reads and deletions", async () => {
  const under = machine(1, { capacityBytes: 2_000_000 });
  await under.run(async (ports) => {
    const store = await open(ports, { diskFreeBytesMin: 100_000, journalFiles: 1 });
    const log = await store.create(partition(0), "orders", { ...topicConfig, "segment.bytes": 50_000 });
    await appendDurably(ports, log);
    under.disk.capacityBytes = under.disk.usedBytes + 150_000;
    let appended = 1;
    for (; ; appended++) {
      for (let room = log.checkCapacity(5_000); room !== true; room = log.checkCapacity(5_000)) await room;
      const result = log.appendAsLeader(batch(1, 4_000), 0, 0);
      if (result.kind === "refused") {
        expect(result.failure).toMatchObject({
          code: "KAFKA_STORAGE_ERROR",
          message: expect.stringContaining("bytes free"),
        });
        break;
      }
      await durable(ports, log);
    }
    expect(under.disk.capacityBytes - under.disk.usedBytes).toBeGreaterThan(50_000);
    expect(store.writeRejection?.code).toBe("KAFKA_STORAGE_ERROR");
    expect((await log.read(0 as never, 100, log.logEnd)).kind).toBe("batches");
    await log.raiseLogStart(log.logEnd);
    under.disk.capacityBytes += 1_000_000;
    await sleep(ports.clock, 2_000);
    expect(store.writeRejection).toBeUndefined();
    expect(await appendDurably(ports, log)).toBeDefined();
    expect(log.logEnd).toBe(appended + 1);
  });
});

test("an append to a full disk fails atomically, and the log resumes when space is freed", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { diskFreeBytesMin: 1, journalFiles: 1 });
    const log = await store.create(partition(0), "orders", topicConfig);
    await appendDurably(ports, log, batch(1, 100));
    under.disk.capacityBytes = under.disk.usedBytes + 500;
    expect(log.appendAsLeader(batch(1, 5_000), 0, 0)).toMatchObject({
      kind: "refused",
      failure: { code: "KAFKA_STORAGE_ERROR", message: expect.stringContaining("full") },
    });
    expect(log.logEnd).toBe(1);
    expect(log.appendAsLeader(batch(1, 10), 0, 0).kind).toBe("refused");
    under.disk.capacityBytes = 1e12;
    await sleep(ports.clock, 3_000);
    await appendDurably(ports, log, batch(1, 5_000));
    expect(log.logEnd).toBe(2);
  });
  under.machine.kill("power", "drop");
  expect(await under.run(async (ports) => (await open(ports)).get(partition(0))!.logEnd)).toEqual({
    kind: "finished",
    value: 2,
  });
});

test("a batch's segment or journal file is synced between its write and its ack", async () => {
  const under = machine(5);
  await under.run(async (ports) => {
    const store = await open(ports, { journalFiles: 1 });
    const log = await store.create(partition(0), "orders", topicConfig);
    const order: string[] = [];
    under.disk.onEffect = (_, kind, path) => {
      if (path.startsWith("journal/") && (kind === "disk.write-sync" || kind === "disk.sync")) order.push(kind);
    };
    log.onDurable(() => order.push(`durable ${log.durableEnd}`));
    for (let number = 0; number < 3; number++) await appendDurably(ports, log);
    expect(order).toEqual([1, 2, 3].flatMap((end) => ["disk.write-sync", "disk.sync", `durable ${end}`]));
  });
});

test("durability=replicated bypasses the journal and syncs in the background", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { tuning: { unsyncedMsMax: 50 } });
    const log = await store.create(partition(0), "orders", { ...topicConfig, durability: "replicated" });
    await sleep(ports.clock, 10);
    const written = counting(under, "disk.write-sync", "journal/");
    await append(log);
    await append(log);
    await sleep(ports.clock, 20);
    expect([written.count, log.durableEnd]).toEqual([0, 0]);
    await durable(ports, log);
  });
});

test("sync makes a durability=replicated log durable at once, also after a truncation", async () => {
  await machine().run(async (ports) => {
    const store = await open(ports);
    const log = await store.create(partition(0), "orders", { ...topicConfig, durability: "replicated" });
    for (let number = 0; number < 3; number++) await append(log);
    await log.sync();
    expect(log.durableEnd).toBe(3);
    await log.truncateTo(at(1), 0);
    await append(log);
    await log.sync();
    expect(log.durableEnd).toBe(2);
  });
});
