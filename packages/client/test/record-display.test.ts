// How a consumed record looks in logs and as JSON.

import { inspect } from "node:util";
import { expect, test } from "vitest";
import { ConsumerRecord, Job, toOffset } from "../src/index.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const headers = [
  { key: "trace", value: bytes("t1") },
  { key: "empty", value: null },
];
const record = new ConsumerRecord(
  "orders",
  2,
  toOffset(7),
  1_000,
  Uint8Array.of(0xff, 0),
  bytes('{"tea":"緑"}'),
  headers,
);
const job = new Job(record, { deliveryCount: 3 } as never);

test("JSON has text for UTF-8 and base64 for other bytes", () => {
  expect(JSON.parse(JSON.stringify(record))).toEqual({
    topic: "orders",
    partition: 2,
    offset: 7,
    timestamp: 1_000,
    key: { b64: "/wA=" },
    value: '{"tea":"緑"}',
    headers: [
      { key: "trace", value: "t1" },
      { key: "empty", value: null },
    ],
  });
  expect(JSON.parse(JSON.stringify(job))).toMatchObject({ value: '{"tea":"緑"}', deliveryCount: 3 });
});

test("a large binary value becomes one base64 string", () => {
  const value = Buffer.alloc(300_001, 0xfe);
  expect(new ConsumerRecord("t", 0, toOffset(0), 0, null, value, []).toJSON()).toMatchObject({
    key: null,
    value: { b64: value.toString("base64") },
  });
});

test("console.log shows text, also inside other objects", () => {
  const shown = inspect({ jobs: [job] }, { breakLength: Number.POSITIVE_INFINITY, compact: true });
  expect(shown).toContain(
    `Job { topic: 'orders', partition: 2, offset: 7, timestamp: 1000, key: Uint8Array(2) [ 255, 0 ], value: '{"tea":"緑"}'`,
  );
  expect(shown).toContain("{ key: 'trace', value: 't1' }");
  expect(shown).toContain("deliveryCount: 3");
});

test("a key, a value and a header keep a leading byte order mark, which json() skips", () => {
  const marked = new ConsumerRecord("orders", 0, toOffset(0), 0, bytes("\ufeffk"), bytes('\ufeff{"n":1}'), [
    { key: "trace", value: bytes("\ufefft1") },
  ]);
  expect(marked.keyText()).toBe("\ufeffk");
  expect(marked.text()).toBe('\ufeff{"n":1}');
  expect(marked.header("trace")).toBe("\ufefft1");
  expect(marked.json()).toEqual({ n: 1 });
});
