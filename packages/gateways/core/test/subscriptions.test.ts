// What a subscription delivers, how subscribers share reads, and what a slow one costs.

import { toOffset } from "@varve/client";
import { expect, test } from "vitest";
import { numbers, startRig } from "./subscription-rig.ts";

test("subscribers start at the end, the start, an offset or a time", async () => {
  const { create, cluster, varve, send, listen, settle } = await startRig();
  await create("orders", 2);
  const now = varve.raw.ports.clock.wallMs();
  for (const at of [0, 1, 2])
    await cluster.run(varve.send("orders", { value: `${at}`, partition: 0, timestamp: now - 100 + at }));
  const listeners = [
    await listen({ start: "latest" }),
    await listen({ start: "earliest" }),
    await listen({ start: { offset: 2 } }),
    await listen({ start: { timestamp: now - 99 } }),
    await listen({ start: { offsets: new Map([[1, 0]]) } }),
  ];
  await send("orders", ["3"]);
  await send("orders", ["x"], 1);
  await settle();
  expect(listeners.map(({ values }) => values.sort().join(""))).toEqual(["3x", "0123x", "23x", "123x", "x"]);
});

test("200 subscribers share the live read, the catch-up read and the records", async () => {
  const { create, send, listen, settle, metric } = await startRig();
  await create("orders");
  await send("orders", numbers(0, 10));
  const listeners = await Promise.all(Array.from({ length: 200 }, () => listen({ start: "earliest" })));
  await send("orders", numbers(10, 20));
  await settle();
  expect(listeners[0]!.values).toEqual(numbers(0, 20));
  expect(new Set(listeners.flatMap(({ records }) => records)).size).toBe(20);
  expect([metric("records_total"), metric("topics"), metric("catch_up_reads_total")]).toEqual([4_000, 1, 1]);
  for (const listener of listeners) listener.close();
  await settle();
  expect([metric("subscriptions"), metric("topics"), metric("cache_bytes")]).toEqual([0, 0, 0]);
});

test("a subscriber without credit holds no records, and catches up from the log", async () => {
  const { create, send, listen, settle, metric } = await startRig({ cacheBytes: 200_000 });
  await create("orders");
  const [fast, slow] = [await listen({}), await listen({}, { credit: 3 })];
  for (let at = 0; at < 3_000; at += 100) await send("orders", numbers(at, at + 100));
  await settle();
  expect([fast.values, slow.values]).toEqual([numbers(0, 3_000), numbers(0, 3)]);
  expect(metric("cache_bytes")).toBeLessThanOrEqual(200_000);
  expect(metric("catch_up_reads_total")).toBe(0);
  slow.grant(Number.POSITIVE_INFINITY);
  await send("orders", ["3000"]);
  await settle();
  expect([slow.values, slow.notices]).toEqual([numbers(0, 3_001), []]);
});

test("a new subscriber does not wait for a backlog that no other has asked for", async () => {
  const { create, send, listen, settle, metric } = await startRig();
  await create("orders");
  const stalled = await listen({}, { credit: 0 });
  for (let at = 0; at < 5_000; at += 500) await send("orders", numbers(at, at + 500));
  const fresh = await listen({});
  await send("orders", ["5000"]);
  await settle();
  expect(fresh.values).toEqual(["5000"]);
  expect(metric("cache_bytes")).toBeLessThan(1_000 * 500);
  stalled.grant(Number.POSITIVE_INFINITY);
  await settle();
  expect(stalled.values).toEqual(numbers(0, 5_001));
});

test("records of open and aborted transactions are not delivered", async () => {
  const { create, cluster, varve, send, listen, settle } = await startRig();
  await create("orders");
  const listener = await listen({});
  const [stored, decided] = [Promise.withResolvers<unknown>(), Promise.withResolvers<never>()];
  const aborted = varve.transaction(async (tx) => {
    stored.resolve(await tx.send("orders", { value: "aborted" }));
    await decided.promise;
  });
  await cluster.run(stored.promise);
  await send("orders", ["plain"]);
  await settle();
  expect(listener.values).toEqual([]);
  decided.reject(new Error("abort"));
  await expect(cluster.run(aborted)).rejects.toThrow("abort");
  await cluster.run(varve.transaction((tx) => tx.send("orders", { value: "committed" })));
  await settle();
  expect(listener.values).toEqual(["plain", "committed"]);
});

test("a filter that drops everything still moves the cursor, and is charged to the quota", async () => {
  const { create, send, listen, settle } = await startRig();
  await create("orders");
  let charged = 0;
  const charge = (bytes: number) => {
    charged += bytes;
  };
  const filtered = await listen(
    { filter: "text == 'never'" },
    { fetchQuota: { bytesPerSecond: 1e9, charge, delayMs: () => 0 } },
  );
  await send("orders", ["x".repeat(1_000), "y"]);
  await settle();
  expect(filtered.values).toEqual([]);
  expect(charged).toBeGreaterThan(1_000);
  await send("orders", ["z"]);
  const resumed = await listen({ cursor: filtered.cursor });
  await settle();
  expect(resumed.values).toEqual(["z"]);
});

test("retention that overtakes a subscriber, a cursor or the live read is reported as a gap", async () => {
  const { create, cluster, varve, send, listen, settle } = await startRig();
  await create("orders");
  const stalled = await listen({}, { credit: 1 });
  for (const value of numbers(0, 6)) await send("orders", [value.padEnd(200_000)]);
  await cluster.run(varve.admin.deleteRecords("orders", [{ partition: 0, before: toOffset(5) }]));
  await cluster.run(cluster.pass(11_000));
  const resumed = await listen({ cursor: stalled.cursor });
  stalled.grant(10);
  await send("orders", ["6"]);
  await settle();
  expect(resumed.notices).toEqual([
    { kind: "gap", topic: "orders", partition: 0, from: 1, to: 5, reason: "retention" },
  ]);
  expect(stalled.notices).toEqual(resumed.notices);
  expect(stalled.records.map(({ offset }) => offset)).toEqual([0, 5, 6]);
});

test("sample bounds the rate, keeps up with the newest records, and accounts for every offset", async () => {
  const { create, cluster, send, listen, settle } = await startRig();
  await create("orders");
  const sampled = await listen({ sample: 100 });
  for (let at = 0; at < 20_000; at += 1_000) {
    await send("orders", numbers(at, at + 1_000));
    await cluster.run(cluster.pass(50));
  }
  await settle();
  expect(sampled.records.length).toBeLessThan(400);
  expect(sampled.values.at(-1)).toBe("19999");
  const skipped = sampled.notices.reduce(
    (sum, gap) => sum + (gap.kind === "gap" && gap.reason === "sample" ? gap.to - gap.from : 0),
    0,
  );
  expect(sampled.records.length + skipped).toBe(20_000);
});

test.each([1, 2, 3])("subscribers that stall and resume miss nothing while brokers fail (seed %i)", async (seed) => {
  const { create, cluster, send, listen, settle } = await startRig({ brokers: 3, cacheBytes: 20_000, seed });
  await create("orders", 3);
  const [steady, bursty] = [await listen({}), await listen({}, { credit: 0 })];
  const incarnations = [await listen({}, { credit: 25 })];
  for (let round = 0; round < 12; round += 1) {
    const node = 1 + ((seed + (round >> 2)) % 3);
    if (round % 4 === 1) cluster.kill(node, "power");
    if (round % 4 === 3) await cluster.run(cluster.restart(node));
    await Promise.all([0, 1, 2].map((partition) => send("orders", numbers(round * 20, round * 20 + 20), partition)));
    bursty.grant((round * seed * 7) % 50);
    incarnations.at(-1)!.close();
    incarnations.push(await listen({ cursor: incarnations.at(-1)!.cursor }, { credit: 25 }));
  }
  for (const listener of [bursty, incarnations.at(-1)!]) listener.grant(Number.POSITIVE_INFINITY);
  for (let waits = 0; waits < 4; waits += 1) await settle();
  for (const records of [steady.records, bursty.records, incarnations.flatMap(({ records }) => records)]) {
    const byPartition = [0, 1, 2].map((at) =>
      records.filter(({ partition }) => partition === at).map((record) => record.text()),
    );
    expect(byPartition).toEqual(Array(3).fill(numbers(0, 240)));
  }
});
