// A bit flip in a segment loses only its batch; one in a side file loses nothing.

import { type Offset, toOffset } from "@varve/model";
import type { MachinePorts } from "@varve/sim";
import { expect, test } from "vitest";
import { createSegmentedLog, openSegmentedLog } from "../../src/segmented-log/disk-segmented-log.ts";
import type { SegmentedLog } from "../../src/segmented-log/segmented-log.ts";
import { basesOf, batchAt, batchesOf, contextOf, joined, logDirectory, machine, topicConfig } from "./harness.ts";

const config = topicConfig({ "segment.bytes": 4096, "index.interval.bytes": 0 });
const context = { tailBytesMax: 0 };
const startMs = 1_700_000_000_000;

/** Two segments of four batches each, in three epochs, closed. */
async function build(ports: MachinePorts): Promise<readonly Uint8Array[]> {
  await ports.disk.makeDirectory(logDirectory);
  const log = await createSegmentedLog(contextOf(ports, context), logDirectory, config, toOffset(0));
  const batches: Uint8Array[] = [];
  for (const epoch of [0, 0, 1, 1, 1, 3, 3, 3]) {
    if (batches.length === 4) await log.roll();
    const batch = batchAt(log.logEnd, { epoch, valueBytes: 3, timestampMs: startMs + batches.length });
    log.appendStamped(batch);
    batches.push(batch.slice());
  }
  await log.close();
  return batches;
}

function open(ports: MachinePorts): Promise<SegmentedLog> {
  return openSegmentedLog(contextOf(ports, context), logDirectory, config, { kind: "all" }, toOffset(0));
}

interface Reading {
  readonly bases: readonly number[];
  readonly bytes: Uint8Array;
  readonly corruption: readonly {
    readonly from: number;
    readonly resumeAt: number;
    readonly file: string;
    readonly position: number;
  }[];
}

/** Reads the whole log, skipping corrupt ranges. */
async function readOver(log: SegmentedLog): Promise<Reading> {
  const batches: Uint8Array[] = [];
  const bases: number[] = [];
  const corruption: { from: number; resumeAt: number; file: string; position: number }[] = [];
  for (let offset: Offset = toOffset(0); offset < log.logEnd;) {
    const result = await log.read(offset, 150, log.logEnd);
    if (result.kind === "out-of-range") throw new Error("out of range");
    if (result.kind === "damaged") {
      const { file, position } = result.error;
      corruption.push({ from: offset, resumeAt: result.resumeAt, file, position });
      expect(result.resumeAt).toBeGreaterThan(offset);
      offset = result.resumeAt;
    } else {
      bases.push(...basesOf(result));
      batches.push(...batchesOf(result));
      expect(result.nextOffset).toBeGreaterThan(offset);
      offset = result.nextOffset;
    }
  }
  return { bases, bytes: joined(batches), corruption };
}

test("a bit flip in a segment is reported with file and position, and only its batch is withheld", async () => {
  const { run, disk } = machine();
  await run(async (ports) => {
    const batches = await build(ports);
    let flips = 0;
    for (const [index, batch] of batches.entries()) {
      const path = `${logDirectory}/${index < 4 ? "00000000000000000000" : "00000000000000000004"}.log`;
      const position = joined(batches.slice(index < 4 ? 0 : 4, index)).length;
      for (let at = 0; at < batch.length; at++) {
        for (let bit = 0; bit < 8; bit++) {
          disk.flipBit(path, position + at, bit);
          const log = await open(ports);
          const { bases, bytes, corruption } = await readOver(log);
          const what = `batch ${index}, byte ${at}, bit ${bit}`;
          expect(corruption, what).toEqual([{ from: index, resumeAt: index + 1, file: path, position }]);
          expect(bases, what).toEqual([0, 1, 2, 3, 4, 5, 6, 7].filter((base) => base !== index));
          expect(bytes, what).toEqual(joined(batches.filter((_, other) => other !== index)));
          // Found once, remembered: the next read does not go to the disk for it.
          expect(log.corruptRanges.length, what).toBe(1);
          await log.close();
          disk.flipBit(path, position + at, bit);
          flips += 1;
        }
      }
    }
    expect(flips).toBe(joined(batches).length * 8);
  });
});

test("every flipped bit of a side file is harmless: all batches are served, and found by their times", async () => {
  const { run, disk } = machine();
  await run(async (ports) => {
    const batches = await build(ports);
    const names = disk
      .directory(logDirectory)
      .names()
      .filter((name) => !name.endsWith(".log"));
    const pristine = new Map(names.map((name) => [name, disk.contents(`${logDirectory}/${name}`)]));
    for (const [name, content] of pristine) {
      for (let at = 0; at < content.length; at++) {
        for (let bit = 0; bit < 8; bit++) {
          disk.flipBit(`${logDirectory}/${name}`, at, bit);
          const log = await open(ports);
          const { bytes, corruption } = await readOver(log);
          const what = `${name}, byte ${at}, bit ${bit}`;
          expect(corruption, what).toEqual([]);
          expect(bytes, what).toEqual(joined(batches));
          for (let index = 0; index < batches.length; index++) {
            const found = await log.findByTime(startMs + index, log.logEnd);
            expect(basesOf(found), what).toEqual([index]);
          }
          // Whatever the checkpoint said, reading has put it right.
          expect(log.endOfEpoch(1), what).toEqual({ epoch: 1, endOffset: 5 });
          await log.close();
          for (const [other, bytesBefore] of pristine) await restore(ports, other, bytesBefore);
        }
      }
    }
  });
});

test("a timestamp search that hits a corrupt batch leaves later batches reachable", async () => {
  const { run, disk } = machine();
  await run(async (ports) => {
    const batches = await build(ports);
    // The upper byte of the second batch's length: it leads nowhere.
    disk.flipBit(`${logDirectory}/00000000000000000000.log`, batches[0]!.length + 8, 6);
    for (let start = 0; start < 2; start += 1) {
      const log = await open(ports);
      expect(await log.findByTime(startMs + 1, log.logEnd)).toMatchObject({ kind: "damaged" });
      expect((await readOver(log)).bases).toEqual([0, 2, 3, 4, 5, 6, 7]);
      expect(basesOf(await log.findByTime(startMs + 3, log.logEnd))).toEqual([3]);
      await log.close();
    }
  });
});

async function restore(ports: MachinePorts, name: string, bytes: Uint8Array): Promise<void> {
  const file = await ports.disk.open(`${logDirectory}/${name}`, "write");
  await file.truncate(bytes.length);
  await file.write(bytes, 0);
  await file.close();
}

test("an intact batch is found behind several corrupt ones, without an index entry", async () => {
  const { run, disk } = machine();
  await run(async (ports) => {
    const sparse = topicConfig({ "segment.bytes": 4096, "index.interval.bytes": 4096 });
    await ports.disk.makeDirectory(logDirectory);
    const created = await createSegmentedLog(contextOf(ports, context), logDirectory, sparse, toOffset(0));
    const ends: number[] = [];
    for (let count = 0; count < 5; count++) {
      const batch = batchAt(created.logEnd, { epoch: 0, valueBytes: 3, timestampMs: startMs });
      created.appendStamped(batch);
      ends.push((ends.at(-1) ?? 0) + batch.length);
    }
    await created.roll();
    await created.close();
    for (const end of ends.slice(1, 4)) disk.flipBit(`${logDirectory}/00000000000000000000.log`, end - 1, 0);
    const log = await openSegmentedLog(contextOf(ports, context), logDirectory, sparse, { kind: "all" }, toOffset(0));
    expect(await readOver(log)).toMatchObject({ bases: [0, 4], corruption: [{ from: 1, resumeAt: 4 }] });
    await log.close();
  });
});

test("a corrupt length withholds only its batch, without an index entry", async () => {
  const { run, disk } = machine();
  await run(async (ports) => {
    const sparse = topicConfig({ "segment.bytes": 4096, "index.interval.bytes": 4096 });
    await ports.disk.makeDirectory(logDirectory);
    const created = await createSegmentedLog(contextOf(ports, context), logDirectory, sparse, toOffset(0));
    // With batches of 128 bytes, some flips lead to a later batch, or to the end of the segment.
    const sizeOf = (valueBytes: number) => batchAt(toOffset(0), { epoch: 0, valueBytes, timestampMs: startMs }).length;
    const valueBytes = Array.from({ length: 70 }, (_, bytes) => bytes).find((bytes) => sizeOf(bytes) === 128)!;
    for (let count = 0; count < 6; count++)
      created.appendStamped(batchAt(created.logEnd, { epoch: 0, valueBytes, timestampMs: startMs }));
    await created.roll();
    await created.close();
    for (let bit = 0; bit < 32; bit++) {
      const flip = () => disk.flipBit(`${logDirectory}/00000000000000000000.log`, 128 + 8 + (bit >> 3), bit % 8);
      flip();
      const log = await openSegmentedLog(contextOf(ports, context), logDirectory, sparse, { kind: "all" }, toOffset(0));
      expect(await readOver(log), `bit ${bit}`).toMatchObject({
        bases: [0, 2, 3, 4, 5],
        corruption: [{ from: 1, resumeAt: 2 }],
      });
      await log.close();
      flip();
    }
  });
});
