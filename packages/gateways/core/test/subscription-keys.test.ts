// Subscriptions to one key: what they deliver, and what they cost.

import { partitionOfKey } from "@varve/client";
import { encodeUtf8 } from "@varve/model";
import { expect, onTestFinished, test, vi } from "vitest";
import { Subscription } from "../src/subscriptions/subscription.ts";
import { numbers, startRig } from "./subscription-rig.ts";

async function setUp(isIndexed: boolean, partitions: number, cacheBytes?: number) {
  const rig = await startRig({ cacheBytes });
  if (isIndexed) rig.indexed.add("orders");
  await rig.change(rig.varve.admin.createTopic({ name: "orders", partitions, config: { "key.index": isIndexed } }));
  const send = (key: string, ...values: string[]) =>
    rig.cluster.run(
      rig.varve.send(
        "orders",
        values.map((value) => ({ key, value })),
      ),
    );
  return { ...rig, send };
}

const key = encodeUtf8("a");

test.for([true, false])("records wake only the subscribers of their key (index: %s)", async (isIndexed) => {
  const { listen, send, settle, metric, cluster } = await setUp(isIndexed, 3);
  const listeners = [];
  for (const name of numbers(0, 200)) listeners.push(await listen({ key: encodeUtf8(name) }));
  await settle();
  const step = vi.spyOn(Subscription.prototype, "step");
  onTestFinished(() => step.mockRestore());
  for (const value of numbers(0, 100)) await send("busy", value);
  expect(step).toHaveBeenCalledTimes(0);

  // The records of other keys have left the cache, and an idle subscriber has no need for them.
  await cluster.run(cluster.pass(12_000));
  for (const name of numbers(0, 200)) await send(name, `for ${name}`);
  await settle();
  expect(listeners.map(({ values }) => values)).toEqual(numbers(0, 200).map((name) => [`for ${name}`]));
  expect(metric("catch_up_reads_total")).toBe(0);
});

test("the keepalive of an idle subscriber moves its cursor past other keys", async () => {
  const { listen, send, cluster } = await setUp(true, 1);
  const listener = await listen({ key });
  await send("b", ...numbers(0, 9));
  await cluster.run(cluster.pass(16_000));
  expect(listener.cursor).toMatch(/\.9$/);
});

test.for([true, false])("resuming and stalling lose and repeat nothing (index: %s)", async (isIndexed) => {
  const { listen, send, settle, cluster } = await setUp(isIndexed, 2, 4_000);
  const values: string[] = [];
  let listener = await listen({ key }, { credit: 2 });
  for (const [at, value] of numbers(0, 120).entries()) {
    await send("a", value);
    await send(`other ${at % 5}`, ...numbers(0, at % 7), "x");
    if (at % 4 === 0) listener.grant(at % 9);
    if (at % 31 === 0) await cluster.run(cluster.pass(16_000));
    if (at % 11 !== 0) continue;
    listener.close();
    values.push(...listener.values);
    listener = await listen({ key, cursor: listener.cursor }, { credit: 3 });
  }
  listener.grant(1_000);
  await settle();
  expect([...values, ...listener.values]).toEqual(numbers(0, 120));
});

test("a history is read through the index, and hides nothing from other subscribers", async () => {
  const { listen, send, settle, metric } = await setUp(true, 1);
  for (const value of numbers(0, 3)) {
    await send("a", value);
    for (let batch = 0; batch < 10; batch += 1) await send("b", "x".repeat(200_000));
  }
  const listener = await listen({ key, start: "earliest" });
  await settle();
  expect(listener.values).toEqual(numbers(0, 3));
  expect(metric("cache_bytes")).toBeLessThan(300_000);
  const whole = await listen({ start: "earliest" });
  await settle();
  expect(whole.records).toHaveLength(33);
});

test("a search without an index is charged for the records that it reads", async () => {
  const { listen, send, settle } = await setUp(false, 1);
  await send("b", "x".repeat(100_000));
  let charged = 0;
  const charge = (bytes: number) => {
    charged += bytes;
  };
  await listen({ key, start: "earliest" }, { fetchQuota: { bytesPerSecond: 1e9, charge, delayMs: () => 0 } });
  await settle();
  expect(charged).toBeGreaterThan(100_000);
});

test("a subscriber follows its key to another partition, once the index is off and the topic grows", async () => {
  const { listen, send, settle, change, varve, indexed } = await setUp(true, 1);
  const listener = await listen({ key });
  await send("a", "before");
  indexed.clear();
  await change(varve.admin.alterConfigs("orders", { set: { "key.index": false } }));
  const partitions = [2, 3, 4, 5].find((count) => partitionOfKey(key, count) !== 0)!;
  await change(varve.admin.createPartitions("orders", partitions, { force: true }));
  await settle();
  await send("a", "after");
  await settle();
  expect(listener.records.map(({ partition }) => partition)).toEqual([0, partitionOfKey(key, partitions)]);
});
