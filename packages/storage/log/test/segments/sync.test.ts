// Syncs that overlap with other operations, and a full disk.

import { toOffset } from "@varve/model";
import { DiskError, sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { temporarySuffix } from "../../src/io/files.ts";
import { createSegmentedLog, openSegmentedLog } from "../../src/segmented-log/disk-segmented-log.ts";
import {
  basesOf,
  batchAt,
  contextOf,
  fill,
  joined,
  logDirectory,
  machine,
  readAll,
  small,
  topicConfig,
  watchOpens,
  withLog,
} from "./harness.ts";

const zero = toOffset(0);

test("a sync returns the log end at its call, or lower after a concurrent truncation", async () => {
  await withLog(async (log) => {
    await fill(log, 10);
    const end = log.logEnd;
    const syncing = log.sync();
    await fill(log, 3);
    expect((await syncing).offset).toBe(end);
    expect(log.isDirty).toBe(true);
    const [later, cut] = [log.sync(), log.truncate(toOffset(7))];
    expect(await cut).toBe(7);
    expect((await later).offset).toBeLessThanOrEqual(end + 6);
    expect(await log.sync()).toEqual(log.position);
    expect(log.isDirty).toBe(false);
  });
});

test("a second sync waits for the first one's files", async () => {
  const world = machine();
  await world.run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    await ports.disk.syncDirectory("");
    const log = await createSegmentedLog(contextOf(ports), logDirectory, small, zero);
    await log.sync();
    log.appendStamped(batchAt(0));
    let firstIsDone = false;
    const first = log.sync().then(() => {
      firstIsDone = true;
    });
    // The first sync already took all dirty files.
    expect((await log.sync()).offset).toBe(1);
    expect(firstIsDone).toBe(true);
    await first;
  });
  world.machine.kill("power", "drop");
  await world.run(async (ports) => {
    const position = { offset: toOffset(1), segmentBase: zero, bytes: batchAt(0).length };
    const log = await openSegmentedLog(contextOf(ports), logDirectory, small, { kind: "position", position }, zero);
    expect(basesOf(await log.read(zero, 1, log.logEnd))).toEqual([0]);
  });
});

test("a sync still waits for an earlier one when a sync between them failed", async () => {
  const world = machine();
  await world.run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    let release = () => {};
    let held = Promise.resolve();
    const disk = watchOpens(ports.disk, (file) => {
      const sync = file.sync.bind(file);
      if (file.path.endsWith("00000000000000000000.log")) file.sync = () => held.then(sync);
    });
    const log = await createSegmentedLog(contextOf({ ...ports, disk }), logDirectory, small, zero);
    log.appendStamped(batchAt(0));
    await log.sync();
    log.appendStamped(batchAt(1));
    await log.roll();
    held = new Promise((resolve) => {
      release = resolve;
    });
    // Only this sync covers the rolled segment.
    const first = log.sync();
    log.appendStamped(batchAt(2));
    await log.roll();
    world.disk.failNext("disk.sync-folder", logDirectory, "too-many-files");
    const results: string[] = [];
    const tell = (sync: Promise<unknown>) =>
      sync.then(
        () => results.push("synced"),
        () => results.push("refused"),
      );
    const second = tell(log.sync());
    await sleep(ports.clock, 100);
    const third = tell(log.sync());
    await sleep(ports.clock, 100);
    expect(results).toEqual([]);
    release();
    await Promise.all([first, second, third]);
    expect((await log.sync()).offset).toBe(3);
  });
});

test("overlapping syncs write the epoch checkpoint in order", async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const world = machine(seed);
    await world.run(async (ports) => {
      await ports.disk.makeDirectory(logDirectory);
      const log = await createSegmentedLog(contextOf(ports), logDirectory, topicConfig(), zero);
      const syncs = [1, 2, 3].map((epoch) => {
        log.appendStamped(batchAt(log.logEnd, { epoch }));
        return log.sync();
      });
      await Promise.all(syncs);
      const written = new TextDecoder().decode(
        world.disk.contents(`${logDirectory}/leader-epoch-checkpoint`, "durable"),
      );
      expect(written).toBe("0\n3\n1 0\n2 1\n3 2\n");
    });
  }
});

test("a full disk fails only the append, and the log continues after a truncation", async () => {
  const world = machine();
  await world.run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    const log = await createSegmentedLog(contextOf(ports), logDirectory, topicConfig(), zero);
    log.appendStamped(batchAt(0));
    world.disk.capacityBytes = world.disk.usedBytes + 50;
    const rejected = batchAt(1, { valueBytes: 500 });
    expect(() => log.appendStamped(rejected)).toThrowError(DiskError);
    expect([log.logEnd, log.hasResidue]).toEqual([1, true]);
    expect(basesOf(await log.read(zero, 1_000, log.logEnd))).toEqual([0]);
    expect(() => log.appendStamped(batchAt(1))).toThrowError("neither adopted nor truncated");
    expect(await log.truncate(log.logEnd)).toBe(1);
    expect(world.disk.contents(`${logDirectory}/00000000000000000000.log`).length).toBe(batchAt(0).length);
    world.disk.capacityBytes += 10_000;
    log.appendStamped(rejected);
    await log.sync();
    expect(joined(await readAll(log, 0, 2))).toEqual(joined([batchAt(0), rejected]));
  });
});

test("a failed append leaves no trace after close and reopen", async () => {
  const world = machine();
  await world.run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    const log = await createSegmentedLog(contextOf(ports), logDirectory, topicConfig(), zero);
    log.appendStamped(batchAt(0));
    await log.sync();
    world.disk.capacityBytes = world.disk.usedBytes + 400;
    expect(() => log.appendStamped(batchAt(1, { valueBytes: 5_000 }))).toThrowError(DiskError);
    world.disk.capacityBytes += 10_000;
    await log.close();
    const again = await openSegmentedLog(contextOf(ports), logDirectory, topicConfig(), { kind: "all" }, zero);
    expect([again.logEnd, again.byteLength, again.hasResidue]).toEqual([1, batchAt(0).length, false]);
    again.appendStamped(batchAt(1));
  });
});

test("a roll can be retried after a full disk", async () => {
  const world = machine();
  await world.run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    const log = await createSegmentedLog(contextOf(ports, { tailBytesMax: 0 }), logDirectory, small, zero);
    const batches = await fill(log, 5);
    const { capacityBytes } = world.disk;
    // One name more fits, then two, …: the roll fails at each of its steps in turn.
    for (let room = 0; log.activeBase === 0; room += 32) {
      world.disk.capacityBytes = world.disk.usedBytes + room;
      await log.roll().catch((error: unknown) => expect(error).toMatchObject({ kind: "no-space" }));
      expect(joined(await readAll(log, 0, log.logEnd))).toEqual(joined(batches));
    }
    world.disk.capacityBytes = capacityBytes;
    const more = await fill(log, 5);
    await log.close();
    const again = await openSegmentedLog(contextOf(ports), logDirectory, small, { kind: "all" }, zero);
    expect(joined(await readAll(again, 0, again.logEnd))).toEqual(joined([...batches, ...more]));
  });
});

test("running out of space in a side file's fsync is transient", async () => {
  const world = machine();
  await world.run(async (ports) => {
    let rejections = 0;
    const disk = watchOpens(ports.disk, (file) => {
      const sync = file.sync.bind(file);
      if (!file.path.endsWith(temporarySuffix)) return;
      file.sync = () =>
        rejections++ === 0
          ? Promise.reject(new DiskError("io", file.path, "cannot sync", { wantsRoom: true }))
          : sync();
    });
    await ports.disk.makeDirectory(logDirectory);
    const log = await createSegmentedLog(contextOf({ ...ports, disk }), logDirectory, small, zero);
    log.appendStamped(batchAt(0, { epoch: 3 }));
    await expect(log.sync()).rejects.toMatchObject({
      kind: "no-space",
      path: `${logDirectory}/leader-epoch-checkpoint`,
    });
    expect((await log.sync()).offset).toBe(1);
    expect([rejections, log.isDirty]).toEqual([2, false]);
  });
});
