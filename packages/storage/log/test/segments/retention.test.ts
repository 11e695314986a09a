// Retention by age and size, reset, and the scrub.

import { toOffset } from "@varve/model";
import { type DiskOnly, type MachinePorts, simulationStartMs } from "@varve/sim";
import { expect, test } from "vitest";
import { createSegmentedLog, openSegmentedLog } from "../../src/segmented-log/disk-segmented-log.ts";
import type { SegmentedLog } from "../../src/segmented-log/segmented-log.ts";
import {
  basesOf,
  batchAt,
  contextOf,
  fill,
  joined,
  logDirectory,
  logFiles,
  machine,
  readAll,
  topicConfig,
  withLog,
} from "./harness.ts";

const zero = toOffset(0);
/** Later than the simulated clock, so that the timestamps decide and not the writes. */
const startMs = simulationStartMs + 600_000;

test("retention by age deletes the oldest segments below the high watermark, the active one last", async () => {
  const config = topicConfig({ "retention.ms": 1_000, "segment.bytes": 4_096 });
  const use = async (log: SegmentedLog, world: DiskOnly) => {
    // Segments of two: newest records at +10, +500, +300 and +900 ms.
    for (const [base, ms] of [0, 10, 500, 20, 300, 0, 900, 0].entries()) {
      if (base > 0 && base % 2 === 0) await log.roll();
      log.appendStamped(batchAt(base, { timestampMs: startMs + ms }));
    }
    expect(await log.retentionStart(startMs + 1_010, toOffset(8))).toBeUndefined();
    expect(await log.retentionStart(startMs + 1_011, toOffset(8))).toBe(2);
    // The third is old enough before the second is; the front decides.
    expect(await log.retentionStart(startMs + 1_400, toOffset(8))).toBe(2);
    expect(await log.retentionStart(startMs + 1_501, toOffset(8))).toBe(6);
    expect(await log.retentionStart(Number.MAX_SAFE_INTEGER, toOffset(7))).toBe(6);
    expect(await log.retentionStart(startMs + 9_000_000, toOffset(8))).toBe(8);
    expect(await log.retentionStart(Number.MAX_SAFE_INTEGER, toOffset(8))).toBe(8);
    expect(await log.retentionStart(startMs + 9_000_000, toOffset(3))).toBe(2);
    log.raiseStart(toOffset(5));
    expect(await log.deleteBelowStart()).toBe(2);
    expect(logFiles(world)).toEqual([4, 6]);
    expect(log.logStart).toBe(5);
    log.configure(topicConfig({ "cleanup.policy": [] }));
    expect(await log.retentionStart(startMs + 9_000_000, toOffset(8))).toBeUndefined();
  };
  await withLog(use, config);
});

test("a segment that was written while the clock was ahead expires with the next one", async () => {
  const yearMs = 365 * 86_400_000;
  const use = async (log: SegmentedLog, world: DiskOnly, { clock }: MachinePorts) => {
    for (const [base, jumpMs] of [yearMs, -yearMs].entries()) {
      world.machine.clock.jump(jumpMs);
      log.appendStamped(batchAt(base, { timestampMs: startMs }));
      await log.roll();
      await log.saveWriteTimes();
    }
    world.machine.clock.jump(700_000);
    expect(await log.retentionStart(clock.wallMs(), toOffset(2))).toBe(2);
  };
  await withLog(use, topicConfig({ "retention.ms": 1_000 }));
});

test("a segment whose file is missing counts as expired", async () => {
  const config = topicConfig({ "retention.ms": 1_000 });
  await machine().run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    const first = await createSegmentedLog(contextOf(ports), logDirectory, config, zero);
    for (let base = 0; base < 3; base += 1) {
      if (base > 0) await first.roll();
      first.appendStamped(batchAt(base, { timestampMs: startMs }));
    }
    await first.close();
    const context = contextOf(ports);
    const log = await openSegmentedLog(context, logDirectory, config, { kind: "all" }, zero);
    await context.files.close();
    for (const suffix of ["log", "timeindex"])
      await ports.disk.unlink(`${logDirectory}/00000000000000000000.${suffix}`);
    expect(await log.retentionStart(startMs + 10_000, toOffset(3))).toBe(3);
  });
});

test("retention by size leaves at least retention.bytes", async () => {
  const size = batchAt(0).length;
  const use = async (log: SegmentedLog) => {
    for (let base = 0; base < 5; base++) {
      if (base > 0) await log.roll();
      log.appendStamped(batchAt(base));
    }
    expect(log.byteLength).toBe(5 * size);
    expect(await log.retentionStart(0, toOffset(5))).toBe(2);
    log.configure(topicConfig({ "retention.bytes": 3 * size + 1, "retention.ms": -1 }));
    expect(await log.retentionStart(0, toOffset(5))).toBe(1);
    log.configure(topicConfig({ "retention.bytes": 5 * size, "retention.ms": -1 }));
    expect(await log.retentionStart(0, toOffset(5))).toBeUndefined();
    log.configure(topicConfig({ "retention.bytes": size, "retention.ms": -1 }));
    expect(await log.retentionStart(0, toOffset(5))).toBe(4);
    // A roll whose append never came; seed 332 of the simulation.
    await log.roll();
    expect(await log.retentionStart(0, toOffset(5))).toBe(4);
    log.configure(topicConfig({ "retention.bytes": 1, "retention.ms": -1 }));
    expect(await log.retentionStart(0, toOffset(5))).toBe(5);
  };
  await withLog(use, topicConfig({ "retention.bytes": 3 * size, "retention.ms": -1 }));
});

test("a time index that claims a segment to be older than it is deletes nothing", async () => {
  const world = machine();
  const config = topicConfig({ "retention.ms": 1_000 });
  await world.run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    const log = await createSegmentedLog(contextOf(ports), logDirectory, config, zero);
    log.appendStamped(batchAt(0, { timestampMs: startMs }));
    await log.roll();
    log.appendStamped(batchAt(1, { timestampMs: startMs }));
    await log.close();
  });
  // The time's fifth byte: four months less.
  world.disk.flipBit(`${logDirectory}/00000000000000000000.timeindex`, 3, 1);
  await world.run(async (ports) => {
    const log = await openSegmentedLog(contextOf(ports), logDirectory, config, { kind: "all" }, zero);
    expect(await log.retentionStart(startMs + 500, toOffset(2))).toBeUndefined();
    expect(await log.retentionStart(startMs + 1_001, toOffset(2))).toBe(2);
  });
});

test("the scrub reads the log in steps, reports corruption once per pass, and starts over", async () => {
  const use = async (log: SegmentedLog, world: DiskOnly) => {
    const batches = await fill(log, 40);
    world.disk.flipBit(`${logDirectory}/00000000000000000000.log`, batches[0]!.length + 70, 3);
    for (let round = 0; round < 2; round++) {
      const steps: { readBytes: number; corruptRanges: number; reachedEnd: boolean }[] = [];
      do {
        steps.push(await log.scrubStep(700));
        expect(steps.length).toBeLessThan(100);
      } while (!steps.at(-1)!.reachedEnd);
      expect(steps.reduce((sum, { readBytes }) => sum + readBytes, 0)).toBe(
        joined(batches).length - batches[1]!.length,
      );
      expect(steps.reduce((sum, { corruptRanges }) => sum + corruptRanges, 0)).toBe(1);
    }
    expect(log.corruptRanges.map(({ from, resumeAt }) => [from, resumeAt])).toEqual([[1, 3]]);
    // Memory still has it as it was written.
    expect(basesOf(await log.read(toOffset(1), 1, log.logEnd))).toEqual([1]);
  };
  await withLog(use);
});

test("a reset removes all state and restarts the log at the given offset", async () => {
  await withLog(async (log, world) => {
    await fill(log, 50);
    await log.sync();
    for (const start of [20, 500, 0]) {
      await log.reset(toOffset(start));
      expect([log.logStart, log.logEnd, log.byteLength, log.latestEpoch]).toEqual([start, start, 0, undefined]);
      expect(logFiles(world)).toEqual([start]);
      const batch = batchAt(start, { epoch: 3 });
      log.appendStamped(batch);
      expect(joined(await readAll(log, start, start + 1))).toEqual(batch);
    }
  });
});
