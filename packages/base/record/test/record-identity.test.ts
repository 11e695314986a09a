// The form of idempotency keys, which applications store.

import { expect, test } from "vitest";
import { idempotencyKeyOf, originHeaders } from "../src/index.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const record = { partition: 2, offset: 7, timestamp: 1_000, key: bytes("c42"), value: bytes("9"), headers: [] };

test("a key has the same form in every release", () => {
  expect(idempotencyKeyOf(record, "T")).toMatchInlineSnapshot(`"T:2:7:1e49a4c0"`);
});

test.each([{ timestamp: 1_001 }, { key: null }, { value: bytes("8") }])(
  "%o at the same offset changes it",
  (change) => {
    expect(idempotencyKeyOf({ ...record, ...change }, "T")).not.toBe(idempotencyKeyOf(record, "T"));
  },
);

test("a copy takes the key of its origin, and a malformed origin is ignored", () => {
  const [[key, text]] = originHeaders(record, "T", record) as [[string, string]];
  const copy = { ...record, partition: 0, offset: 9, timestamp: 5_000 };
  const keyWith = (value: string) => idempotencyKeyOf({ ...copy, headers: [{ key, value: bytes(value) }] }, "T");
  expect(keyWith(text)).toBe(idempotencyKeyOf(record, "T"));
  expect(keyWith(`${text}x`)).toBe(idempotencyKeyOf(copy, "T"));
});

test("an outbox row keeps its key when it is sent again, but a record that forwards its header has another", () => {
  const row = {
    ...record,
    headers: [{ key: "varve.outbox.id", value: bytes("0f8fad5b-d9cb-469f-a165-70867728950e") }],
  };
  expect(idempotencyKeyOf(row, "T")).toMatchInlineSnapshot(`"T:0f8fad5b-d9cb-469f-a165-70867728950e:22385e66"`);
  expect(idempotencyKeyOf({ ...row, offset: 3, timestamp: 9_000 }, "T")).toBe(idempotencyKeyOf(row, "T"));
  expect(idempotencyKeyOf({ ...row, value: bytes("derived") }, "T")).not.toBe(idempotencyKeyOf(row, "T"));
});
