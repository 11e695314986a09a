// How subscriptions follow topics, partitions and ACLs that change, and which cursors they accept.

import { expect, test } from "vitest";
import { streamCursorLengthMax } from "../src/index.ts";
import { matcherOf, TopicSelector } from "../src/subscriptions/selector.ts";
import { checkCursorSize, decodeStreamCursor, encodeStreamCursor } from "../src/subscriptions/stream-cursor.ts";
import { startRig } from "./subscription-rig.ts";

const changed = (topic: string, change: string) => ({ kind: "topic", topic, change });

test("a pattern picks up new topics and partitions from their start, also across a reconnect", async () => {
  const { create, change, varve, send, listen, settle } = await startRig();
  const topics = ["shop.*"];
  const [connected, away] = [await listen({ topics }), await listen({ topics })];
  await settle();
  away.close();
  for (const name of ["shop.eu", "other"]) {
    await create(name);
    await send(name, [name]);
  }
  await settle();
  await change(varve.admin.createPartitions("shop.eu", 2));
  await send("shop.eu", ["second partition"], 1);
  const resumed = await listen({ topics, cursor: away.cursor });
  await settle();
  for (const { values, notices } of [connected, resumed]) {
    expect([values.sort(), notices]).toEqual([["second partition", "shop.eu"], [changed("shop.eu", "added")]]);
  }
});

test("a recreated topic ends a subscription by name, and is reported to one by pattern", async () => {
  const { create, change, cluster, varve, send, listen, settle } = await startRig();
  await create("orders");
  const topics = ["ord*"];
  const [named, matching, away] = [await listen({}), await listen({ topics }), await listen({ topics })];
  await send("orders", ["old"]);
  await settle();
  away.close();
  // The node's metadata still shows the old topic while the new one gets records.
  await cluster.run(varve.admin.deleteTopic("orders"));
  await cluster.run(varve.admin.createTopic({ name: "orders", partitions: 1 }));
  await send("orders", ["new 0", "new 1"]);
  await settle();
  await change(Promise.resolve());
  const resumed = await listen({ topics, cursor: away.cursor });
  await settle();
  expect([named.values, named.error]).toMatchObject([["old"], { code: "INCONSISTENT_TOPIC_ID" }]);
  expect([matching.values, resumed.values]).toEqual([
    ["old", "new 0", "new 1"],
    ["new 0", "new 1"],
  ]);
  for (const { notices } of [matching, resumed])
    expect(notices).toEqual([changed("orders", "deleted"), changed("orders", "added")]);
});

test("a pattern leaves out denied topics, and continues where it stopped when access returns", async () => {
  const { create, send, listen, settle, aclsChanged } = await startRig();
  for (const name of ["open", "secret"]) await create(name);
  const denied = new Set(["secret"]);
  const listener = await listen({ topics: ["*"] }, { denied });
  await send("open", ["1"]);
  await send("secret", ["hidden"]);
  await settle();
  denied.add("open");
  await send("open", ["2"]);
  await settle();
  expect([listener.values, listener.notices]).toEqual([["1"], [changed("open", "denied")]]);
  expect(listener.cursor).not.toContain("secret");
  denied.clear();
  aclsChanged();
  await settle();
  expect(listener.values.sort()).toEqual(["1", "2", "hidden"]);
  expect(listener.notices.slice(1)).toEqual([changed("open", "added"), changed("secret", "added")]);
});

test("an idle subscriber by name learns of a revoked ACL", async () => {
  const { create, listen, settle, aclsChanged } = await startRig();
  await create("orders");
  const denied = new Set<string>();
  const listener = await listen({}, { denied });
  await settle();
  denied.add("orders");
  aclsChanged();
  await settle();
  expect(listener.error).toMatchObject({ code: "TOPIC_AUTHORIZATION_FAILED" });
  await expect(listen({}, { denied })).rejects.toMatchObject({ code: "TOPIC_AUTHORIZATION_FAILED" });
});

test("a cursor beyond the end or for other topics is rejected, and leaves nothing open", async () => {
  const { create, listen, settle, metric } = await startRig();
  for (const name of ["orders", "other"]) await create(name);
  const [one, both] = [await listen({}), await listen({ topics: ["o*"] })];
  await settle();
  for (const listener of [one, both]) listener.close();
  await expect(listen({ cursor: `${one.cursor}5` })).rejects.toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
  await expect(listen({ cursor: both.cursor })).rejects.toThrow("the cursor is for other topics");
  await expect(listen({ topics: ["o*"], cursor: one.cursor })).rejects.toThrow("the cursor is for other topics");
  await settle();
  expect(metric("topics")).toBe(0);
});

test("a cursor with the most partitions and the largest offsets fits in a header", () => {
  const selector = new TopicSelector(["*"]);
  const topic = (partitions: number) => [
    { name: "a", topicTag: "Ab-_12", isWholeTopic: true, offsets: Array(partitions).fill(3e15) },
  ];
  checkCursorSize(topic(2_200));
  const cursor = encodeStreamCursor(selector, topic(2_200));
  expect(cursor.length).toBeLessThanOrEqual(streamCursorLengthMax);
  expect(decodeStreamCursor(selector, cursor)).toEqual(topic(2_200));
  expect(() => checkCursorSize(topic(2_300))).toThrow("1 topics and 2300 partitions");
});

test.each([
  ["*", "orders", true],
  ["*", "__consumer_offsets", false],
  ["__*", "__consumer_offsets", true],
  ["shop.*", "shopXeu", false],
  ["a*b*c", "a-b-b-c", true],
  ["ab*ba", "aba", false],
  ["*b*b", "ab", false],
])("the pattern %s against %s gives %s", (pattern, name, matches) => {
  expect(matcherOf(pattern)(name)).toBe(matches);
});
