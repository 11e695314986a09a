// Concurrent fsyncs and synced writes of one file never hide a failure, and never skip unsynced data.

import { constants, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as turn } from "node:timers/promises";
import { afterAll, expect, test, vi } from "vitest";
import { nodeDisk } from "../src/node/disk.ts";

type Done = (error: NodeJS.ErrnoException | null) => void;

/** The calls of `fdatasync` that have not returned, oldest first. */
const running = vi.hoisted((): Done[] => []);
/** The asynchronous writes that have not returned. `finish` writes at most that many bytes. */
const writes = vi.hoisted((): { descriptor: number; finish(bytesMax: number): void; fail: Done }[] => []);

vi.mock("node:fs", async (load) => {
  const fs = await load<typeof import("node:fs")>();
  return {
    ...fs,
    fdatasync: (_descriptor: number, done: Done) => running.push(done),
    write(descriptor, bytes, offset, length, position, done) {
      const finish = (bytesMax) =>
        done(null, fs.writeSync(descriptor, bytes, offset, Math.min(length, bytesMax), position));
      writes.push({ descriptor, finish, fail: done });
    },
  };
});

const directory = mkdtempSync(join(tmpdir(), "varve-sync-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const inputOutput = Object.assign(new Error("EIO: i/o error, fdatasync"), { code: "EIO", syscall: "fdatasync" });

test("syncs queued behind a running one coalesce, and a failure is permanent", async () => {
  const file = await nodeDisk(directory).open("a", "create");
  const outcomes: string[] = [];
  const sync = (name: string) =>
    file.sync().then(
      () => outcomes.push(`${name} synced`),
      (error: Error) => outcomes.push(`${name}: ${error.message}`),
    );
  void sync("first");
  await turn();
  void sync("second");
  void sync("third");
  await turn();
  expect(running).toHaveLength(1);
  running.shift()!(null);
  await turn();
  expect(outcomes).toEqual(["first synced"]);
  expect(running).toHaveLength(1);
  void sync("fourth");
  await turn();
  expect(running).toHaveLength(1);
  running.shift()!(inputOutput);
  await turn();
  expect(running).toHaveLength(0);
  await sync("fifth");
  expect(outcomes.map((outcome) => outcome.replace(/:.*/, " failed"))).toEqual([
    "first synced",
    "second failed",
    "third failed",
    "fourth failed",
    "fifth failed",
  ]);
  await file.close();
});

/** A file is opened again with `O_DSYNC` through /proc. */
const hasSyncedWrites = existsSync("/proc/self/fd");
const text = (value: string) => new TextEncoder().encode(value);

/** Returns a file of eight bytes that has been synced once. */
async function syncedFile(name: string) {
  const file = await nodeDisk(directory).open(name, "create");
  const first = file.writeAndSync!(text("........"), 0);
  running.shift()!(null);
  await first;
  return file;
}

test.runIf(hasSyncedWrites)("a write to a synced file needs no fsync, even if it is short", async () => {
  const file = await syncedFile("b");
  let isDurable = false;
  const written = file.writeAndSync!(text("abcd"), 2).then(() => (isDurable = true));
  const flags = /flags:\s+(\d+)/.exec(readFileSync(`/proc/self/fdinfo/${writes[0].descriptor}`, "utf8"))![1];
  expect(Number.parseInt(flags, 8) & constants.O_DSYNC).toBe(constants.O_DSYNC);
  writes.shift()!.finish(3);
  await turn();
  expect(isDurable).toBe(false);
  writes.shift()!.finish(3);
  await written;
  expect([readFileSync(join(directory, "b"), "utf8"), running]).toEqual(["..abcd..", []]);
  await file.close();
});

test("a synced write also syncs the file's earlier writes", async () => {
  const file = await syncedFile("c");
  file.writeSync(text("a"), 0);
  const written = file.writeAndSync!(text("b"), 1);
  expect([running.length, writes.length]).toEqual([1, 0]);
  running.shift()!(null);
  await written;
  await file.close();
});

test.runIf(hasSyncedWrites)("the failure of a synced write is permanent", async () => {
  const file = await syncedFile("d");
  const outcomes = Promise.allSettled([file.writeAndSync!(text("a"), 0), file.sync()]);
  writes.shift()!.fail(inputOutput);
  const failed = { status: "rejected", reason: { kind: "io" } };
  expect(await outcomes).toMatchObject([failed, failed]);
  await expect(file.writeAndSync!(text("b"), 1)).rejects.toMatchObject({ kind: "io" });
  expect([running, writes]).toEqual([[], []]);
  await file.close();
});
