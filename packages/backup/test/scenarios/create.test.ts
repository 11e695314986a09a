// What a backup uploads, reuses and deletes.

import { ObjectStoreError } from "@varve/runtime";
import { expect, test } from "vitest";
import { createBackup, expiredBackups, findBackup, listBackups, removeBackups, verifyBackup } from "../../src/index.ts";
import { MemoryStore, signal, site, values } from "./world.ts";

const compacted = {
  "cleanup.policy": "compact",
  "segment.bytes": 4_096,
  "min.cleanable.dirty.ratio": 0,
  "segment.ms": 1_000,
};
const cleaning = { config: { "log.cleaner.backoff.ms": 500, "log.retention.check.interval.ms": 500 } };

async function withOrders(store: MemoryStore, options = {}, config = {}) {
  const source = await site(store, options);
  await source.run(source.admin.createTopic({ name: "orders", partitions: 1, config }));
  return { ...source, send: (records) => source.run(source.varve.send("orders", records)) };
}

async function restoredOrders(store: MemoryStore, options = {}) {
  await using target = await site(store, { seed: 2 });
  await target.restore(options);
  return await target.read("orders");
}

test("a later backup reads and uploads only the new records, and an unchanged cluster uploads nothing", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store);
  await source.send(values(100, "x".repeat(1_000)));
  await source.run(source.admin.groups.seek("billing", "latest", { topics: ["orders"] }));
  const first = await source.backUp();
  expect(first.uploadedBytes).toBeGreaterThan(100_000);
  expect((await source.backUp()).uploadedBytes).toBe(0);
  await source.send({ value: "new" });
  let readBytes = 0;
  expect((await source.backUp({ onProgress: ({ bytes }) => (readBytes = bytes) })).uploadedBytes).toBeLessThan(100);
  expect(readBytes).toBeLessThan(1_000);
  expect(await restoredOrders(store)).toHaveLength(101);
  expect(await restoredOrders(store, { id: first.manifest.id })).toHaveLength(100);
});

test("bytes after the end of a chunk fail neither a verification nor a restore", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store);
  await source.send(values(3));
  const { manifest } = await source.backUp();
  const object = store.objects.get(store.keys("chunks/")[0]!)!;
  object.bytes = Uint8Array.of(...object.bytes, 0);
  expect(await source.run(verifyBackup(source.repository, manifest, { signal }))).toEqual([]);
  expect(await restoredOrders(store)).toHaveLength(3);
});

test("many backups of a slow partition keep its chunks few", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store);
  const counts: number[] = [];
  for (const record of values(70)) {
    await source.send(record);
    counts.push((await source.backUp()).manifest.topics[0]!.partitions[0]!.chunks.length);
  }
  expect(Math.max(...counts)).toBe(32);
  expect(await restoredOrders(store)).toEqual(await source.read("orders"));
});

test("a backup that fails leaves no manifest, and the next one reuses its chunks", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store);
  await source.send(values(10));
  store.onPut = (key) => key.startsWith("backups/") && Promise.reject(new ObjectStoreError("unavailable", key, "403"));
  await expect(source.backUp()).rejects.toThrow("403");
  expect([...store.keys("backups/"), ...store.keys("locks/")]).toEqual([]);
  store.onPut = undefined;
  expect((await source.backUp()).uploadedBytes).toBe(0);
  expect(await restoredOrders(store)).toHaveLength(10);
});

test("a throttle paces the copy", async () => {
  await using source = await withOrders(new MemoryStore());
  for (const record of values(20, "x".repeat(10_000))) await source.send(record);
  const startMs = source.cluster.now();
  await source.backUp({ bytesPerSecond: 20_000 });
  expect(Math.round((source.cluster.now() - startMs) / 1_000)).toBe(10);
});

test("a key whose tombstone has come and gone since the last backup stays deleted", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store, cleaning, { ...compacted, "delete.retention.ms": 1_000 });
  await source.send([
    { key: "gone", value: "1" },
    { key: "kept", value: "1" },
  ]);
  await source.backUp();
  await source.send({ key: "gone", value: null });
  for (const record of values(10))
    await source.send({ ...record, key: "other" }).then(() => source.cluster.pass(2_000));
  expect((await source.read("orders")).map(({ key }) => key)).not.toContain("gone");
  await source.backUp();
  expect(await restoredOrders(store)).toEqual(await source.read("orders"));
});

test("a key that is replaced and compacted right after the cut is not lost", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store, cleaning, compacted);
  await source.send({ key: "first", value: "1" });
  const { backupCalls } = source.admin;
  const send = (key, value) => source.varve.send("orders", { key, value });
  let reads = 0;
  // A record arrives during each of the two passes before the cut, so the third read is of what lies just below it.
  const beforeRead = async () => {
    reads += 1;
    if (reads < 3) await send("late", "before the cut");
    if (reads !== 3) return;
    await send("late", "after the cut");
    for (const { value } of values(5)) await source.sleep(2_000).then(() => send("other", value));
  };
  const cluster = {
    onAnyBroker: (...args) => backupCalls.onAnyBroker(...args),
    refresh: (...args) => backupCalls.refresh(...args),
    async onBroker(id, what, ...rest) {
      if (what === "reading records") await beforeRead();
      return backupCalls.onBroker(id, what, ...rest);
    },
  };
  await source.run(createBackup(cluster, source.repository, { signal }));
  expect(await restoredOrders(store)).toContainEqual(expect.objectContaining({ key: "late", value: "after the cut" }));
});

test("chunks of another history of the same cluster and topic are not reused", async () => {
  const store = new MemoryStore();
  // The same seed gives the same ids and epochs, as after a restore of the data directories.
  for (const prefix of ["lost", "kept"]) {
    await using source = await withOrders(store, { startTime: prefix === "lost" ? 1e12 : 2e12 });
    await source.send(values(5, prefix));
    await source.backUp();
  }
  expect(new Set(store.keys("chunks/").map((key) => key.slice(0, key.lastIndexOf("/")))).size).toBe(1);
  expect((await restoredOrders(store)).map(({ value }) => ({ value }))).toEqual(values(5, "kept"));
});

test("a check finds a corrupt chunk, and a full backup is intact again", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store);
  await source.send(values(10));
  const verify = ({ manifest }) => source.run(verifyBackup(source.repository, manifest, { signal }));
  const first = await source.backUp();
  store.objects.get(store.keys("chunks/")[0]!)!.bytes[70] ^= 1;
  expect(await verify(first)).toEqual([expect.stringMatching(/^orders-0, offsets 0 to 9: .* is corrupt/)]);
  expect(await verify(await source.backUp({ isFull: true }))).toEqual([]);
});

test.each([
  ["an ordinary", {}],
  ["a compacted", { "cleanup.policy": "compact" }],
])("a backup replaces a corrupt chunk of %s topic, which repairs the earlier backups", async (_, config) => {
  const store = new MemoryStore();
  await using source = await withOrders(store, {}, config);
  const backups = [];
  for (const prefix of ["a", "b", "c"]) {
    await source.send(values(10, prefix).map(({ value }) => ({ key: value, value })));
    backups.push(await source.backUp());
  }
  const key = store.corrupt(backups[0].manifest, "orders", 10);
  expect(await source.backUp({ trustsStore: true })).toMatchObject({ uploadedBytes: 0, warnings: [] });
  expect(await source.backUp()).toMatchObject({
    uploadedBytes: store.objects.get(key)!.bytes.length,
    warnings: ["orders-0, offsets 10 to 19: the stored object was corrupt, and has been replaced"],
  });
  for (const { manifest } of backups)
    expect(await source.run(verifyBackup(source.repository, manifest, { signal }))).toEqual([]);
});

test.each(["missing", "corrupt"])(
  "a backup does not build on a %s chunk that the log has only in part",
  async (fault) => {
    const store = new MemoryStore();
    await using source = await withOrders(store);
    for (const record of values(4)) await source.send(record);
    const { manifest } = await source.backUp();
    await source.send(values(2));
    await source.backUp();
    const key = store.corrupt(manifest, "orders");
    if (fault === "missing") store.objects.delete(key);
    await source.run(source.admin.deleteRecords("orders", [{ partition: 0, before: 2 }]));
    const { warnings } = await source.backUp();
    expect(warnings).toEqual([expect.stringMatching(`is ${fault}.*this backup does not use it`)]);
    expect((await restoredOrders(store)).map(({ offset }) => offset)).toEqual([2, 3, 4, 5]);
    expect(await source.backUp()).toMatchObject({ uploadedBytes: 0, warnings: [] });
  },
);

test("retention of backups frees only what no other backup needs, and spares other clusters", async () => {
  const store = new MemoryStore();
  await using other = await withOrders(store, { seed: 5 });
  await other.send(values(1));
  const foreign = await other.backUp();
  await using source = await withOrders(store);
  const { repository, run } = source;
  await source.send(values(5));
  const first = await source.backUp();
  await source.send(values(5));
  await source.backUp();
  await run(source.admin.deleteRecords("orders", [{ partition: 0, before: 5 }]));
  const { manifest } = await source.backUp();
  expect(await run(expiredBackups(repository, manifest, 2, signal))).toEqual([first.manifest.id]);
  expect(await run(removeBackups(repository, [first.manifest.id], signal))).toEqual({ freedBytes: 0 });
  const { freedBytes } = await run(
    removeBackups(repository, await run(expiredBackups(repository, manifest, 1, signal)), signal),
  );
  expect(freedBytes).toBe(first.uploadedBytes);
  expect((await run(listBackups(repository, signal))).map(({ id }) => id).sort()).toEqual(
    [foreign.manifest.id, manifest.id].sort(),
  );
  expect(await run(verifyBackup(repository, foreign.manifest, { signal }))).toEqual([]);
  await expect(run(findBackup(repository, undefined, signal))).rejects.toThrow("several clusters");
  expect((await restoredOrders(store, { id: manifest.id })).map(({ offset }) => offset)).toEqual([5, 6, 7, 8, 9]);
});

test("a partial backup succeeds beside a partition without a leader, and restores with its groups", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store, { brokers: 3 });
  const { admin, run } = source;
  await run(admin.createTopic({ name: "logs", partitions: 3, replicationFactor: 1 }));
  await run(source.varve.send("logs", values(3)));
  await run(admin.groups.seek("billing", "latest", { topics: ["logs"] }));
  const whole = (await source.backUp()).manifest;
  await source.send(values(5));
  await run(admin.groups.seek("billing", "latest", { topics: ["orders"] }));
  source.cluster.kill(3, "power");
  await source.cluster.pass(15_000);
  const interruption = new AbortController();
  const onWait = (cause) => interruption.abort(new Error(cause));
  await expect(source.backUp({ signal: interruption.signal, onWait })).rejects.toThrow(/logs-\d has no leader/);
  await expect(source.backUp({ topics: "odrers" })).rejects.toThrow("no topic matches odrers");
  await expect(source.backUp({ topics: "!__transaction_state" })).rejects.toThrow("to keep transactions whole");
  const { manifest, warnings } = await source.backUp({ topics: "!logs,!lgos" });
  expect(warnings).toEqual(["no topic matches !lgos"]);
  expect(await run(listBackups(source.repository, signal))).toMatchObject([
    { topicCount: 2, partial: undefined },
    { topicCount: 1, partial: { pattern: "!logs,!lgos", omittedTopics: ["logs"] } },
  ]);
  const formatOf = ({ id }) => store.objects.get(`backups/${id}`)!.bytes[5];
  expect({ whole: formatOf(whole), partial: formatOf(manifest) }).toEqual({ whole: 1, partial: 2 });

  await using target = await site(store, { seed: 2 });
  await expect(target.restore()).rejects.toThrow(`so name one; the latest whole one is ${whole.id}`);
  const { plan } = await target.run(target.prepare({ id: manifest.id }));
  expect(plan.warnings).toEqual([expect.stringMatching(/is partial.* lacks logs;/)]);
  await target.restore({ id: manifest.id });
  await target.restore({ topic: "logs" });
  expect(await target.read("orders")).toHaveLength(5);
  expect(await target.read("logs")).toHaveLength(3);
  expect(await target.run(target.admin.groups.offsets("billing"))).toMatchObject([{ offset: 5 }]);
});

test("an internal topic is left out only by its exact name", async () => {
  await using source = await withOrders(new MemoryStore());
  await source.run(source.admin.groups.seek("billing", "latest", { topics: ["orders"] }));
  const namesOf = async (topics) => (await source.backUp({ topics })).manifest.topics.map(({ name }) => name);
  expect(await namesOf("orders,!_*")).toEqual(["__consumer_offsets", "orders"]);
  expect(await namesOf("!__consumer_offsets")).toEqual(["orders"]);
});

test("partial backups expire only their own kind, even once the other topics are deleted", async () => {
  await using source = await withOrders(new MemoryStore());
  const { admin, run } = source;
  const backUp = async (topics) => (await source.cluster.pass(10).then(() => source.backUp({ topics }))).manifest;
  const expired = (latest, keep) => run(expiredBackups(source.repository, latest, keep, signal));
  await run(admin.createTopic({ name: "logs", partitions: 1 }));
  const [whole, ofLogs, first] = [await backUp("*"), await backUp("logs"), await backUp("orders")];
  await run(admin.deleteTopic("logs"));
  const second = await backUp("orders");
  expect(await expired(second, 1)).toEqual([first.id]);
  expect(await expired(second, 2)).toEqual([]);
  const latest = await backUp(undefined);
  expect(await expired(latest, 2)).toEqual([]);
  expect(await expired(latest, 1)).toEqual([whole, ofLogs, first, second].map(({ id }) => id));
});

test("a cluster that is installed again with the same id expires no backup of its predecessor, and cannot restore one", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store);
  const { manifest } = await source.backUp();
  await source.run(
    source.repository.putManifest(
      { ...manifest, id: "20200101T000000000Z-0000", installationId: "the predecessor's" },
      signal,
    ),
  );
  expect(await source.run(expiredBackups(source.repository, manifest, 1, signal))).toEqual([]);
  await expect(source.restore()).rejects.toThrow("several clusters");
  await expect(source.restore({ id: "20200101T000000000Z-0000" })).rejects.toThrow("another cluster.id");
});

test("nothing is deleted while a backup runs, until its lock has lapsed", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store);
  await source.send(values(5));
  const { manifest } = await source.backUp();
  store.objects.set(`locks/use-${"A".repeat(22)}`, { bytes: new Uint8Array(1), modifiedMs: source.cluster.now() });
  await expect(source.run(removeBackups(source.repository, [manifest.id], signal))).rejects.toThrow("is running");
  expect(store.keys("backups/")).toHaveLength(1);
  await source.cluster.pass(601_000);
  await source.run(removeBackups(source.repository, [manifest.id], signal));
  expect(store.keys("")).toEqual([]);
});

test("a lock that a timed-out write brings back after its release holds up no removal", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store);
  const late = Promise.withResolvers();
  store.onPut = (key) => {
    store.onPut = undefined;
    const { clock } = source.repository.ports;
    const timedOut = Promise.withResolvers();
    clock.setTimer(5_000, () => timedOut.reject(new ObjectStoreError("unavailable", key, "timed out")));
    late.resolve(key);
    return timedOut.promise;
  };
  const { manifest } = await source.backUp();
  expect(store.keys("locks/use-")).toEqual([]);
  store.objects.set(await late.promise, { bytes: new Uint8Array(1), modifiedMs: source.cluster.now() });
  expect(store.keys("locks/use-")).toHaveLength(1);
  await source.run(removeBackups(source.repository, [manifest.id], signal));
  expect(store.keys("backups/")).toEqual([]);
  await source.cluster.pass(601_000);
  await source.run(removeBackups(source.repository, [], signal));
  expect(store.keys("")).toEqual([]);
});

test("a lock whose first write is applied after the command has failed holds up no removal", async () => {
  const store = new MemoryStore();
  await using source = await withOrders(store);
  const { manifest } = await source.backUp();
  let late = "";
  store.onPut = (key) => {
    if (!key.startsWith("locks/use-")) return undefined;
    late = key;
    return Promise.reject(new ObjectStoreError("unavailable", key, "timed out"));
  };
  await expect(source.backUp()).rejects.toThrow("timed out");
  store.objects.set(late, { bytes: new Uint8Array(1), modifiedMs: source.cluster.now() });
  await source.run(removeBackups(source.repository, [manifest.id], signal));
  expect(store.keys("backups/")).toEqual([]);
});

test("an older backup's retention spares a newer one, and other programs' objects are neither listed nor deleted", async () => {
  const store = new MemoryStore();
  const foreign = ["backups/db.sql", "chunks/part-1", "locks/terraform"];
  for (const key of foreign) store.objects.set(key, { bytes: new Uint8Array(1), modifiedMs: 0 });
  await using source = await withOrders(store);
  const [older, newer] = [await source.backUp(), await source.cluster.pass(10).then(source.backUp)];
  expect(await source.run(expiredBackups(source.repository, older.manifest, 1, signal))).toEqual([]);
  await source.run(removeBackups(source.repository, [older.manifest.id, newer.manifest.id, "db.sql"], signal));
  expect(store.keys("")).toEqual(foreign);
});

test("health warns of an overdue backup, also after a restart, but not before the first one", async () => {
  await using source = await withOrders(new MemoryStore(), { brokers: 3 });
  const { admin, cluster, run } = source;
  const findings = async () => (await run(admin.describeHealth())).findings;
  const setLimit = (value) => run(admin.settings.alter({ set: { "backup.max.age.ms": value } }));
  await setLimit("10s");
  await cluster.pass(11_000);
  expect(await findings()).toEqual([]);
  await source.backUp();
  expect(await findings()).toEqual([]);
  for (const node of [1, 2, 3]) cluster.kill(node, "power");
  await Promise.all([1, 2, 3].map((node) => cluster.restart(node)));
  await cluster.pass(11_000);
  expect(await findings()).toMatchObject([{ kind: "backup-overdue", severity: "warning" }]);
  await setLimit(0);
  expect(await findings()).toEqual([]);
  await setLimit("10s");
  await source.backUp({ topics: "orders" });
  expect(await findings()).toEqual([]);
});
