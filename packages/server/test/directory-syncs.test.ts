// Which directories a put into a directory store syncs.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, sep } from "node:path";
import { bodyOf } from "@varve/runtime";
import { syncDirectory } from "@varve/runtime/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { DirectoryStore } from "../src/node/object-store/directory-store.ts";

vi.mock("@varve/runtime/node", () => ({ syncDirectory: vi.fn(async () => {}), retryWhileHeld: (call) => call() }));

test("a put skips only the parents that an earlier object has kept durable", async () => {
  const root = mkdtempSync(join(tmpdir(), "varve-objects-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const store = new DirectoryStore({ root, usedFile: undefined });
  const syncedBy = async (key: string) => {
    const sync = vi.mocked(syncDirectory).mockClear();
    await store.put(key, bodyOf(Uint8Array.of(1)));
    return sync.mock.calls.map(([path]) => relative(root, path).replaceAll(sep, "/"));
  };
  await syncedBy("first");
  expect(await syncedBy("a/10/x")).toEqual(["", "a", "a/10"]);
  expect(await syncedBy("a/10/y")).toEqual(["a/10"]);
  expect(await syncedBy("a/1/x")).toEqual(["a", "a/1"]);
  rmSync(join(root, "a"), { recursive: true });
  expect(await syncedBy("a/1/y")).toEqual(["", "a", "a/1"]);
});
