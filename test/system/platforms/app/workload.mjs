// What a pass writes through the SDK, and what must be there afterwards.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

const codecs = ["gzip", "lz4", "none", "snappy", "zstd"];
const keyCount = 20;
const roundCount = 15;
/** Retention may overtake a reader. */
const skipDeleted = { onOutOfRange: "earliest" };
const compactedValue = (round) => `${round} `.padEnd(4_000, "x");
/** Compressed records exceed 1 MiB, from which readers decompress in pieces. */
const largeValue = (codec) => "".padEnd(codec === "none" ? 900_000 : 1_200_000, `${codec} 0123456789 é`);

export async function readAll(varve, topic, options = {}) {
  const records = [];
  for await (const record of varve.consume(topic, { from: "earliest", until: "end", ...options }))
    records.push({ offset: record.offset, key: record.keyText(), value: record.text() });
  return records;
}

export async function waitUntil(what, isDone) {
  const deadlineMs = Date.now() + 120_000;
  while (!(await isDone())) {
    assert.ok(Date.now() < deadlineMs, `timed out waiting for ${what}`);
    await sleep(300);
  }
}

const sortedKeys = (records) => records.map(({ key }) => key).sort();

/** Uses each codec, a group, a pipeline and a queue. */
export async function useSdk(varve) {
  await createTopic(varve, { name: "orders", partitions: 2 });
  await createTopic(varve, { name: "invoices", partitions: 1 });
  for (const compression of codecs)
    await varve.send("orders", { key: compression, value: largeValue(compression) }, { compression });
  assert.deepEqual(sortedKeys(await readAll(varve, "orders", { group: "billing" })), codecs);
  await varve.pipeline({ id: "invoicing", topics: "orders", until: "end" }, (order, tx) =>
    tx.send("invoices", { key: order.key, value: "due" }),
  );
  await useQueue(varve);
  await checkSdkData(varve);
}

export async function useQueue(varve) {
  const queue = varve.queue("sums");
  const worker = queue.work({ double: (job) => job.data * 2 });
  const job = await queue.add("double", 21);
  assert.equal(await job.result(), 42);
  await worker.close();
}

/** Checks the records, offsets and transactions that `useSdk` has left. */
export async function checkSdkData(varve) {
  const orders = await readAll(varve, "orders");
  assert.deepEqual(sortedKeys(orders), codecs);
  for (const { key, value } of orders) assert.ok(value === largeValue(key), `the ${key} record has changed`);
  assert.deepEqual(sortedKeys(await readAll(varve, "orders", { group: "billing" })), []);
  assert.deepEqual(sortedKeys(await readAll(varve, "invoices")), codecs);
}

/** Makes retention and compaction replace segments while a reader scans them, and deletes a topic. */
export async function useStorage(varve) {
  const topics = {
    compacted: { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "segment.bytes": "100000" },
    retained: { "retention.bytes": "400000", "segment.bytes": "200000" },
    deleted: {},
  };
  for (const [name, config] of Object.entries(topics)) await createTopic(varve, { name, partitions: 1, config });
  let isWritten = false;
  const write = async () => {
    for (let round = 0; round < roundCount; round++) {
      const records = Array.from({ length: keyCount }, (_, key) => ({ key: `${key}`, value: compactedValue(round) }));
      // The broker needs the codecs only for the compacted topic.
      await varve.send("compacted", records, { compression: codecs[round % codecs.length] });
      await Promise.all([varve.send("retained", records), varve.send("deleted", records)]);
    }
    isWritten = true;
  };
  await Promise.all([
    write(),
    waitUntil("retention and compaction", async () => (await isCleaned(varve)) && isWritten),
  ]);
  await varve.admin.deleteTopic("deleted");
  await checkStorageData(varve);
}

async function isCleaned(varve) {
  const compacted = await readAll(varve, "compacted");
  const retained = await readAll(varve, "retained", skipDeleted);
  return compacted[0]?.offset > 0 && retained[0]?.offset > 0;
}

/** Checks the topics that `useStorage` has left. */
export async function checkStorageData(varve) {
  for (const topic of ["compacted", "retained"]) {
    const records = await readAll(varve, topic, skipDeleted);
    assert.ok(records[0].offset > 0, `${topic} still has its first record`);
    assert.equal(records.at(-1).offset, roundCount * keyCount - 1);
    const latest = new Map(records.map(({ key, value }) => [key, value]));
    assert.deepEqual([...latest.values()], Array(keyCount).fill(compactedValue(roundCount - 1)));
  }
  await assert.rejects(varve.admin.describeTopic("deleted"), { code: "UNKNOWN_TOPIC_OR_PARTITION" });
}

/** Repeats a creation whose outcome is unknown, since three emulated nodes are slow enough to lose their controller. */
async function createTopic(varve, spec, attempt = 1) {
  try {
    await varve.admin.createTopic(spec);
  } catch (error) {
    if (attempt > 1 && error.code === "TOPIC_ALREADY_EXISTS") return;
    if (error.outcome !== "unknown" || attempt === 5) throw error;
    await createTopic(varve, spec, attempt + 1);
  }
}
