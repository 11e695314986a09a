// Injection, counting and effects of each disk fault.

import type { Disk, DiskFile } from "@varve/runtime";
import {
  diskOnly,
  drawDiskFaults,
  healthyDisk,
  Random,
  type SimDisk,
  sectorBytes,
  unsyncedChangesMax,
} from "@varve/sim";
import { describe, expect, test } from "vitest";
import { turn } from "./platform.ts";

const seeds = 40;
const bytes = (text: string) => new TextEncoder().encode(text);
const text = (found: Uint8Array) => new TextDecoder().decode(found);

/** A file with durable content and name. */
async function durableFile(disk: Disk, path: string, content: string): Promise<DiskFile> {
  const file = await disk.open(path, "create");
  file.writeSync(bytes(content), 0);
  await file.sync();
  await disk.syncDirectory("");
  return file;
}

describe("writeAndSync", () => {
  /** Runs `work` on a durable file that holds "old.", and cuts the power. Returns what the file then holds. */
  async function afterPowerLoss(work: (file: DiskFile, disk: SimDisk) => Promise<void>): Promise<string> {
    const machine = diskOnly({ seed: 1, turn });
    machine.disk.offersWriteAndSync = true;
    await machine.run(async ({ disk }) => work(await durableFile(disk, "a", "old."), machine.disk));
    machine.kill("power", "drop");
    return text(machine.disk.contents("a"));
  }

  test("is durable once it resolves", async () => {
    expect(await afterPowerLoss((file) => file.writeAndSync!(bytes("new!"), 0))).toBe("new!");
  });

  test("has a crash point between its write and its sync", async () => {
    const stored = await afterPowerLoss((file, disk) => {
      disk.dieAt(disk.effects + 2, "before", "process");
      return file.writeAndSync!(bytes("new!"), 0);
    });
    expect(stored).toBe("old.");
  });

  test("fails with its sync", async () => {
    await afterPowerLoss(async (file, disk) => {
      disk.failNextSync("a");
      await expect(file.writeAndSync!(bytes("new!"), 0)).rejects.toMatchObject({ name: "DiskError", kind: "io" });
    });
  });

  test("reports a caller that changes the bytes too early", async () => {
    await afterPowerLoss(async (file) => {
      const reused = bytes("new!");
      const written = file.writeAndSync!(reused, 0);
      reused.fill(0);
      await expect(written).rejects.toThrow("changed before it resolved");
    });
  });
});

describe("a failed sync", () => {
  test("throws once and keeps the bytes cached, but a power loss drops them despite later syncs", async () => {
    let lost = 0;
    for (let seed = 0; seed < seeds; seed++) {
      const machine = diskOnly({ seed, turn });
      await machine.run(async ({ disk }) => {
        const file = await durableFile(disk, "a", "old.");
        machine.disk.failNextSync("a");
        file.writeSync(bytes("new!"), 0);
        await expect(file.sync()).rejects.toMatchObject({ name: "DiskError", kind: "io", path: "a" });
        await file.sync();
        expect(text(machine.disk.contents("a"))).toBe("new!");
      });
      machine.kill("process");
      await machine.run(async () => expect(text(machine.disk.contents("a"))).toBe("new!"));
      machine.kill("power");
      expect(["old.", "new!"]).toContain(text(machine.disk.contents("a")));
      if (text(machine.disk.contents("a")) === "old.") lost++;
      expect(machine.trace.counts.get("disk.fault.sync-failed")).toBe(1);
    }
    expect(lost).toBeGreaterThan(seeds / 2);
  });

  test("does no harm to what is written again after it and synced", async () => {
    const machine = diskOnly({ seed: 1, turn });
    await machine.run(async ({ disk }) => {
      const file = await durableFile(disk, "a", "old.");
      machine.disk.failNextSync();
      file.writeSync(bytes("new!"), 0);
      await expect(file.sync()).rejects.toThrow("the sync failed");
      file.writeSync(bytes("new!"), 0);
      await file.sync();
    });
    machine.kill("power", "drop");
    expect(text(machine.disk.contents("a"))).toBe("new!");
  });

  test("of a directory loses its entries and makes the file system read-only until a power cycle", async () => {
    const machine = diskOnly({ seed: 1, turn });
    await machine.run(async ({ disk }) => {
      await disk.open("a", "create");
      machine.disk.failNextSync("");
      await expect(disk.syncDirectory("")).rejects.toMatchObject({ kind: "io" });
      await expect(disk.syncDirectory("")).rejects.toMatchObject({ kind: "io" });
    });
    machine.kill("process");
    await machine.run(async ({ disk }) => {
      expect(await disk.list("")).toEqual(["a"]);
      await expect(disk.open("b", "create")).rejects.toMatchObject({ kind: "io" });
      const file = await disk.open("a", "write");
      expect(() => file.writeSync(bytes("new!"), 0)).toThrow(expect.objectContaining({ kind: "io" }));
      await expect(file.sync()).rejects.toMatchObject({ kind: "io" });
    });
    machine.kill("power", "keep");
    await machine.run(async ({ disk }) => {
      expect(await disk.list("")).toEqual([]);
      await disk.open("a", "create");
      await disk.syncDirectory("");
    });
    expect(machine.trace.counts.get("disk.fault.stopped")).toBe(1);
  });

  test("occurs at the configured rate", async () => {
    const machine = diskOnly({ seed: 1, turn, faults: { ...healthyDisk, syncFails: 0.5 } });
    let failed = 0;
    await machine.run(async ({ disk }) => {
      const file = await disk.open("a", "create");
      for (let round = 0; round < 100; round++) await file.sync().catch(() => failed++);
    });
    expect(failed).toBeGreaterThan(25);
    expect(failed).toBeLessThan(75);
    expect(machine.trace.counts.get("disk.fault.sync-failed")).toBe(failed);
  });
});

describe("a full disk", () => {
  test("fails with no-space, possibly after a partial write, and recovers when space is freed", async () => {
    const taken = new Set<number>();
    for (let seed = 0; seed < seeds; seed++) {
      const machine = diskOnly({ seed, turn, capacityBytes: 1_000 });
      await machine.run(async ({ disk }) => {
        const file = await disk.open("a", "create");
        file.writeSync(new Uint8Array(900), 0);
        expect(await disk.space()).toEqual({ totalBytes: 1_000, freeBytes: 100 });
        expect(() => file.writeSync(new Uint8Array(200), 900)).toThrow(expect.objectContaining({ kind: "no-space" }));
        taken.add(machine.disk.contents("a").length - 900);
        await file.truncate(1_000);
        await expect(disk.open("b", "create")).rejects.toMatchObject({ kind: "no-space" });
        await expect(disk.makeDirectory("f")).rejects.toMatchObject({ kind: "no-space" });
        await expect(file.write(new Uint8Array(1), 1_000)).rejects.toMatchObject({ kind: "no-space" });
        file.writeSync(new Uint8Array(1_000).fill(1), 0);
        await file.truncate(10);
        await (await disk.open("b", "create")).close();
        await disk.unlink("a");
        expect((await disk.space()).freeBytes).toBe(1_000);
      });
      expect(machine.trace.counts.get("disk.fault.full")).toBe(4);
    }
    expect(Math.max(...taken)).toBeLessThanOrEqual(100);
    expect(taken.size).toBeGreaterThan(10);
  });

  test("does not count replaced or unlinked files", async () => {
    const machine = diskOnly({ seed: 1, turn, capacityBytes: 1_000 });
    await machine.run(async ({ disk }) => {
      const one = await disk.open("one", "create");
      one.writeSync(new Uint8Array(300), 0);
      const other = await disk.open("other", "create");
      other.writeSync(new Uint8Array(400), 0);
      await disk.rename("one", "other");
      other.writeSync(new Uint8Array(900), 0);
      expect((await disk.space()).freeBytes).toBe(700);
    });
    machine.kill("power", "keep");
    expect(machine.disk.usedBytes).toBe(300);
  });
});

test("the oldest unsynced changes are eventually written back", async () => {
  const machine = diskOnly({ seed: 1, turn });
  await machine.run(async ({ disk }) => {
    const file = await durableFile(disk, "a", "");
    for (let at = 0; at < unsyncedChangesMax + 100; at++) file.writeSync(Uint8Array.of(1), at);
  });
  machine.kill("power", "drop");
  expect(machine.disk.contents("a")).toEqual(new Uint8Array(100).fill(1));
});

describe("corruption", () => {
  test("flips a bit in the cache and on disk", async () => {
    const machine = diskOnly({ seed: 1, turn });
    await machine.run(async ({ disk }) => {
      await durableFile(disk, "a", "abc");
    });
    machine.disk.flipBit("a", 1, 0);
    expect(text(machine.disk.contents("a"))).toBe("acc");
    machine.kill("power", "drop");
    expect(text(machine.disk.contents("a"))).toBe("acc");
    expect(machine.trace.counts.get("disk.fault.bit-flip")).toBe(1);
    expect(() => machine.disk.flipBit("a", 3)).toThrow("no byte 3 to corrupt");
  });

  test("silently overwrites, truncates or extends a file", async () => {
    const machine = diskOnly({ seed: 1, turn });
    await machine.run(async ({ disk }) => {
      await durableFile(disk, "a", "abcdef");
    });
    machine.disk.overwrite("a", 4, bytes("XYZ"));
    expect(text(machine.disk.contents("a", "durable"))).toBe("abcdXY");
    machine.disk.overwriteLength("a", 2);
    expect(text(machine.disk.contents("a"))).toBe("ab");
    machine.disk.overwriteLength("a", 3);
    expect(text(machine.disk.contents("a", "durable"))).toBe("ab\0");
  });
});

describe("stalls and errors", () => {
  test("a read that fails says so with its file and position, and the next one succeeds", async () => {
    const machine = diskOnly({ seed: 1, turn });
    await machine.run(async ({ disk }) => {
      const file = await durableFile(disk, "a", "abc");
      machine.disk.faults = { ...healthyDisk, readFails: 1 };
      await expect(file.read(new Uint8Array(2), 1)).rejects.toThrow("a: the read of 2 bytes at 1 failed");
      machine.disk.faults = healthyDisk;
      expect(await file.read(new Uint8Array(2), 1)).toBe(2);
    });
    expect(machine.trace.counts.get("disk.fault.read-failed")).toBe(1);
  });

  test("a bad sector is unreadable until fully overwritten", async () => {
    const machine = diskOnly({ seed: 1, turn });
    await machine.run(async ({ disk }) => {
      const file = await disk.open("a", "create");
      file.writeSync(new Uint8Array(3 * sectorBytes).fill(1), 0);
      await file.sync();
      machine.disk.markBadSector("a", sectorBytes + 7);
      await expect(file.read(new Uint8Array(2), sectorBytes - 1)).rejects.toMatchObject({
        kind: "unreadable",
        path: "a",
      });
      expect(await file.read(new Uint8Array(sectorBytes), 0)).toBe(sectorBytes);
      expect(await file.read(new Uint8Array(sectorBytes), 2 * sectorBytes)).toBe(sectorBytes);
      file.writeSync(new Uint8Array(sectorBytes - 1), sectorBytes);
      await expect(file.read(new Uint8Array(1), sectorBytes)).rejects.toMatchObject({ kind: "unreadable" });
      file.writeSync(new Uint8Array(sectorBytes), sectorBytes);
      expect(await file.read(new Uint8Array(3 * sectorBytes), 0)).toBe(3 * sectorBytes);
    });
    expect(machine.trace.counts.get("disk.fault.bad-sector")).toBe(1);
  });

  test("a stalled disk completes no I/O", async () => {
    const machine = diskOnly({ seed: 1, turn });
    await machine.run(async ({ disk, clock }) => {
      const file = await disk.open("a", "create");
      file.writeSync(bytes("abc"), 0);
      machine.disk.stall(5_000);
      const startMs = clock.monotonicMs();
      await file.sync();
      expect(clock.monotonicMs() - startMs).toBeGreaterThanOrEqual(5_000);
    });
    expect(machine.trace.counts.get("disk.fault.stall-all")).toBe(1);
  });

  test("a stalled directory blocks only its own writes, and optionally reads", async () => {
    const machine = diskOnly({ seed: 1, turn });
    await machine.run(async ({ disk, clock }) => {
      await disk.makeDirectory("a");
      await disk.makeDirectory("ab");
      machine.disk.stallDirectory("a", 5_000);
      const startMs = clock.monotonicMs();
      await disk.open("ab/file", "create");
      expect(clock.monotonicMs() - startMs).toBeLessThan(1_000);
      const file = await disk.open("a/file", "create");
      const madeMs = clock.monotonicMs() - startMs;
      expect(madeMs).toBeGreaterThanOrEqual(5_000);
      machine.disk.stallDirectory("a", 5_000);
      await file.read(new Uint8Array(1), 0);
      expect(clock.monotonicMs() - startMs - madeMs).toBeLessThan(1_000);
      machine.disk.stallDirectory("a", 5_000, "all");
      await file.read(new Uint8Array(1), 0);
      expect(clock.monotonicMs() - startMs - madeMs).toBeGreaterThanOrEqual(5_000);
    });
    expect(machine.trace.counts.get("disk.fault.stall-folder")).toBe(3);
  });

  test("single operations take long at the rate that is set, and syncs of one file overtake each other", async () => {
    const machine = diskOnly({ seed: 1, turn, faults: { ...healthyDisk, stalls: 0.2, stallMs: 1_000 } });
    const order: number[] = [];
    await machine.run(async ({ disk }) => {
      const file = await disk.open("a", "create");
      await Promise.all(Array.from({ length: 30 }, (_, at) => file.sync().then(() => order.push(at))));
    });
    expect(order.length).toBe(30);
    expect(order).not.toEqual([...order].sort((one, other) => one - other));
    expect(machine.trace.counts.get("disk.fault.stall")).toBeGreaterThan(0);
  });

  test("no more files are open than the machine allows", async () => {
    const machine = diskOnly({ seed: 1, turn, openFilesMax: 2 });
    await machine.run(async ({ disk }) => {
      const first = await disk.open("a", "create");
      await disk.open("b", "create");
      await expect(disk.open("c", "create")).rejects.toMatchObject({ kind: "too-many-files", path: "c" });
      expect(await disk.list("")).toEqual(["a", "b"]);
      await first.close();
      await disk.open("b", "read");
      await expect(disk.open("a", "read")).rejects.toMatchObject({ kind: "too-many-files" });
    });
    expect(machine.trace.counts.get("disk.fault.too-many-files")).toBe(2);
  });

  test("EMFILE and ENOSPC occur at the configured rates, with no effect except partial writes", async () => {
    const machine = diskOnly({ seed: 1, turn });
    await machine.run(async ({ disk }) => {
      const file = await durableFile(disk, "a", "old.");
      machine.disk.faults = { ...healthyDisk, tooManyFiles: 1 };
      const noFile = { kind: "too-many-files" };
      await expect(disk.open("a", "read")).rejects.toMatchObject(noFile);
      await expect(disk.open("b", "create")).rejects.toMatchObject(noFile);
      await expect(disk.open("missing", "read")).rejects.toMatchObject(noFile);
      await expect(disk.list("")).rejects.toMatchObject(noFile);
      await expect(disk.syncDirectory("")).rejects.toMatchObject(noFile);
      file.writeSync(bytes("new!new!"), 0);
      await file.sync();
      machine.disk.faults = { ...healthyDisk, noSpace: 1 };
      const noRoom = { kind: "no-space" };
      await expect(disk.open("b", "create")).rejects.toMatchObject(noRoom);
      await expect(disk.makeDirectory("b")).rejects.toMatchObject(noRoom);
      await expect(disk.rename("a", "b")).rejects.toMatchObject(noRoom);
      await expect(disk.unlink("a")).rejects.toMatchObject(noRoom);
      await expect(file.truncate(2)).rejects.toMatchObject(noRoom);
      expect(() => file.writeSync(bytes("longer"), 8)).toThrow(expect.objectContaining(noRoom));
      expect("new!new!longe").toContain(text(machine.disk.contents("a")));
      file.writeSync(bytes("over"), 0);
      machine.disk.faults = { ...healthyDisk, syncWantsRoom: 1 };
      await expect(file.sync()).rejects.toMatchObject({ kind: "io", wantsRoom: true });
      machine.disk.faults = healthyDisk;
      expect(await disk.list("")).toEqual(["a"]);
      expect(machine.disk.openFiles).toBe(1);
      await file.close();
      expect(machine.disk.openFiles).toBe(0);
    });
    const { counts } = machine.trace;
    expect(
      ["refused-too-many-files", "refused-no-space", "sync-wants-room"].map((fault) =>
        counts.get(`disk.fault.${fault}`),
      ),
    ).toEqual([5, 6, 1]);
  });

  test("a replaced disk is empty, even after a power loss", async () => {
    const machine = diskOnly({ seed: 1, turn });
    await machine.run(async ({ disk, openStore }) => {
      await durableFile(disk, "a", "old.");
      await (await openStore("s")).write([{ type: "put", key: "k", value: bytes("old.") }]);
    });
    machine.kill("process");
    machine.disk.replace();
    expect(machine.disk.usedBytes).toBe(0);
    machine.kill("power");
    await machine.run(async ({ disk, openStore }) => {
      expect(await disk.list("")).toEqual([]);
      expect(await (await openStore("s")).get("k")).toBeUndefined();
    });
  });

  test("the faults of a seed are the same each time, and differ between seeds", () => {
    expect(drawDiskFaults(new Random(5))).toEqual(drawDiskFaults(new Random(5)));
    expect(
      new Set(Array.from({ length: 20 }, (_, seed) => JSON.stringify(drawDiskFaults(new Random(seed))))).size,
    ).toBeGreaterThan(10);
  });
});
