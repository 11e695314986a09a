// Records that were deleted from the log are not streamed from the node's cache.

import { toOffset } from "@varve/client";
import { expect, test } from "vitest";
import { numbers, startRig } from "./subscription-rig.ts";

const gap = { kind: "gap", topic: "orders", partition: 0, to: 7, reason: "retention" };

test("a subscriber that starts or gets credit just after a deletion sees a gap", async () => {
  const { create, cluster, varve, send, listen, settle } = await startRig();
  await create("orders");
  const [live, paused] = [await listen({}), await listen({}, { credit: 2 })];
  await settle();
  await send("orders", numbers(0, 10));
  await cluster.run(varve.admin.deleteRecords("orders", [{ partition: 0, before: toOffset(7) }]));
  paused.grant(100);
  const fresh = await listen({ start: { offset: 1 } });
  await settle();
  expect([live.values, live.notices]).toEqual([numbers(0, 10), []]);
  expect([paused.values, paused.notices]).toEqual([["0", "1", "7", "8", "9"], [{ ...gap, from: 2 }]]);
  expect([fresh.values, fresh.notices]).toEqual([["7", "8", "9"], [{ ...gap, from: 1 }]]);
});

test("records that were prefetched for a subscriber over its quota are not sent after their deletion", async () => {
  const { create, cluster, varve, send, listen, settle } = await startRig();
  await create("orders");
  let delayMs = 0;
  const throttled = await listen({}, { fetchQuota: { bytesPerSecond: 1, charge() {}, delayMs: () => delayMs } });
  await settle();
  delayMs = 1_000;
  for (const value of numbers(0, 8)) await send("orders", [value]);
  await cluster.run(varve.admin.deleteRecords("orders", [{ partition: 0, before: toOffset(7) }]));
  await settle();
  delayMs = 0;
  await settle();
  expect([throttled.values, throttled.notices]).toEqual([["7"], [{ ...gap, from: 0 }]]);
});

test("the cached records of a deleted topic are not sent", async () => {
  const { create, change, varve, send, listen, settle } = await startRig();
  await create("orders");
  const paused = await listen({}, { credit: 1 });
  await send("orders", numbers(0, 10));
  await change(varve.admin.deleteTopic("orders"));
  paused.grant(100);
  await settle();
  expect([paused.values, paused.error]).toMatchObject([["0"], { code: "UNKNOWN_TOPIC_OR_PARTITION" }]);
});
