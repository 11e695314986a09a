// The requests that a backup and a restore send, and what they do about a bad response.

import { expect, test } from "vitest";
import { createBackup, Restore } from "../../src/index.ts";
import { MemoryStore, signal, site } from "./world.ts";

/** A site's backup calls, with one method of the brokers wrapped by `intercept`. */
function intercepted({ admin: { backupCalls } }, method: string, intercept) {
  const wrap = (api) => ({
    ...api,
    [method]: (request, within) => intercept(request, (sent = request) => api[method](sent, within)),
  });
  return {
    refresh: (within) => backupCalls.refresh(within),
    onAnyBroker: (...args) => backupCalls.onAnyBroker(...args),
    onBroker: (id, what, call, outer) =>
      backupCalls.onBroker(id, what, (api, within) => call(wrap(api), within), outer),
  };
}

/** With this throttle, a request holds one batch of `filledSite`. */
const bytesPerSecond = 100_000;

async function filledSite(store: MemoryStore, partitions: number, batchCount: number) {
  const source = await site(store);
  await source.run(source.admin.createTopic({ name: "orders", partitions }));
  const records = Array.from({ length: partitions }, (_, partition) => ({ partition, value: "v".repeat(10_000) }));
  for (let count = 0; count < batchCount; count++) await source.run(source.varve.send("orders", records));
  return source;
}

test.each([
  ["offset", 7],
  ["length", 9],
  ["leader epoch", 15],
  ["record", 500],
])("a mapped batch with a corrupt %s is read again with the leader's checks", async (_, position) => {
  await using source = await filledSite(new MemoryStore(), 1, 3);
  const reads: string[] = [];
  const cluster = intercepted(source, "readBatches", async ({ fromOffset, mayMap }, send) => {
    const bytes = (await send()).slice();
    reads.push(`${fromOffset} ${mayMap ? "mapped" : "checked"}`);
    if (mayMap && fromOffset === 1) bytes[position] ^= 1;
    return bytes;
  });
  await source.run(createBackup(cluster, source.repository, { signal, bytesPerSecond }));
  expect(reads).toEqual(["0 checked", "1 mapped", "1 checked", "2 mapped"]);
  await source.restore({ topic: "orders", name: "copy" });
  expect(await source.read("copy")).toEqual(await source.read("orders"));
});

test.each([2, 3])("a restore sends batch %i of 3 again if the leader lost it before its commit", async (lost) => {
  await using source = await filledSite(new MemoryStore(), 1, 3);
  await source.backUp();
  let batchCount = 0;
  const cluster = intercepted(source, "restoreBatches", async ({ batches }, send) =>
    batches.length > 0 && ++batchCount === lost ? lost : send(),
  );
  const options = { signal, bytesPerSecond, topic: "orders", name: "copy" };
  await source.run(Restore.prepare(cluster, source.repository, options).then((restore) => restore.run()));
  expect(await source.read("copy")).toEqual(await source.read("orders"));
});

test("a restore fills 32 small partitions at once, and its progress reaches the total", async () => {
  await using source = await filledSite(new MemoryStore(), 40, 1);
  await source.backUp();
  const open = new Set<number>();
  let openCountMax = 0;
  const cluster = intercepted(source, "restoreBatches", async ({ id, startOffset }, send) => {
    openCountMax = Math.max(openCountMax, open.add(id.partition).size);
    const end = await send();
    if (startOffset !== undefined) open.delete(id.partition);
    return end;
  });
  const reports: unknown[] = [];
  const options = { signal, topic: "orders", name: "copy", onProgress: (progress) => reports.push(progress) };
  const restore = await source.run(Restore.prepare(cluster, source.repository, options));
  await source.run(restore.run());
  expect(openCountMax).toBe(32);
  expect(reports.at(-1)).toEqual({ step: "restoring", bytes: restore.bytes, totalBytes: restore.bytes });
});
