// An unreadable sector loses only the batches in it.

import { toOffset } from "@varve/model";
import { DiskError, sleep } from "@varve/runtime";
import { healthyDisk, sectorBytes } from "@varve/sim";
import { describe, expect, test } from "vitest";
import { openSegmentedLog } from "../../src/segmented-log/disk-segmented-log.ts";
import type { SegmentedLog } from "../../src/segmented-log/segmented-log.ts";
import { basesOf, batchAt, contextOf, logDirectory, topicConfig, withLog } from "./harness.ts";

const config = topicConfig({ "segment.bytes": 40_000, "index.interval.bytes": 4_000 });
const segments = [`${logDirectory}/00000000000000000000.log`, `${logDirectory}/00000000000000000012.log`] as const;
const batchesPerSegment = 12;

/** Two segments of twelve batches of some 3 KiB each, nothing of them in memory. */
async function fillTwo(log: SegmentedLog): Promise<number> {
  let bytes = 0;
  for (let number = 0; number < 2 * batchesPerSegment; number++) {
    if (number === batchesPerSegment) await log.roll();
    const batch = batchAt(log.logEnd, { valueBytes: 2_900 });
    bytes = batch.length;
    log.appendStamped(batch);
  }
  await log.sync();
  return bytes;
}

interface Reading {
  readonly bases: readonly number[];
  readonly corruption: readonly {
    readonly from: number;
    readonly resumeAt: number;
    readonly file: string;
    readonly position: number;
  }[];
}

async function readOver(log: SegmentedLog): Promise<Reading> {
  const bases: number[] = [];
  const corruption: { from: number; resumeAt: number; file: string; position: number }[] = [];
  for (let offset = log.logStart; offset < log.logEnd;) {
    const result = await log.read(offset, 8_000, log.logEnd);
    if (result.kind === "out-of-range") throw new Error("out of range");
    if (result.kind === "damaged")
      corruption.push({ from: offset, resumeAt: result.resumeAt, ...placeOf(result.error) });
    else bases.push(...basesOf(result));
    offset = result.kind === "damaged" ? result.resumeAt : result.nextOffset;
  }
  return { bases, corruption };
}

function placeOf({ file, position }: { readonly file: string; readonly position: number }) {
  return { file, position };
}

const all = Array.from({ length: 2 * batchesPerSegment }, (_, offset) => offset);

describe("a sector that cannot be read", () => {
  test("takes only its batches offline, and is reported with file and position", async () => {
    await withLog(
      async (log, { disk }, ports) => {
        const bytes = await fillTwo(log);
        const sectors = Math.ceil((batchesPerSegment * bytes) / sectorBytes);
        for (let sector = 0; sector < sectors; sector++) {
          disk.markBadSector(segments[0], sector * sectorBytes + 5);
          const again = await openSegmentedLog(
            contextOf(ports, { tailBytesMax: 0 }),
            logDirectory,
            config,
            { kind: "all" },
            toOffset(0),
          );
          const first = Math.floor((sector * sectorBytes) / bytes);
          const behind = Math.min(batchesPerSegment, Math.ceil(((sector + 1) * sectorBytes) / bytes));
          const { bases, corruption } = await readOver(again);
          expect(corruption, `sector ${sector}`).toEqual([
            { from: first, resumeAt: expect.any(Number), file: segments[0], position: first * bytes },
          ]);
          // The way on leads over the batch's own length or over the index.
          expect(corruption[0]!.resumeAt).toBeGreaterThanOrEqual(behind);
          expect(corruption[0]!.resumeAt).toBeLessThanOrEqual(Math.min(batchesPerSegment, behind + 2));
          expect(bases).toEqual(all.filter((base) => base < first || base >= corruption[0]!.resumeAt));
          const content = disk.contents(segments[0]);
          const file = await ports.disk.open(segments[0], "write");
          await file.write(content.subarray(sector * sectorBytes, (sector + 1) * sectorBytes), sector * sectorBytes);
          await file.truncate(content.length);
          // The last sector is partial: truncating and rewriting it yields a different sector.
          if ((sector + 1) * sectorBytes > content.length) {
            await file.truncate(sector * sectorBytes);
            await file.write(content.subarray(sector * sectorBytes), sector * sectorBytes);
          }
          await file.close();
        }
      },
      config,
      { tailBytesMax: 0 },
    );
  });

  test("is skipped together with an adjacent one in the next segment", async () => {
    await withLog(
      async (log, { disk }) => {
        const bytes = await fillTwo(log);
        await log.roll();
        for (let number = 0; number < 3; number++) log.appendStamped(batchAt(log.logEnd, { valueBytes: 2_900 }));
        await log.sync();
        disk.markBadSector(segments[0], batchesPerSegment * bytes - 1);
        for (let position = 0; position < batchesPerSegment * bytes; position += sectorBytes)
          disk.markBadSector(segments[1], position);
        const { bases, corruption } = await readOver(log);
        expect(corruption.map(({ file }) => file)).toEqual([...segments]);
        expect(bases.filter((base) => base >= batchesPerSegment)).toEqual([24, 25, 26]);
      },
      config,
      { tailBytesMax: 0 },
    );
  });

  test("fails the read if nothing readable follows it", async () => {
    await withLog(
      async (log, { disk }) => {
        const bytes = await fillTwo(log);
        disk.markBadSector(segments[1], batchesPerSegment * bytes - 1);
        const last = Math.floor((Math.floor((batchesPerSegment * bytes - 1) / sectorBytes) * sectorBytes) / bytes);
        const lastReadable = toOffset(batchesPerSegment + last - 1);
        expect(basesOf(await log.read(lastReadable, 100_000, log.logEnd))).toEqual([lastReadable]);
        await expect(log.read(toOffset(batchesPerSegment + last), 100_000, log.logEnd)).rejects.toMatchObject({
          kind: "unreadable",
        });
        expect(log.corruptRanges).toEqual([]);
        await log.roll();
        log.appendStamped(batchAt(log.logEnd));
        const result = await log.read(toOffset(batchesPerSegment + last), 100_000, log.logEnd);
        expect(result).toMatchObject({ kind: "damaged", resumeAt: log.logEnd - 1 });
      },
      config,
      { tailBytesMax: 0 },
    );
  });

  test("of an index costs a scan of its segment", async () => {
    await withLog(
      async (log, { disk }) => {
        await fillTwo(log);
        disk.markBadSector(segments[0].replace(".log", ".index"), 0);
        expect(await readOver(log)).toEqual({ bases: all, corruption: [] });
      },
      config,
      { tailBytesMax: 0 },
    );
  });

  test("does not keep a log from opening, in a segment or in any of its side files", async () => {
    await withLog(
      async (log, { disk }, ports) => {
        await fillTwo(log);
        await log.close();
        disk.markBadSector(segments[0], 0);
        for (const name of await ports.disk.list(logDirectory))
          if (!name.endsWith(".log")) disk.markBadSector(`${logDirectory}/${name}`, 0);
        const again = await openSegmentedLog(
          contextOf(ports, { tailBytesMax: 0 }),
          logDirectory,
          config,
          { kind: "all" },
          toOffset(0),
        );
        expect([again.logStart, again.logEnd, again.latestEpoch?.epoch]).toEqual([0, 2 * batchesPerSegment, 0]);
        const { bases, corruption } = await readOver(again);
        // With the index gone as well, and the length of the first batch, the next segment is the way on.
        expect(corruption).toEqual([{ from: 0, resumeAt: batchesPerSegment, file: segments[0], position: 0 }]);
        expect(bases).toEqual(all.slice(batchesPerSegment));
      },
      config,
      { tailBytesMax: 0 },
    );
  });

  test("fails a truncation into the unreadable range", async () => {
    await withLog(
      async (log, { disk }) => {
        const bytes = await fillTwo(log);
        disk.markBadSector(segments[1], 2 * bytes);
        await expect(log.truncate(toOffset(batchesPerSegment + 3))).rejects.toMatchObject({ kind: "unreadable" });
        expect(log.logEnd).toBe(2 * batchesPerSegment);
      },
      config,
      { tailBytesMax: 0 },
    );
  });
});

test("a log whose end is unreadable counts as corrupt after 10 s, until a read succeeds", async () => {
  await withLog(
    async (log, { disk }, { clock }) => {
      await fillTwo(log);
      const read = () => log.read(toOffset(batchesPerSegment), 8_000, log.logEnd);
      disk.faults = { ...healthyDisk, readFails: 1 };
      const verdicts: boolean[] = [];
      for (const pauseMs of [0, 9_900, 100]) {
        await sleep(clock, pauseMs);
        await expect(read()).rejects.toMatchObject({ kind: "unreadable" });
        verdicts.push(log.isCorrupt);
      }
      expect(verdicts).toEqual([false, false, true]);
      disk.faults = healthyDisk;
      expect(basesOf(await read())).toEqual([12, 13]);
      expect(log.isCorrupt).toBe(false);
    },
    config,
    { tailBytesMax: 0 },
  );
});

test.each([
  { what: "of two readers add up", pauseMs: 10_000, isReadBetween: false, isDamaged: true },
  { what: "do not add up when the first was read after all", pauseMs: 10_000, isReadBetween: true, isDamaged: false },
  {
    what: "do not add up when more than a minute lies between them",
    pauseMs: 60_001,
    isReadBetween: false,
    isDamaged: false,
  },
])("failed reads $what", async ({ pauseMs, isReadBetween, isDamaged }) => {
  await withLog(
    async (log, { disk }, { clock }) => {
      await fillTwo(log);
      const failAt = async (offset: number) => {
        disk.faults = { ...healthyDisk, readFails: 1 };
        await expect(log.read(toOffset(offset), 1, log.logEnd)).rejects.toMatchObject({ kind: "unreadable" });
        disk.faults = healthyDisk;
      };
      await failAt(16);
      if (isReadBetween) await log.read(toOffset(16), 1, log.logEnd);
      await sleep(clock, pauseMs);
      await failAt(22);
      expect(log.isCorrupt).toBe(isDamaged);
    },
    config,
    { tailBytesMax: 0 },
  );
});

test("an index rebuilt on a full disk still serves reads", async () => {
  await withLog(
    async (log, { disk }, ports) => {
      await fillTwo(log);
      await ports.disk.unlink(segments[0].replace(".log", ".index"));
      disk.capacityBytes = disk.usedBytes;
      expect(await readOver(log)).toEqual({ bases: all, corruption: [] });
    },
    config,
    { tailBytesMax: 0 },
  );
});

test("a temporary read outage is not recorded as corruption", async () => {
  await withLog(
    async (log, { disk }) => {
      await fillTwo(log);
      disk.faults = { ...healthyDisk, readFails: 1 };
      for (const offset of [0, batchesPerSegment, 2 * batchesPerSegment - 1])
        await expect(log.read(toOffset(offset), 10_000, log.logEnd)).rejects.toBeInstanceOf(DiskError);
      disk.faults = healthyDisk;
      expect(log.corruptRanges).toEqual([]);
      expect(await readOver(log)).toEqual({ bases: all, corruption: [] });
    },
    config,
    { tailBytesMax: 0 },
  );
});
