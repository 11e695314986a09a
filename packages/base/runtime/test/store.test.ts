// The LevelDB store: persistence, ordering and errors.

import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, truncateSync, unlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CorruptionError } from "@varve/model";
import { nodeStores } from "@varve/runtime/node";
import { afterEach, beforeEach, expect, test } from "vitest";

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "varve-store-"));
});
afterEach(() => rmSync(root, { recursive: true }));

test("a batch is intact after the store is reopened", async () => {
  const open = nodeStores(root);
  const store = await open("raft");
  await store.write([
    { type: "put", key: "a", value: new Uint8Array([1, 2, 255]) },
    { type: "put", key: "b", value: new Uint8Array(0) },
    { type: "put", key: "c", value: new Uint8Array([3]) },
  ]);
  await store.write([{ type: "delete", key: "c" }]);
  await store.close();

  const again = await open("raft");
  expect(await again.get("a")).toEqual(new Uint8Array([1, 2, 255]));
  expect(await again.get("b")).toHaveLength(0);
  expect(await again.get("c")).toBeUndefined();
  await again.close();
});

test("entries come in order, from the first key up to and without the last, over many steps of the iterator", async () => {
  const store = await nodeStores(root)("raft");
  const keys = Array.from({ length: 2_500 }, (_, at) => `k${String(at).padStart(5, "0")}`);
  await store.write(keys.map((key) => ({ type: "put", key, value: new Uint8Array([1]) })));
  const seen: string[] = [];
  for await (const [key] of store.entries("k00010", "k02400")) seen.push(key);
  expect(seen).toEqual(keys.slice(10, 2_400));
  for await (const [key] of store.entries("k00010", "k02400")) {
    expect(key).toBe("k00010");
    break;
  }
  await store.close();
});

test("a store that is open elsewhere is locked", async () => {
  const open = nodeStores(root);
  const store = await open("raft");
  await expect(open("raft")).rejects.toMatchObject({ name: "DiskError", kind: "locked", path: "raft" });
  await store.close();
});

test("a key that LevelDB would sort differently is rejected", async () => {
  const store = await nodeStores(root)("raft");
  await expect(store.write([{ type: "put", key: "\u{1F600}", value: new Uint8Array(1) }])).rejects.toThrow(
    "above U+D7FF",
  );
  await store.close();
});

test("a path outside the data directory is rejected", async () => {
  await expect(nodeStores(root)("../elsewhere")).rejects.toMatchObject({ name: "InvariantError" });
});

test("corrupt or missing files fail the open with CorruptionError", async () => {
  for (const corrupt of [unlinkSync, (path: string) => truncateSync(path, 5)]) {
    const open = nodeStores(root);
    const store = await open("raft");
    await store.write([{ type: "put", key: "a", value: new Uint8Array([1]) }]);
    await store.close();
    const manifest = readdirSync(join(root, "raft")).find((name) => name.startsWith("MANIFEST"));
    corrupt(join(root, "raft", manifest!));
    await expect(open("raft")).rejects.toThrow(CorruptionError);
    rmSync(join(root, "raft"), { recursive: true });
  }
});

test.runIf(process.platform === "linux")("a full disk fails with no-space until space is freed", async () => {
  mkdirSync(join(root, "raft"));
  // The file through which a new store names its manifest; /dev/full fails every write with ENOSPC.
  symlinkSync("/dev/full", join(root, "raft", "000001.dbtmp"));
  await expect(nodeStores(root)("raft")).rejects.toMatchObject({ kind: "no-space" });
  await (await nodeStores(root)("raft")).close();
});
