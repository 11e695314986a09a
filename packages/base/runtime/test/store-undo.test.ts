// The store on macOS, imitated on a real LevelDB: a power loss may spoil whatever LevelDB has rewritten
// since the last flush of the drive.

import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Level } from "level";
import { beforeEach, expect, test, vi } from "vitest";
import { nodeStores } from "../src/node/store.ts";
import { syncDirectory } from "../src/node/sync-directory.ts";

vi.mock("../src/node/sync-directory.ts");

let root: string;
let live: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "varve-undo-"));
  live = join(root, "live");
  const platform = vi.spyOn(process, "platform", "get").mockReturnValue("darwin");
  return () => {
    platform.mockRestore();
    vi.mocked(syncDirectory).mockReset();
    rmSync(root, { recursive: true });
  };
});

const put = (key: string, bytes = 1) => [{ type: "put" as const, key, value: new Uint8Array(bytes) }];
const copyLive = (target: string) =>
  cpSync(live, target, { recursive: true, filter: (path) => !path.endsWith("LOCK") });

async function keysIn(directory: string) {
  const store = await nodeStores(directory)("store");
  const keys = await Array.fromAsync(store.entries("", "z"), ([key]) => key);
  await store.close();
  return keys;
}

test("a power loss before any flush keeps every acknowledged write, through opens and compactions", async () => {
  const acknowledged: string[] = [];
  const crashes: { directory: string; keys: string[]; hasLostTables: boolean }[] = [];
  let flushed: string[] = [];
  vi.mocked(syncDirectory).mockImplementation(async () => {
    const directory = join(root, `crash-${crashes.length}`);
    copyLive(directory);
    const names = readdirSync(join(directory, "store"));
    const newTables = names.filter((name) => name.endsWith(".ldb") && !flushed.includes(name));
    for (const name of newTables) truncateSync(join(directory, "store", name));
    crashes.push({ directory, keys: [...acknowledged], hasLostTables: newTables.length > 0 });
    flushed = names;
  });
  for (const sizes of [[1], [17_000_000, 1]]) {
    const store = await nodeStores(live)("store");
    for (const bytes of sizes) {
      const key = `k${acknowledged.length}`;
      await store.write(put(key, bytes));
      acknowledged.push(key);
    }
    await store.close();
  }
  vi.mocked(syncDirectory).mockReset();

  expect(readdirSync(live)).toEqual(["store"]);
  // One is the second open, and the other the compaction after the large write.
  expect(crashes.filter(({ hasLostTables }) => hasLostTables)).toHaveLength(2);
  for (const { directory, keys } of crashes) {
    expect(await keysIn(directory), directory).toEqual(expect.arrayContaining(keys));
    expect(readdirSync(directory)).toEqual(["store"]);
  }
});

test.each([0, 1])("a copy does not replace what an older release has written, after %i restarts", async (restarts) => {
  const crashed = join(root, "crashed");
  vi.mocked(syncDirectory).mockImplementation(async () => {
    if (existsSync(join(live, "store.undo"))) copyLive(crashed);
  });
  await keysIn(live);
  const older = new Level(join(crashed, "store"));
  await older.put("later", "1");
  await older.close();
  if (restarts > 0) await older.open().then(() => older.close());
  expect(readdirSync(crashed)).toContain("store.undo");
  expect(await keysIn(crashed)).toEqual(["later"]);
});
