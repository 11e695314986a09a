// What a typed topic stores and reads for one value, with each validator library.

import { ConsumerRecord, InvalidRecordError, InvalidValueError, type Topic, toOffset, topic } from "@varve/client";
import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, test } from "vitest";
import { z } from "zod";

function recordOf(value: string | Uint8Array | null): ConsumerRecord {
  const bytes = typeof value === "string" ? new TextEncoder().encode(value) : value;
  return new ConsumerRecord("orders", 2, toOffset(7), 0, null, bytes, []);
}

const roundTrip = async (typed: Topic, value: unknown) =>
  (await typed.decode(recordOf(await typed.encode(value)))).value;
const failureOf = (promise: Promise<unknown>) =>
  promise.then(
    () => expect.unreachable(),
    (error: InvalidValueError) => error,
  );

describe.each([
  {
    library: "zod",
    order: z.object({ items: z.array(z.object({ price: z.number() })) }),
    cents: z.number().transform((euros) => euros * 100),
    dated: z.object({ at: z.date() }),
  },
  {
    library: "valibot",
    order: v.object({ items: v.array(v.object({ price: v.number() })) }),
    cents: v.pipeAsync(
      v.number(),
      v.transformAsync(async (euros) => euros * 100),
    ),
    dated: v.object({ at: v.date() }),
  },
  {
    library: "ArkType",
    order: type({ items: type({ price: "number" }).array() }),
    cents: type("number").pipe((euros) => euros * 100),
    dated: type({ at: "Date" }),
  },
])("$library", ({ order, cents, dated }) => {
  const orders: Topic = topic("orders", order);

  test("a valid value is stored as JSON", async () => {
    expect(await orders.encode({ items: [{ price: 1 }] })).toBe('{"items":[{"price":1}]}');
    expect(await roundTrip(orders, { items: [{ price: 1 }] })).toEqual({ items: [{ price: 1 }] });
  });

  test("an invalid value is rejected with the path of each issue", async () => {
    const error = await failureOf(orders.encode({ items: [{ price: "1" }, { price: 2 }, {}] }));
    expect(error).toBeInstanceOf(InvalidValueError);
    expect(error.issues.map(({ path }) => path)).toEqual([
      ["items", 0, "price"],
      ["items", 2, "price"],
    ]);
    expect(error.message).toMatch(
      /^topic orders: the value is invalid: value\.items\[0\]\.price: .*; value\.items\[2\]/,
    );
  });

  test("an invalid record is reported with its position", async () => {
    const error = await failureOf(orders.decode(recordOf('{"items":3}')));
    expect(error).toBeInstanceOf(InvalidRecordError);
    expect(error).toMatchObject({ topic: "orders", partition: 2, offset: 7, issues: [{ path: ["items"] }] });
  });

  test("a transform applies once", async () => {
    expect(await topic("prices", cents).encode(3)).toBe("3");
    expect(await roundTrip(topic("prices", cents), 3)).toBe(300);
  });

  test("a Date that readers would reject is not sent", async () => {
    await expect(topic("events", dated).encode({ at: new Date(0) })).rejects.toThrow(
      "value.at: JSON turns a Date into a string, which readers would reject",
    );
  });

  test("a huge list of issues is bounded", async () => {
    const error = await failureOf(orders.encode({ items: Array(2_000).fill({ price: "x".repeat(500) }) }));
    expect(error.issues).toHaveLength(100);
    expect(error.message).toMatch(/and 1995 more$/);
    expect(error.message.length).toBeLessThan(3_000);
  });
});

const anything = topic("orders", z.unknown());
const cycle: Record<string, unknown> = {};
cycle.self = cycle;

test.each([
  [{ a: [Number.NaN] }, "value.a[0]: JSON turns NaN into null"],
  [{ a: Number.POSITIVE_INFINITY }, "value.a: JSON turns Infinity into null"],
  [{ "a b": new Map([[1, 2]]) }, 'value["a b"]: JSON loses the contents of a Map'],
  [new Set([1]), "value: JSON loses the contents of a Set"],
  [{ a: new Uint8Array(1) }, "value.a: JSON loses the contents of a Uint8Array"],
  [[1, undefined], "value[1]: JSON turns undefined in an array into null"],
  [undefined, "value: JSON cannot hold undefined"],
  [{ a: new Date(Number.NaN) }, "value.a: JSON turns an invalid Date into null"],
  [[...Array(500).fill(new Date(0)), Number.NaN], "value[500]: JSON turns NaN into null"],
  [cycle, "JSON cannot hold it: Converting circular structure"],
  [JSON.parse('{"a":{"__proto__":"x"}}'), "value.a.__proto__: this key is not allowed"],
])("a value that JSON would lose is rejected under any schema: %#", async (value, message) => {
  await expect(anything.encode(value)).rejects.toThrow(message);
});

test("a value that JSON changes is sent if readers accept the result", async () => {
  class Point {
    x = 1;
  }
  const events = topic(
    "events",
    z.object({ at: z.coerce.date(), note: z.string().optional(), point: z.object({ x: z.number() }) }),
  );
  const read = await roundTrip(events, { at: new Date(5), note: undefined, point: new Point() });
  expect(read).toStrictEqual({ at: new Date(5), point: { x: 1 } });
  await expect(topic("points", z.instanceof(Point)).encode(new Point())).rejects.toThrow("an instance of Point");
  const required = topic("notes", type({ note: "string | undefined" }));
  await expect(required.encode({ note: undefined })).rejects.toThrow("value.note: JSON omits undefined");
});

test.each([
  [new Uint8Array([0x22, 0xff, 0x22]), "not JSON: the bytes are not UTF-8"],
  ["", "not JSON"],
  ["\u001b[2J{", /^[^\p{Cc}]*not JSON[^\p{Cc}]*$/u],
  ['{"__proto__":{"isAdmin":true}}', "value.__proto__: this key is not allowed"],
  ['[{"_\\u005fproto__":{}}]', "value[0].__proto__: this key is not allowed"],
])("unreadable bytes make an invalid record: %#", async (bytes, message) => {
  await expect(anything.decode(recordOf(bytes))).rejects.toThrow(message);
});

test("the text __proto__ is fine as a value", async () => {
  expect(await roundTrip(anything, { a: "__proto__\u0001" })).toEqual({ a: "__proto__\u0001" });
});

test("null is a tombstone, if the schema accepts it", async () => {
  const nullable = topic("users", z.string().nullable());
  expect(await nullable.encode(null)).toBeNull();
  expect(await roundTrip(nullable, null)).toBeNull();
  const strict: Topic = topic("users", z.string());
  await expect(strict.encode(null)).rejects.toThrow(
    "value: missing (null, a tombstone), but the schema is not nullable",
  );
  await expect(strict.decode(recordOf(null))).rejects.toThrow(/orders-2 offset 7: .*tombstone/);
});

test("a codec may be async, gets the topic's name, and sees only valid values", async () => {
  const calls: string[] = [];
  const bytes = topic("bytes", z.number().max(255), {
    codec: {
      encode: async (value, context) => Uint8Array.of(calls.push(`${context.topic} ${value}`) && value),
      decode: async (stored, context) => calls.push(context.topic) && stored[0],
    },
  });
  expect(await roundTrip(bytes, 200)).toBe(200);
  await expect(bytes.encode(256)).rejects.toThrow(InvalidValueError);
  expect(calls).toEqual(["bytes 200", "bytes"]);
});

test("what a schema or codec throws makes the value invalid, unless it is retriable", async () => {
  await expect(topic("ids", z.string().transform(BigInt)).decode(recordOf('"x"'))).rejects.toMatchObject({
    name: "InvalidRecordError",
    cause: expect.any(SyntaxError),
  });
  const outage = Object.assign(new Error("the registry is down"), { retriable: true });
  const codec = { encode: () => 5 as never, decode: () => Promise.reject(outage) };
  await expect(topic("ids", z.string(), { codec }).decode(recordOf("x"))).rejects.toBe(outage);
  await expect(topic("ids", z.string(), { codec }).encode("x")).rejects.toThrow("the codec returned 5");
});

test.each([
  [["orders"], "the schema is undefined; pass a Standard Schema validator"],
  [["orders", { id: z.string() }], "the schema is a plain object of schemas; wrap it"],
  [["orders", { type: "object" }], 'the schema is an object without a "~standard" property'],
  [["orders", z.string], 'the schema is a function without a "~standard" property'],
  [["orders", z.string(), { reply: "text" }], 'the reply schema is the string "text"'],
  [["orders", z.string(), z.string()], "the third argument holds options"],
  [["orders", z.string(), { partitions: 3 }], 'unknown option "partitions"'],
  [["orders", z.string(), { codec: JSON }], "it needs the functions encode and decode"],
  [["no spaces", z.string()], 'topic name "no spaces" has a character outside'],
  [[z.string()], "topic takes a name and a schema"],
])("wrong arguments name the cause: %#", (args, message) => {
  expect(() => Reflect.apply(topic, undefined, args)).toThrow(message);
});
