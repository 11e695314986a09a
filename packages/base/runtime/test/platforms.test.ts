// Platform differences of the Node ports. Windows and macOS are imitated by mocks, not run.

import { closeSync, mkdtempDisposableSync, openSync } from "node:fs";
import { open, statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { diskError } from "../src/node/disk-error.ts";
import { nodeDisk, nodeMetrics, nodeStores } from "../src/node/index.ts";

vi.mock("node:fs/promises", { spy: true });

function imitate(platform: NodeJS.Platform): void {
  const spy = vi.spyOn(process, "platform", "get").mockReturnValue(platform);
  onTestFinished(() => spy.mockRestore());
  vi.mocked(open).mockClear();
}

const temporary = () => mkdtempDisposableSync(join(tmpdir(), "varve-platform-"));

test("on Windows no directory is opened for an fsync", async () => {
  using directory = temporary();
  imitate("win32");
  await nodeDisk(directory.path).syncDirectory("");
  expect(open).not.toHaveBeenCalled();
});

test("on macOS a metadata write ends with an fsync by Node", async () => {
  using directory = temporary();
  const store = await nodeStores(directory.path)("controller");
  imitate("darwin");
  await store.write([{ type: "put", key: "a", value: new Uint8Array(1) }]);
  await store.close();
  expect(open).toHaveBeenCalledExactlyOnceWith(join(directory.path, "controller"), "r");
});

test("free space counts fragments, not transfer blocks", async () => {
  using directory = temporary();
  const mount = { ...(await statfs(directory.path)), bsize: 1_048_576, frsize: 4_096, blocks: 100, bavail: 10 };
  vi.mocked(statfs).mockResolvedValueOnce(mount);
  expect(await nodeDisk(directory.path).space()).toEqual({ totalBytes: 409_600, freeBytes: 40_960 });
});

test("EMFILE names the limit to raise", () => {
  expect(diskError(Object.assign(new Error("too many"), { code: "EMFILE" }), "a", "open").message).toContain(
    "ulimit -n",
  );
});

test("the descriptor metrics follow the open files", async () => {
  const metrics = nodeMetrics();
  const read = async (name: string) =>
    Number(new RegExp(`^${name} (\\d+)$`, "m").exec((await metrics.expose()).text)?.[1]);
  const before = await read("process_open_fds");
  const descriptor = openSync(import.meta.filename, "r");
  onTestFinished(() => closeSync(descriptor));
  expect(await read("process_open_fds")).toBe(before + 1);
  expect(await read("process_max_fds")).toBeGreaterThan(before);
});
