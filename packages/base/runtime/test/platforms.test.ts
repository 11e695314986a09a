// Platform differences of the Node ports. Windows and macOS are imitated by mocks, not run.

import {
  closeSync,
  fsync,
  mkdtempDisposableSync,
  openSync,
  open as openWithCallback,
  readdirSync,
  statfsSync,
  writeFileSync,
} from "node:fs";
import { open, rename, rmdir, statfs, unlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { diskError } from "../src/node/disk-error.ts";
import { nodeDisk, nodeMetrics, nodeStores, syncDirectorySync, usableFileName } from "../src/node/index.ts";
import { storeError } from "../src/node/store-error.ts";
import { startBufferCollector } from "../src/node/unsupported/buffer-collector.ts";
import { tuneHeapGrowth } from "../src/node/unsupported/heap-growth.ts";

vi.mock("node:fs", { spy: true });
vi.mock("node:fs/promises", { spy: true });

function imitate(platform: NodeJS.Platform): void {
  const spy = vi.spyOn(process, "platform", "get").mockReturnValue(platform);
  onTestFinished(() => spy.mockRestore());
  for (const call of [open, openWithCallback, fsync]) vi.mocked(call).mockClear();
}

const temporary = () => mkdtempDisposableSync(join(tmpdir(), "varve-platform-"));

/** Makes the next open return a handle whose fsync fails with `code`, if there is one. */
function openAsDirectory(code?: string) {
  const sync = vi.fn(async () => {
    if (code !== undefined) throw Object.assign(new Error(code), { code });
  });
  vi.mocked(open).mockResolvedValueOnce({ sync, async [Symbol.asyncDispose]() {} });
  return sync;
}

test("on Windows a directory is flushed through a handle with write access", async () => {
  using directory = temporary();
  imitate("win32");
  const sync = openAsDirectory();
  await nodeDisk(directory.path).syncDirectory("");
  expect(open).toHaveBeenCalledExactlyOnceWith(directory.path, "r+");
  expect(sync).toHaveBeenCalledOnce();
});

test("on Windows a share that cannot flush directories flushes a new file, and a failed flush is an error", async () => {
  using directory = temporary();
  imitate("win32");
  openAsDirectory("EISDIR");
  await nodeDisk(directory.path).syncDirectory("");
  expect(open).toHaveBeenLastCalledWith(expect.stringContaining(".varve-flush-"), "wx");
  expect(readdirSync(directory.path)).toEqual([]);
  openAsDirectory("EIO");
  await expect(nodeDisk(directory.path).syncDirectory("")).rejects.toMatchObject({ kind: "io" });
});

test("the blocking flush falls back to a new file too", () => {
  using directory = temporary();
  imitate("win32");
  vi.mocked(openSync).mockImplementationOnce(() => {
    throw Object.assign(new Error("EISDIR"), { code: "EISDIR" });
  });
  syncDirectorySync(directory.path);
  expect(openSync).toHaveBeenLastCalledWith(expect.stringContaining(".varve-flush-"), "wx");
  expect(readdirSync(directory.path)).toEqual([]);
});

test("a device's name is escaped on Windows alone", () => {
  const names = ["aux.state", "COM1", "console.state"];
  imitate("linux");
  expect(names.map(usableFileName)).toEqual(names);
  imitate("win32");
  expect(names.map(usableFileName)).toEqual(["+aux.state", "+COM1", "console.state"]);
});

test("on Windows LevelDB's errors are recognised in any language", () => {
  using directory = temporary();
  imitate("win32");
  const cause = Object.assign(new Error("IO error: 000003.log: Fehler.\r\n"), { code: "LEVEL_IO_ERROR" });
  const translate = () => storeError(cause, { directory: "store", path: directory.path }, "write");
  expect(translate()).toMatchObject({ kind: "io" });
  vi.mocked(statfsSync).mockReturnValueOnce({ bsize: 4_096, bavail: 3 });
  expect(translate()).toMatchObject({ kind: "no-space" });
  writeFileSync(join(directory.path, "CURRENT"), "MANIFEST-000002\n");
  expect(translate()).toMatchObject({ name: "CorruptionError" });
});

function useFakeTimers(): void {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
}

/** Makes a function of node:fs fail for a time, as it does on Windows while another program holds the file. */
function holdFor(call, durationMs: number): void {
  const untilMs = performance.now() + durationMs;
  vi.mocked(call).mockImplementation(async () => {
    if (performance.now() < untilMs) throw Object.assign(new Error("operation not permitted"), { code: "EPERM" });
  });
  onTestFinished(() => void vi.mocked(call).mockReset());
}

test.each([
  ["rename", rename],
  ["unlink", unlink],
  ["removeDirectory", rmdir],
])("on Windows, %s waits for a program that holds the file for 5 s", async (method, call) => {
  using directory = temporary();
  imitate("win32");
  useFakeTimers();
  holdFor(call, 5_000);
  const result = Promise.allSettled([nodeDisk(directory.path)[method]("a", "b")]);
  await vi.advanceTimersByTimeAsync(6_000);
  expect(await result).toMatchObject([{ status: "fulfilled" }]);
});

test.each([
  ["win32", 31_000],
  ["linux", 0],
])("on %s, a lasting EPERM fails within %i ms", async (platform, waitMs) => {
  using directory = temporary();
  imitate(platform);
  useFakeTimers();
  holdFor(rename, Number.POSITIVE_INFINITY);
  const result = Promise.allSettled([nodeDisk(directory.path).rename("a", "b")]);
  await vi.advanceTimersByTimeAsync(waitMs);
  expect(await result).toMatchObject([{ reason: { kind: "io", cause: { code: "EPERM" } } }]);
});

test.each(["bun", "deno"])("the garbage collector is not tuned on %s", (runtime) => {
  process.versions[runtime] = "1.0.0";
  onTestFinished(() => void delete process.versions[runtime]);
  useFakeTimers();
  startBufferCollector();
  tuneHeapGrowth();
  expect(vi.getTimerCount()).toBe(0);
});

test("on macOS a metadata write ends with an fsync by Node", async () => {
  using directory = temporary();
  const store = await nodeStores(directory.path)("controller");
  imitate("darwin");
  await store.write([{ type: "put", key: "a", value: new Uint8Array(1) }]);
  await store.close();
  expect(openWithCallback).toHaveBeenCalledExactlyOnceWith(
    join(directory.path, "controller"),
    "r",
    expect.any(Function),
  );
  expect(fsync).toHaveBeenCalledOnce();
});

test("free space counts fragments, not transfer blocks", async () => {
  using directory = temporary();
  const mount = { ...(await statfs(directory.path)), bsize: 1_048_576, frsize: 4_096, blocks: 100, bavail: 10 };
  vi.mocked(statfs).mockResolvedValueOnce({ ...mount, files: 9, ffree: 7 });
  expect(await nodeDisk(directory.path).space()).toEqual({ totalBytes: 409_600, freeBytes: 40_960, freeFiles: 7 });
});

test("EMFILE names the limit to raise", () => {
  expect(diskError(Object.assign(new Error("too many"), { code: "EMFILE" }), "a", "open").message).toContain(
    "ulimit -n",
  );
});

test.skipIf(process.platform === "win32")("the descriptor metrics follow the open files", async () => {
  const metrics = nodeMetrics();
  const read = async (name: string) =>
    Number(new RegExp(`^${name} (\\d+)$`, "m").exec((await metrics.expose()).text)?.[1]);
  const before = await read("process_open_fds");
  const descriptor = openSync(import.meta.filename, "r");
  onTestFinished(() => closeSync(descriptor));
  expect(await read("process_open_fds")).toBe(before + 1);
  expect(await read("process_max_fds")).toBeGreaterThan(before);
});
