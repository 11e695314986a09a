// Opening a log reads a bounded amount, and tolerates corrupt side files.

import { toOffset } from "@varve/model";
import type { MachinePorts } from "@varve/sim";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { createSegmentedLog, openSegmentedLog } from "../../src/segmented-log/disk-segmented-log.ts";
import type { SegmentedLog } from "../../src/segmented-log/segmented-log.ts";
import { batchBytesMax } from "../../src/segments/scanning/scan.ts";
import {
  basesOf,
  batchAt,
  contextOf,
  joined,
  logDirectory,
  machine,
  readAll,
  topicConfig,
  watchReads,
} from "./harness.ts";

const checkpointIntervalBytes = 50_000;
const config = topicConfig({ "segment.bytes": 1_000_000, "index.interval.bytes": 4_096 });
const zero = toOffset(0);
const producer = { id: 9, epoch: 0 };

/** Appends batches of 1,000 bytes of one producer, and syncs after every tenth. */
async function fill(log: SegmentedLog, bytes: number): Promise<void> {
  for (let count = 0; log.byteLength < bytes; count++) {
    const batch = batchAt(log.logEnd, { valueBytes: 928, producer: { ...producer, baseSequence: log.logEnd } });
    if (log.mustRoll(batch.length, 0)) await log.roll();
    log.appendStamped(batch);
    if (count % 10 === 9) await log.sync();
  }
}

/** Bytes read from `.log` files while opening. */
async function readsOf(
  ports: MachinePorts,
  open: (ports: MachinePorts) => Promise<SegmentedLog>,
): Promise<{ log: SegmentedLog; bytes: number }> {
  let bytes = 0;
  const disk = watchReads(ports.disk, (path, length) => {
    if (path.endsWith(".log")) bytes += length;
  });
  return { log: await open({ ...ports, disk }), bytes };
}

test("after a crash, opening reads only the data after the last checkpoint", async () => {
  for (const logBytes of [200_000, 3_600_000]) {
    const world = machine();
    let mark = { offset: zero, segmentBase: zero, bytes: 0 };
    await world.run(async (ports) => {
      await ports.disk.makeDirectory(logDirectory);
      const log = await createSegmentedLog(contextOf(ports, { checkpointIntervalBytes }), logDirectory, config, zero);
      await fill(log, logBytes);
      mark = await log.sync();
    });
    await world.run(async (ports) => {
      const open = (watched: MachinePorts) =>
        openSegmentedLog(
          contextOf(watched, { checkpointIntervalBytes }),
          logDirectory,
          config,
          { kind: "position", position: mark },
          zero,
        );
      const { log, bytes } = await readsOf(ports, open);
      expect(log.logEnd).toBe(mark.offset);
      // The reads of the last step may be longer than what they are for.
      expect(bytes).toBeLessThan(2 * checkpointIntervalBytes);
      expect(log.checkProducer(batchAt(0, { producer: { ...producer, baseSequence: mark.offset - 5 } }), 0).kind).toBe(
        "duplicate",
      );
      expect(log.checkProducer(batchAt(0, { producer: { ...producer, baseSequence: mark.offset } }), 0).kind).toBe(
        "new",
      );
    });
  }
});

test("without snapshots, a full scan restores the same state", async () => {
  const world = machine();
  let mark = { offset: zero, segmentBase: zero, bytes: 0 };
  await world.run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    const log = await createSegmentedLog(contextOf(ports, { checkpointIntervalBytes }), logDirectory, config, zero);
    await fill(log, 1_500_000);
    mark = await log.sync();
  });
  await world.run(async (ports) => {
    for (const name of await ports.disk.list(logDirectory))
      if (!name.endsWith(".log")) await ports.disk.unlink(`${logDirectory}/${name}`);
    const log = await openSegmentedLog(
      contextOf(ports),
      logDirectory,
      config,
      { kind: "position", position: mark },
      zero,
    );
    expect(log.logEnd).toBe(mark.offset);
    expect(log.latestEpoch).toEqual({ epoch: 0, startOffset: 0 });
    expect(log.checkProducer(batchAt(0, { producer: { ...producer, baseSequence: mark.offset - 5 } }), 0).kind).toBe(
      "duplicate",
    );
    expect(basesOf(await log.read(toOffset(700), 1, log.logEnd))).toEqual([700]);
    expect(basesOf(await log.findByTime(1_700_000_000_000 + 1_300, log.logEnd))).toEqual([1_300]);
  });
});

test("a log with arbitrary side files opens in bounded memory and serves every batch", async () => {
  const world = machine();
  const batches: Uint8Array[] = [];
  await world.run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    const log = await createSegmentedLog(contextOf(ports), logDirectory, config, zero);
    for (let base = 0; base < 30; base++) {
      if (base % 10 === 9) await log.roll();
      const batch = batchAt(base, { epoch: Math.floor(base / 7), valueBytes: 500 });
      batches.push(batch.slice());
      log.appendStamped(batch);
    }
    await log.close();
    const names = (await ports.disk.list(logDirectory)).filter((name) => !name.endsWith(".log"));
    const rubbish = fc.oneof(
      fc.uint8Array({ maxLength: 64 }),
      fc.constant(new Uint8Array(100_000)),
      fc.string({ maxLength: 20 }).map((text) => new TextEncoder().encode(`0\n1\n${text}\n`)),
    );
    await fc.assert(
      fc.property(fc.constantFrom(...names), rubbish, async (name, content) => {
        const path = `${logDirectory}/${name}`;
        const file = await ports.disk.open(path, "write");
        const before = new Uint8Array(file.size);
        await file.read(before, 0);
        await file.truncate(0);
        await file.write(content, 0);
        await file.close();
        const again = await openSegmentedLog(
          contextOf(ports, { tailBytesMax: 0 }),
          logDirectory,
          config,
          { kind: "all" },
          zero,
        );
        expect(joined(await readAll(again, 0, 30))).toEqual(joined(batches));
        for (const base of [0, 13, 29])
          expect(basesOf(await again.findByTime(1_700_000_000_000 + base, toOffset(30)))).toEqual([base]);
        await again.close();
        const restored = await ports.disk.open(path, "write");
        await restored.truncate(0);
        await restored.write(before, 0);
        await restored.close();
      }),
      { numRuns: 100 },
    );
  });
});

test("an impossible batch length is corruption, and is not allocated", async () => {
  const world = machine();
  await world.run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    const log = await createSegmentedLog(contextOf(ports), logDirectory, config, zero);
    for (let base = 0; base < 3; base++) log.appendStamped(batchAt(base));
    await log.close();
    const path = `${logDirectory}/00000000000000000000.log`;
    world.disk.overwriteLength(path, 3 * batchBytesMax);
    const size = Uint8Array.of(0x7f, 0xff, 0xff, 0xff);
    world.disk.overwrite(path, batchAt(0).length + 8, size);
    let largest = 0;
    const watched = { ...ports, disk: watchReads(ports.disk, (_, bytes) => (largest = Math.max(largest, bytes))) };
    const again = await openSegmentedLog(
      contextOf(watched),
      logDirectory,
      config,
      { kind: "offset", offset: zero },
      zero,
    );
    const adopted = await again.adoptTail();
    expect(adopted.end).toBe(1);
    expect(adopted.truncationReason).toContain("claims 2147483659 bytes");
    expect(largest).toBeLessThan(batchBytesMax);
    expect(world.disk.contents(path).length).toBe(batchAt(0).length);
  });
});

test("a missing or short segment takes only its own offsets offline", async () => {
  for (const loss of ["missing", "short"] as const) {
    const world = machine();
    let mark = { offset: zero, segmentBase: zero, bytes: 0 };
    await world.run(async (ports) => {
      await ports.disk.makeDirectory(logDirectory);
      const log = await createSegmentedLog(contextOf(ports), logDirectory, config, zero);
      for (let base = 0; base < 9; base++) {
        if (base % 3 === 0) await log.roll();
        log.appendStamped(batchAt(base));
      }
      mark = await log.sync();
    });
    const path = `${logDirectory}/00000000000000000006.log`;
    if (loss === "short") world.disk.overwriteLength(path, batchAt(0).length + 30);
    await world.run(async (ports) => {
      if (loss === "missing") await ports.disk.unlink(path);
      const log = await openSegmentedLog(
        contextOf(ports, { tailBytesMax: 0 }),
        logDirectory,
        config,
        { kind: "position", position: mark },
        zero,
      );
      await log.truncate(log.logEnd);
      expect(log.logEnd).toBe(9);
      log.appendStamped(batchAt(9));
      const readable = loss === "missing" ? [0, 1, 2, 3, 4, 5, 9] : [0, 1, 2, 3, 4, 5, 6, 9];
      const found: number[] = [];
      for (let offset = zero; offset < log.logEnd;) {
        const result = await log.read(offset, 10_000, log.logEnd);
        if (result.kind === "batches") found.push(...basesOf(result));
        if (result.kind === "damaged") expect(result.resumeAt).toBe(9);
        offset =
          result.kind === "damaged" ? result.resumeAt : result.kind === "batches" ? result.nextOffset : log.logEnd;
      }
      expect(found).toEqual(readable);
      const position = await log.sync();
      // And the next start finds it so again.
      const again = await openSegmentedLog(
        contextOf(ports),
        logDirectory,
        config,
        { kind: "position", position },
        zero,
      );
      expect(again.logEnd).toBe(10);
      expect(basesOf(await again.read(toOffset(9), 1, again.logEnd))).toEqual([9]);
    });
  }
});

test("a bit flip below the recovery point, found while opening, loses only its batch", async () => {
  const world = machine();
  let mark = { offset: zero, segmentBase: zero, bytes: 0 };
  const size = batchAt(0).length;
  await world.run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    const log = await createSegmentedLog(contextOf(ports), logDirectory, config, zero);
    for (let base = 0; base < 6; base++) log.appendStamped(batchAt(base));
    mark = await log.sync();
    log.appendStamped(batchAt(6));
  });
  // In the length of batch 3, so that only its checksum shows its end, and in the body of batch 1.
  world.disk.flipBit(`${logDirectory}/00000000000000000000.log`, 3 * size + 8, 6);
  world.disk.flipBit(`${logDirectory}/00000000000000000000.log`, size + 65, 0);
  await world.run(async (ports) => {
    const log = await openSegmentedLog(
      contextOf(ports, { tailBytesMax: 0 }),
      logDirectory,
      config,
      { kind: "position", position: mark },
      zero,
    );
    expect(log.logEnd).toBe(6);
    expect((await log.adoptTail()).end).toBe(7);
    expect(basesOf(await log.read(zero, 10_000, log.logEnd))).toEqual([0]);
    expect(await log.read(toOffset(1), 1, log.logEnd)).toMatchObject({
      kind: "damaged",
      resumeAt: 2,
      error: { position: size },
    });
    expect(basesOf(await log.read(toOffset(2), 10_000, log.logEnd))).toEqual([2]);
    const lost = await log.read(toOffset(3), 1, log.logEnd);
    expect(lost).toMatchObject({ kind: "damaged", resumeAt: 4, error: { position: 3 * size } });
    expect(basesOf(await log.read(toOffset(4), 10_000, log.logEnd))).toEqual([4, 5, 6]);
    log.appendStamped(batchAt(7));
    expect(basesOf(await log.read(toOffset(6), 10_000, log.logEnd))).toEqual([6, 7]);
  });
});
