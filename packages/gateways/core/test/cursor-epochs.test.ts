// The leader epochs in cursors: their text, their old form, and ordinary leader changes.

import { expect, test } from "vitest";
import { decodeCursor, encodeCursor } from "../src/reading/cursor.ts";
import { TopicSelector } from "../src/subscriptions/selector.ts";
import { checkCursorSize, decodeStreamCursor, encodeStreamCursor } from "../src/subscriptions/stream-cursor.ts";
import { startRig } from "./subscription-rig.ts";

test.each(["naAb-_12.1.2", "naAb-_12_3.1.2", "opAb-_12_3_0-01.1..2"])("the cursor %s keeps its text", (text) => {
  expect(encodeCursor(decodeCursor(text))).toBe(text);
});

test.each(["naAb-_12_1_2.1", "naAb-_12_1234567.1", "naAb-_123.1", "naAb-_12_1_2-02.1.1", "naAb-_12-0.1"])(
  "the cursor %s is malformed",
  (text) => {
    expect(() => decodeCursor(text)).toThrow("malformed");
  },
);

test.each([2, 37, 300])(
  "the largest subscription's cursor holds %i different epochs, and fits in a header",
  (count) => {
    const selector = new TopicSelector(["*"]);
    const offsets = Array(2_233).fill(3e15);
    const epochs = offsets.map((_, partition) => 2 ** 30 - (partition % count));
    const positions = [{ name: "a", topicTag: "Ab-_12", isWholeTopic: true, offsets, epochs }];
    checkCursorSize(positions);
    const text = encodeStreamCursor(selector, positions);
    expect(decodeStreamCursor(selector, text)).toEqual(positions);
    expect(text.length).toBeLessThan(31_500);
  },
);

test("a cursor without epochs, as 0.4.0 wrote it, resumes and gains epochs", async () => {
  const { create, listen, send, settle } = await startRig();
  await create("orders");
  await send("orders", ["a"]);
  const first = await listen({});
  await settle();
  const cursor = first.cursor.replace(/_0\.1$/, ".1");
  expect(cursor).toMatch(/^na[\w-]{6}\.1$/);
  await send("orders", ["b"]);
  const resumed = await listen({ cursor });
  await settle();
  expect(resumed.values).toEqual(["b"]);
  expect(resumed.cursor).toMatch(/^na[\w-]{6}_0\.2$/);
});

test("a leader change makes a cursor neither skip nor repeat", async () => {
  const { cluster, varve, create, listen, send, settle } = await startRig({ brokers: 3 });
  await create("orders");
  const live = await listen({});
  await send("orders", ["a"]);
  await settle();
  const before = live.cursor;
  const { partitions } = await cluster.run(varve.admin.describeTopic("orders"));
  await cluster.run(cluster.stop(partitions[0]!.leader!));
  await send("orders", ["b"]);
  await expect.poll(() => settle().then(() => live.values)).toEqual(["a", "b"]);
  const [early, late] = [await listen({ cursor: before }), await listen({ cursor: live.cursor })];
  await send("orders", ["c"]);
  await settle();
  expect(early.values).toEqual(["b", "c"]);
  expect(late.values).toEqual(["c"]);
});
