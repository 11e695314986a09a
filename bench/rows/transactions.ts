// What transactions cost a producer, and their latency against Kafka's.

import type { Varve } from "@varve/client";
import { jobValue, partitionCount } from "../delivery/jobs.ts";
import { startKafka } from "../delivery/kafka.ts";
import { pairedRow } from "../delivery/paired-row.ts";
import type { Row } from "../row.ts";

const commitIntervalMs = 100;
const oneRecord = { value: jobValue, partition: 0 };

interface Writer {
  post(topic: string, record: { readonly value: Uint8Array }): boolean;
  ready(): Promise<void>;
}

/** Writes as fast as possible for `durationMs`. @returns the record count. */
async function write(writer: Writer, topic: string, durationMs: number): Promise<number> {
  let count = 0;
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    for (let at = 0; at < 256; at++, count++) if (!writer.post(topic, { value: jobValue })) await writer.ready();
    await new Promise(setImmediate);
  }
  return count;
}

async function onNewTopic(varve: Varve, topic: string, load: () => Promise<number>): Promise<number> {
  await varve.admin.createTopic({ name: topic, partitions: partitionCount });
  const figure = await load();
  await varve.admin.deleteTopic(topic);
  return figure;
}

async function perSecond(load: (startMs: number) => Promise<number>): Promise<number> {
  const startMs = performance.now();
  return (1_000 * (await load(startMs))) / (performance.now() - startMs);
}

async function medianMs(count: number, call: () => Promise<unknown>): Promise<number> {
  const times: number[] = [];
  while (times.length < count) {
    const startMs = performance.now();
    await call();
    times.push(performance.now() - startMs);
  }
  return times.sort((one, other) => one - other)[count >> 1]!;
}

/** The median time of back-to-back transactions of one record. */
function commitMs(varve: Varve, topic: string, count: number): Promise<number> {
  return onNewTopic(varve, topic, () => medianMs(count, () => varve.transaction((tx) => tx.send(topic, oneRecord))));
}

export const transactionProduce: Row = pairedRow(
  "txn-produce",
  `SDK, 1 KiB records, one broker with fsync: a commit every ${commitIntervalMs} ms against no transactions`,
  { unit: "records/s", goal: { kind: "ratio at least", ratio: 0.85 } },
  async ({ varve, isQuick }) => {
    const durationMs = isQuick ? 300 : 2_000;
    async function inTransactions(topic: string, startMs: number): Promise<number> {
      let count = 0;
      while (performance.now() < startMs + durationMs)
        count += await varve.transaction((tx) => write(tx, topic, commitIntervalMs));
      return count;
    }
    async function plain(topic: string): Promise<number> {
      await using producer = varve.producer();
      return await write(producer, topic, durationMs);
    }
    return [
      (topic) => onNewTopic(varve, topic, () => perSecond((startMs) => inTransactions(topic, startMs))),
      (topic) => onNewTopic(varve, topic, () => perSecond(() => plain(topic))),
    ];
  },
);

export const transactionCommit: Row = pairedRow(
  "txn-commit",
  "back-to-back transactions of one 1 KiB record, one broker with fsync: the SDK against Java on Kafka",
  { unit: "ms, p50", goal: { kind: "ratio at most", ratio: 1 } },
  async ({ varve, directory, resources, isQuick }) => {
    const java = await startKafka(directory, resources);
    const count = isQuick ? 20 : 200;
    return [(topic) => commitMs(varve, topic, count), (topic) => java("commit", topic, count)];
  },
);

export const transactionSingle: Row = pairedRow(
  "txn-single",
  "back-to-back transactions of one 1 KiB record against plain sends of it: the SDK on one broker with fsync",
  { unit: "ms, p50", goal: { kind: "ratio at most", ratio: 2.5 } },
  async ({ varve, isQuick }) => {
    const count = isQuick ? 20 : 1_000;
    return [
      (topic) => commitMs(varve, topic, count),
      (topic) => onNewTopic(varve, topic, () => medianMs(count, () => varve.send(topic, oneRecord))),
    ];
  },
);
