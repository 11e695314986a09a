// A store fails or throttles a command, also for longer than its lock lasts.

import { ObjectStoreError } from "@varve/runtime";
import { nodeMetrics } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { createBackup, Repository, removeBackups, verifyBackup } from "../../src/index.ts";
import { MemoryStore, signal, site, values } from "./world.ts";

/** A cluster with one backup, and a second command's repository, which does not share the first one's waits. */
async function withBackup(store: MemoryStore) {
  const source = await site(store);
  await source.run(source.admin.createTopic({ name: "orders", partitions: 1 }));
  await source.run(source.varve.send("orders", values(5)));
  const { manifest } = await source.backUp();
  return { ...source, first: manifest, other: source.openRepository() };
}

/** Returns a hook that throttles two requests for `prefix`: one for 35 s, and the next for ten minutes. */
function throttling(prefix: string) {
  const waitsMs = [35_000, 600_000];
  return (key: string) => {
    if (key.startsWith(prefix) && waitsMs.length > 0)
      throw new ObjectStoreError("unavailable", key, "status 503", { throttleMs: waitsMs.shift() });
  };
}

test("a backup whose chunks are deleted while its manifest waits fails, and leaves no manifest", async () => {
  const store = new MemoryStore();
  await using source = await withBackup(store);
  store.onPut = throttling("backups/");
  const outcome = source.startBackup().catch(String);
  await source.cluster.pass(615_000);
  await source.run(removeBackups(source.other, [source.first.id], signal));
  expect(await source.run(outcome)).toMatch(/is missing or incomplete; repeat the backup$/);
  expect(store.keys("backups/")).toEqual([]);
});

test("a backup whose manifest waits succeeds if its chunks are still there", async () => {
  const store = new MemoryStore();
  await using source = await withBackup(store);
  store.onPut = throttling("backups/");
  const backup = source.startBackup();
  await source.cluster.pass(615_000);
  const { manifest } = await source.run(backup);
  expect(await source.run(verifyBackup(source.repository, manifest, { signal }))).toEqual([]);
});

test("a removal that outwaits its lock does not delete a chunk that a new backup has reused", async () => {
  const store = new MemoryStore();
  await using source = await withBackup(store);
  store.onDelete = throttling("chunks/");
  const outcome = removeBackups(source.repository, [source.first.id], signal).catch(String);
  await source.cluster.pass(615_000);
  const { manifest } = await source.run(createBackup(source.admin.backupCalls, source.other, { signal }));
  await source.cluster.pass(60_000);
  expect(await source.run(verifyBackup(source.other, manifest, { signal }))).toEqual([]);
  expect(await source.run(outcome)).toMatch("the removal lost its lock");
});

test("a verification outlasts half a minute of server errors, and says that it waits", async () => {
  const store = new MemoryStore();
  await using source = await withBackup(store);
  const causes = new Set();
  const repository = new Repository({ ...source.repository.ports, metrics: nodeMetrics() }, ({ cause }) =>
    causes.add(cause),
  );
  const untilMs = source.cluster.now() + 30_000;
  const outage = new ObjectStoreError("unavailable", "chunk", "status 502", { isTransient: true });
  const get = store.get.bind(store);
  store.get = (...range) => (source.cluster.now() < untilMs ? Promise.reject(outage) : get(...range));
  expect(await source.run(verifyBackup(repository, source.first, { signal }))).toEqual([]);
  expect([...causes]).toEqual([outage]);
});
