// A redrive's copies reach their own group or queue, and no other reader.

import type { Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";
import kafkajs from "kafkajs";
import { expect, test } from "vitest";

const patiently = { timeout: 60_000 };
const toEnd = { from: "earliest", until: "end" } as const;
const rowOf = (key: unknown, value: unknown) => `${key}=${value}`;

async function kafkaGroup({ kafkaBootstrap }: TestCluster, groupId: string) {
  const kafka = new kafkajs.Kafka({ brokers: kafkaBootstrap, logLevel: kafkajs.logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 50 });
  const rows: string[] = [];
  await consumer.subscribe({ topic: "prices", fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void rows.push(rowOf(message.key, message.value)) });
  return { rows, [Symbol.asyncDispose]: () => consumer.disconnect() };
}

async function start() {
  const cluster = await startCluster({ brokers: 1, kafka: true, config: { "group.initial.rebalance.delay.ms": 0 } });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "prices", partitions: 1, config: { "cleanup.policy": "compact" } });
  const send = (key: string, value: string | null) => varve.send("prices", { key, value });
  await Promise.all([send("a", "old"), send("b", "old")]);
  return { cluster, varve, send, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
}

type Handle = (record: { keyText(): string | null; value: Uint8Array | null; text(): string }) => void;
const failing = { deadLetter: "dead", retry: { attempts: 1 }, onError() {}, ...toEnd };

test.each<[string, (varve: Varve, handle: Handle) => Promise<void>]>([
  ["a group", (varve, handle) => varve.run("prices", { group: "owner", ...failing }, handle)],
  ["a pipeline", (varve, handle) => varve.pipeline({ id: "owner", topics: "prices", ...failing }, handle)],
])("only %s gets its redriven records again", patiently, async (_, run) => {
  await using stage = await start();
  const { cluster, varve, send } = stage;
  await using live = await kafkaGroup(cluster, "live");
  await run(varve, () => {
    throw new Error("a bug");
  });
  await Promise.all([send("a", "new"), send("b", null)]);
  expect(await varve.admin.queues.redrive("owner")).toMatchObject({ redriven: 2 });
  const owned: string[] = [];
  await run(varve, (record) => void owned.push(rowOf(record.keyText(), record.value && record.text())));
  expect(owned).toEqual(["a=new", "b=null", "a=old", "b=old"]);

  // This group's first fetch ends with the copies, and the other's starts with them.
  await using late = await kafkaGroup(cluster, "late");
  await expect.poll(() => late.rows.length, patiently).toBeGreaterThanOrEqual(4);
  await send("c", "last");
  const written = ["a=old", "b=old", "a=new", "b=null", "c=last"];
  await expect.poll(() => [live.rows.at(-1), late.rows.at(-1)], patiently).toEqual(["c=last", "c=last"]);
  expect(live.rows).toEqual(written);
  expect(late.rows).toEqual(written);
  const records = await Array.fromAsync(varve.consume("prices", toEnd));
  expect(records.map((record) => rowOf(record.keyText(), record.value && record.text()))).toEqual(written);
});

test("a group of Kafka clients gets the letters that are redriven for it", patiently, async () => {
  await using stage = await start();
  const { cluster, varve } = stage;
  await using own = await kafkaGroup(cluster, "owner");
  await varve.admin.createTopic({ name: "dead" });
  const headers = { "varve.dlq.group": "owner", "varve.dlq.topic": "prices" };
  await varve.send("dead", { key: "a", value: "failed", headers });
  expect(await varve.admin.queues.redrive("owner", { deadLetterTopic: "dead" })).toMatchObject({ redriven: 1 });
  await expect.poll(() => own.rows, patiently).toEqual(["a=old", "b=old", "a=failed"]);
});
