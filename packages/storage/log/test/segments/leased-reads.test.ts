// Reads that may return slabs and mappings, on a real file system and on both data paths.

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statfsSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { toOffset } from "@varve/model";
import { emptyBatch, stampBatch } from "@varve/record";
import { DiskError, isMapped, loadMapped, releaseAll, type TcpSocket } from "@varve/runtime";
import { DataPath, nodeClock, nodeDisk, nodeTcp } from "@varve/runtime/node";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { KeyMap } from "../../src/compaction/key-map.ts";
import type { ReadResult } from "../../src/log.ts";
import { createSegmentedLog, openSegmentedLog } from "../../src/segmented-log/disk-segmented-log.ts";
import { createSegmentContext } from "../../src/segments/state/context.ts";
import { batchOf, compacted, recordsIn } from "../compaction/rig.ts";
import { markerOf, producerId } from "../transactions/rig.ts";
import { basesOf, batchAt, batchesOf, compression, joined, logDirectory, topicConfig } from "./harness.ts";

const zero = toOffset(0);
const logger = { debug() {}, info() {}, warn() {}, error() {}, with: () => logger };
const valueBytes = 40_000;
const batchBytes = batchAt(0, { valueBytes }).length;
const hasNativePath = new DataPath("auto", logger).name === "native";
const tmpfsMagic = 0x01021994;
const canEvict = hasNativePath && statfsSync(tmpdir()).type !== tmpfsMagic;

async function startLog(choice: "native" | "portable", batchCount = 30, config = topicConfig()) {
  const directory = mkdtempSync(join(tmpdir(), "varve-leased-"));
  const disk = nodeDisk(directory, new DataPath(choice, logger));
  const newContext = () =>
    createSegmentContext(
      { disk, clock: nodeClock, compression, logger },
      { tailBytesMax: 0, openFilesMax: 4, producerExpiryMs: 86_400_000 },
    );
  await disk.makeDirectory(logDirectory);
  const rig = {
    disk,
    log: await createSegmentedLog(newContext(), logDirectory, config, zero),
    batches: [] as Uint8Array[],
    file: join(directory, logDirectory, "00000000000000000000.log"),
    append(count: number, fill?: number) {
      for (let left = count; left > 0; left--) {
        const batch = batchAt(rig.log.logEnd, { valueBytes, ...(fill !== undefined && { fill }) });
        rig.batches[rig.log.logEnd] = batch;
        rig.log.appendStamped(batch);
      }
    },
    async reopen() {
      await rig.log.close();
      rig.log = await openSegmentedLog(newContext(), logDirectory, config, { kind: "all" }, zero);
    },
    async read(from: number, bytesMax = 1 << 23, below: number = rig.log.logEnd) {
      const result = await rig.log.read(toOffset(from), bytesMax, toOffset(below), "mapped");
      if (result.kind === "batches") expect(result.chunks.every(loadMapped)).toBe(true);
      return result;
    },
    /** The chunks from offset 0, mapped on the native path even if the kernel has evicted a page. */
    hold: () =>
      vi.waitFor(async () => {
        const chunks = chunksOf(await rig.read(0));
        expect(chunks.every(isMapped)).toBe(choice === "native");
        return chunks;
      }),
    /** Reads until the end or a corrupt range, and checks every byte. */
    async readToEnd(bytesMax: number): Promise<ReadResult> {
      for (let from = 0; ;) {
        const result = await rig.read(from, bytesMax);
        if (result.kind !== "batches" || result.byteLength === 0) return result;
        expect(result.byteLength).toBeLessThanOrEqual(Math.max(bytesMax, batchBytes));
        expectBytes(result.chunks, rig.batches.slice(from, result.nextOffset));
        releaseAll(result.chunks);
        from = result.nextOffset;
      }
    },
    isFileMapped: () => hasNativePath && readFileSync("/proc/self/maps", "utf8").includes(directory),
    /** The mappings and descriptors that keep a deleted or replaced file on the disk. */
    deletedFilesInUse: () =>
      hasNativePath ? filesInUse().filter((name) => name.includes(directory) && name.endsWith("(deleted)")) : [],
  };
  onTestFinished(async () => {
    await rig.log.drop();
    rmSync(directory, { recursive: true });
  });
  rig.append(batchCount);
  return rig;
}

function filesInUse(): readonly string[] {
  const opened = readdirSync("/proc/self/fd").flatMap((name) => {
    try {
      return [readlinkSync(`/proc/self/fd/${name}`)];
    } catch {
      // Closed since the listing.
      return [];
    }
  });
  return [...opened, ...readFileSync("/proc/self/maps", "utf8").split("\n")];
}

function chunksOf(result: ReadResult): readonly Uint8Array[] {
  return result.kind === "batches" ? result.chunks : expect.unreachable(result.kind);
}

function expectBytes(actual: readonly Uint8Array[], expected: readonly Uint8Array[]): void {
  expect(Buffer.compare(joined(actual), joined(expected))).toBe(0);
}

function flipBit(file: string, position: number, modified: Date): void {
  const content = readFileSync(file);
  content[position]! ^= 4;
  writeFileSync(file, content, { flag: "r+", flush: true });
  utimesSync(file, modified, modified);
}

/** Drops a synced file from the page cache. */
function evict(file: string): void {
  execFileSync("dd", [`if=${file}`, "iflag=nocache", "count=0"], { stdio: "ignore" });
}

describe.each(hasNativePath ? (["portable", "native"] as const) : (["portable"] as const))("%s path", (choice) => {
  test.for([1, 100_000, 300_000, 1 << 23])("reads of at most %d bytes return every batch once", async (bytesMax) => {
    const rig = await startLog(choice, 12);
    await rig.log.roll();
    rig.append(12);
    expect(await rig.readToEnd(bytesMax)).toMatchObject({ kind: "batches", nextOffset: 24 });
  });

  test("a read starts and ends at any batch", async () => {
    const rig = await startLog(choice, 14);
    for (let from = 0; from < 5; from++) {
      for (let below = 10; below < 14; below++) {
        const bases: number[] = [];
        while (from + bases.length < below) bases.push(...basesOf(await rig.read(from + bases.length, 1 << 23, below)));
        expect(bases).toEqual(Array.from({ length: below - from }, (_, index) => from + index));
      }
    }
  });

  test("compaction leaves held chunks intact, and later reads see the new segment", async () => {
    const rig = await startLog(choice, 0, compacted({ "segment.bytes": 1 << 23 }));
    for (let offset = 0; offset < 8; offset++) {
      const batch = batchOf([[`key ${offset % 4}`, "v".repeat(valueBytes)]], 0);
      stampBatch(batch, 0, offset, 0);
      rig.batches.push(batch);
      rig.log.appendStamped(batch);
    }
    const chunks = await rig.hold();
    await rig.log.roll();
    await rig.log.sync();
    const keys = new KeyMap(4096, 1);
    await rig.log.compact({
      keyMap: () => keys,
      freeBytesMin: 0,
      highWatermark: () => rig.log.logEnd,
      isOnline: () => true,
      pinned: (work) => work(),
      exclusive: (work) => work(),
      roll: () => rig.log.roll(),
      advanceRecoveryPoint: async () => void (await rig.log.sync()),
    });
    expect(rig.deletedFilesInUse()).toEqual([]);
    expectBytes(chunks, rig.batches);
    expect(recordsIn(batchesOf(await rig.read(0))).map(({ offset }) => offset)).toEqual([4, 5, 6, 7]);
  });

  test("a committed read reports aborted batches", async () => {
    const rig = await startLog(choice, 4);
    const producer = { id: producerId(1), epoch: 0, baseSequence: 0 };
    for (const batch of [
      batchOf([["k", "v"]], 0, { producer, isTransactional: true }),
      markerOf(producer.id, "ABORT"),
    ]) {
      stampBatch(batch, 0, rig.log.logEnd, 0);
      rig.log.appendStamped(batch);
    }
    releaseAll(await rig.hold());
    const whole = await rig.log.readCommitted(zero, 1 << 23, rig.log.logEnd, "mapped");
    expect(whole).toMatchObject({ nextOffset: 6, aborted: [{ producerId: producer.id, firstOffset: 4 }] });
    expect(chunksOf(whole).some(isMapped)).toBe(false);
  });

  test("a redriven batch is never mapped, so that a Kafka fetch can leave it out", async () => {
    const rig = await startLog(choice, 4);
    const batch = batchOf([["k", "v".repeat(valueBytes)]], 0, { isRedriven: true });
    stampBatch(batch, 0, rig.log.logEnd, 0);
    rig.log.appendStamped(batch);
    rig.append(4);
    releaseAll(await rig.hold());
    expect(await rig.read(0)).toMatchObject({ nextOffset: choice === "native" ? 4 : 9 });
    expect(chunksOf(await rig.read(4)).some(isMapped)).toBe(false);
  });

  test("a bit that another process flips is detected", async () => {
    const rig = await startLog(choice);
    releaseAll(await rig.hold());
    flipBit(rig.file, 20 * batchBytes + 500, new Date(Date.now() + 1_000));
    expect(await rig.readToEnd(1 << 23)).toMatchObject({ kind: "damaged", from: 20, resumeAt: 21 });
  });

  test.for(["truncation", "reset", "retention", "deletion"])("%s leaves held chunks intact", async (change) => {
    const rig = await startLog(choice);
    const chunks = await rig.hold();
    const expected = rig.batches.slice(0, joined(chunks).length / batchBytes);
    if (change === "truncation") await rig.log.truncate(toOffset(1));
    else if (change === "reset") await rig.log.reset(zero);
    else if (change === "deletion") await rig.log.drop();
    else {
      await rig.log.roll();
      rig.log.raiseStart(rig.log.logEnd);
      await rig.log.deleteBelowStart();
    }
    expect(rig.isFileMapped()).toBe(false);
    expect(rig.deletedFilesInUse()).toEqual([]);
    if (change !== "deletion") rig.append(10, 0xee);
    expectBytes(chunks, expected);
    releaseAll(chunks);
  });

  test("a truncation does not change bytes that wait in a socket", async () => {
    const rig = await startLog(choice, 3);
    const expected = [...rig.batches];
    const accepted = Promise.withResolvers<TcpSocket>();
    const listener = await nodeTcp.listen("127.0.0.1:0", (socket) => {
      accepted.resolve(socket);
      return { data() {}, closed() {} };
    });
    // Paused before it connects, so it leaves all bytes in the kernel.
    const client = connect(Number(listener.address.split(":")[1]), "127.0.0.1").pause();
    const [server] = await Promise.all([accepted.promise, once(client, "connect")]);
    listener.close();
    const chunks = await rig.hold();
    await new Promise<void>((resolve) => server.write(chunks, resolve));
    releaseAll(chunks);
    await rig.log.truncate(toOffset(1));
    rig.append(5, 0xee);
    server.end();
    expectBytes([await buffer(client)], expected);
    await rig.reopen();
    expect(await rig.readToEnd(1 << 23)).toMatchObject({ kind: "batches", nextOffset: 6 });
  });
});

describe.skipIf(!hasNativePath)("native path", () => {
  test("batches from before a restart are mapped only after a read has verified them", async () => {
    const rig = await startLog("native");
    await rig.reopen();
    await rig.log.read(zero, 1, rig.log.logEnd);
    expect(chunksOf(await rig.read(0)).some(isMapped)).toBe(false);
    releaseAll(await rig.hold());
  });

  test("an empty batch is never mapped", async () => {
    const rig = await startLog("native", 3);
    rig.log.appendStamped(emptyBatch(batchAt(3), compression));
    rig.append(3);
    expectBytes(await rig.hold(), rig.batches.slice(0, 3));
    expect(chunksOf(await rig.read(3)).some(isMapped)).toBe(false);
  });

  test("a full disk does not prevent the truncation of mapped batches", async () => {
    const rig = await startLog("native");
    const chunks = await rig.hold();
    const expected = joined(chunks);
    const open = rig.disk.open.bind(rig.disk);
    vi.spyOn(rig.disk, "open").mockImplementation((path, mode) =>
      path.endsWith(".log.truncated") ? Promise.reject(new DiskError("no-space", path, "full")) : open(path, mode),
    );
    await rig.log.truncate(toOffset(2));
    expect(statSync(rig.file).size).toBe(2 * batchBytes);
    expectBytes(chunks, [expected]);
  });

  test("a truncation that fails after replacing the file can be repeated", async () => {
    const rig = await startLog("native");
    releaseAll(await rig.hold());
    vi.spyOn(rig.disk, "syncDirectory").mockRejectedValueOnce(new DiskError("too-many-files", "", "no descriptor"));
    await expect(rig.log.truncate(toOffset(2))).rejects.toThrow("no descriptor");
    await rig.log.truncate(toOffset(2));
    rig.append(4, 0xee);
    expectBytes([readFileSync(rig.file)], rig.batches.slice(0, 6));
  });

  test.skipIf(!canEvict)("evicted batches are read, not mapped", async () => {
    const rig = await startLog("native");
    releaseAll(await rig.hold());
    await rig.log.sync();
    evict(rig.file);
    const chunks = chunksOf(await rig.read(0));
    expect(chunks.some(isMapped)).toBe(false);
    expectBytes(chunks, rig.batches);
  });

  test.skipIf(!canEvict)("corruption on the disk is detected after readahead has cached it", async () => {
    const rig = await startLog("native");
    await rig.log.sync();
    flipBit(rig.file, 20 * batchBytes + 500, new Date(0));
    evict(rig.file);
    const nowMs = nodeClock.monotonicMs();
    const later = vi.spyOn(nodeClock, "monotonicMs").mockReturnValue(nowMs + 60_000);
    onTestFinished(() => later.mockRestore());
    await rig.log.read(zero, 1, rig.log.logEnd);
    // Stands for the readahead of that read.
    readFileSync(rig.file);
    expect(await rig.read(18)).toMatchObject({ kind: "batches", nextOffset: 20 });
    expect(await rig.readToEnd(1 << 23)).toMatchObject({ kind: "damaged", from: 20, resumeAt: 21 });
  });
});

test.for(hasNativePath ? (["portable", "native"] as const) : (["portable"] as const))(
  "%s: a compaction pass does not write into the segment that a reset has made",
  async (choice) => {
    const rig = await startLog(choice, 0, compacted({ "segment.bytes": 1 << 23 }));
    for (let offset = 0; offset < 8; offset++) {
      const batch = batchOf([[`key ${offset % 4}`, "v".repeat(valueBytes)]], 0);
      stampBatch(batch, 0, offset, 0);
      rig.log.appendStamped(batch);
    }
    releaseAll(await rig.hold());
    await rig.log.roll();
    await rig.log.sync();
    const space = rig.disk.space.bind(rig.disk);
    vi.spyOn(rig.disk, "space").mockImplementationOnce(async () => {
      await rig.log.reset(zero);
      rig.append(1, 7);
      await rig.log.sync();
      return space();
    });
    const keys = new KeyMap(4096, 1);
    await rig.log.compact({
      keyMap: () => keys,
      freeBytesMin: 0,
      highWatermark: () => rig.log.logEnd,
      isOnline: () => true,
      pinned: (work) => work(),
      exclusive: (work) => work(),
      roll: () => rig.log.roll(),
      advanceRecoveryPoint: async () => void (await rig.log.sync()),
    });
    const file = readFileSync(rig.file);
    expect({ size: file.length, same: Buffer.compare(file.subarray(0, batchBytes), rig.batches[0]!) === 0 }).toEqual({
      size: batchBytes,
      same: true,
    });
  },
);

test.runIf(hasNativePath)("an append does not hide that another process has changed the segment", async () => {
  const rig = await startLog("native");
  await sleep(20);
  flipBit(rig.file, 3 * batchBytes + 100, new Date());
  rig.append(1);
  expect(await rig.readToEnd(1 << 20)).toMatchObject({ kind: "damaged", from: 3, resumeAt: 4 });
});
