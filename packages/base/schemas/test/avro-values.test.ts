// Avro values: agreement with avsc, logical types, schema resolution and hostile bytes.

import { Buffer } from "node:buffer";
import avsc from "avsc";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Serde } from "../src/index.ts";
import { framed, TestSchema } from "./serde.ts";

const avro = (schema: unknown) => new TestSchema("AVRO", JSON.stringify(schema));
const record = (fields: Readonly<Record<string, unknown>>, name = "Order") => ({
  type: "record",
  name,
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
});

const order = record({
  id: "string",
  count: "int",
  total: "double",
  isPaid: "boolean",
  note: ["null", "string", "long"],
  state: { type: "enum", name: "State", symbols: ["NEW", "SENT"] },
  tags: { type: "map", values: { type: "array", items: "long" } },
  parent: ["null", "Order"],
});
const valid = { id: "a", count: 1, total: 2, isPaid: true, note: null, state: "NEW", tags: {}, parent: null };

test("writes the bytes that avsc writes, and reads them with unions unwrapped", async () => {
  const [schema, theirs] = [avro(order), avsc.Type.forSchema(order as avsc.Schema)];
  const long = fc.integer({ min: -(2 ** 50), max: 2 ** 50 });
  const orders = fc.record({
    id: fc.string({ unit: "grapheme" }),
    count: fc.integer(),
    total: fc.double({ noNaN: true }),
    isPaid: fc.boolean(),
    note: fc.oneof(fc.constant(null), fc.string(), long),
    state: fc.constantFrom("NEW", "SENT"),
    tags: fc.dictionary(fc.stringMatching(/^[a-z]{0,5}$/), fc.array(long)),
    parent: fc.constantFrom(null, valid),
  });
  await fc.assert(
    fc.property(orders, (value) => {
      const bytes = framed(...theirs.toBuffer(value));
      expect(schema.encode(value)).toEqual(bytes);
      expect(schema.decode(bytes)).toEqual(value);
    }),
  );
});

test.each([
  ["long", "-9223372036854775808"],
  ["long", "9007199254740993"],
  ["float", "19.9"],
  ["double", '"NaN"'],
  [{ type: "fixed", name: "Two", size: 2 }, '"/wA="'],
  [{ type: "int", logicalType: "date" }, '"1969-12-31"'],
  [{ type: "int", logicalType: "time-millis" }, '"23:59:59.999"'],
  [{ type: "long", logicalType: "timestamp-micros" }, '"1969-12-31T23:59:59.000001Z"'],
  [{ type: "long", logicalType: "timestamp-millis" }, "9223372036854775807"],
  [{ type: "long", logicalType: "local-timestamp-nanos" }, '"2026-05-01T12:00:00.123456789"'],
  [{ type: "bytes", logicalType: "decimal", precision: 9, scale: 2 }, "-1.28"],
  [{ type: "bytes", logicalType: "decimal", precision: 38, scale: 18 }, '"1.123456789012345678"'],
  [{ type: "fixed", name: "Id", size: 16, logicalType: "uuid" }, '"123e4567-e89b-12d3-a456-426614174000"'],
])("%j keeps %s", (type, json) => {
  const schema = avro(record({ field: type }));
  expect(schema.json(schema.encodeText(`{"field":${json}}`))).toBe(`{"field":${json}}`);
});

test("stores logical types as the specification says", () => {
  const decimal = avro({ type: "bytes", logicalType: "decimal", precision: 5, scale: 2 });
  expect([decimal.encode(1.28), decimal.encode("-1.28")]).toEqual([framed(4, 0, 128), framed(2, 128)]);
  expect(() => decimal.encode(1.285)).toThrow("more than 2 decimal places");
  const time = avro({ type: "long", logicalType: "timestamp-millis" });
  expect([time.encode(new Date(1)), time.encode("1970-01-01T01:00:00.001+01:00")]).toEqual([framed(2), framed(2)]);
  for (const text of ["2026-02-30T00:00:00Z", "2026-02-01T00:00:00"])
    expect(() => time.encode(text)).toThrow("expected a time such as");
});

test("shows and reads times as Date does", async () => {
  const time = avro({ type: "long", logicalType: "timestamp-millis" });
  const range = { min: new Date("0000-01-01T00:00Z"), max: new Date("9999-12-31T23:59Z"), noInvalidDate: true };
  await fc.assert(
    fc.property(fc.date(range), (date) => {
      const bytes = time.encode(date.getTime());
      expect([time.decode(bytes), time.encode(date)]).toEqual([date.toISOString(), bytes]);
    }),
  );
});

test("takes a wrapped union, a bare string, and a default with every digit", () => {
  expect(avro(["null", "int", "long"]).encode({ long: 1 })).toEqual(framed(4, 2));
  expect(["c42", '"c42"'].map((text) => avro("string").encodeText(text))).toEqual(Array(2).fill(framed(6, 99, 52, 50)));
  const text = '{"type":"record","name":"R","fields":[{"name":"max","type":"long","default":9223372036854775807}]}';
  const schema = new TestSchema("AVRO", text);
  expect(schema.decode(schema.encode({}))).toEqual({ max: 2n ** 63n - 1n });
});

test('leaves out the length if the whole schema is "bytes"', () => {
  expect(avro("bytes").encode(Buffer.of(1, 2))).toEqual(framed(1, 2));
  expect(avro("bytes").json(framed(1, 2))).toBe('"AQI="');
});

test.each([
  [{ count: 1.5 }, "count: expected an integer, got a fraction"],
  [{ count: 2 ** 31 }, "count: the number does not fit into 32 bits"],
  [{ id: undefined }, "id: expected a string, got nothing"],
  [{ totl: 1 }, "totl: Order has no such field"],
  [{ note: true }, "note: expected one of null, string, long, got a boolean"],
  [{ parent: { ...valid, state: "OLD" } }, "parent.state: expected one of NEW, SENT"],
  [{ tags: { a: [1, 2 ** 60] } }, "tags.a[1]: expected an integer, got a rounded number"],
])("rejects %j with the field", (change, message) => {
  expect(() => avro(order).encode({ ...valid, ...change })).toThrow(message);
});

test("reads in the shape of another version", () => {
  const state = (symbols: string[]) => ({ type: "enum", name: "State", symbols, default: "NEW" });
  const writer = avro(record({ sum: "int", dropped: ["null", "string"], state: state(["NEW", "LOST"]) }));
  const fields = [
    { name: "state", type: state(["NEW"]) },
    { name: "total", aliases: ["sum"], type: ["null", "double"] },
    { name: "currency", type: "string", default: "EUR" },
  ];
  const bytes = writer.encode({ sum: 5, dropped: "x", state: "LOST" });
  const reader = avro({ type: "record", name: "Purchase", aliases: ["Order"], fields });
  expect(writer.decode(bytes, reader)).toEqual({ total: 5, state: "NEW", currency: "EUR" });
  expect(() => writer.decode(bytes, avro(record({ id: "string" })))).toThrow("lacks the field id");
  expect(() => writer.decode(bytes, avro(record({ sum: "string" })))).toThrow("sum: a written int cannot be read as");
});

test("keeps the writer's scale and unit when the reader has others", () => {
  const version = (scale: number, logicalType: string) =>
    avro(
      record({
        price: ["null", { type: "bytes", logicalType: "decimal", precision: 9, scale }],
        at: { type: "long", logicalType },
      }),
    );
  const [writer, reader] = [version(2, "timestamp-millis"), version(4, "timestamp-micros")];
  const value = { price: 120.5, at: "2026-05-01T12:00:00.000Z" };
  expect(writer.decode(writer.encode(value), reader)).toEqual(value);
});

test("ignores a logical type that is not a string", () => {
  expect(avro({ type: "long", logicalType: { toString: 1 } }).decode(framed(2))).toBe(1);
});

test("keeps a key named __proto__ as data", () => {
  const schema = avro({ type: "map", values: { type: "map", values: "int" } });
  expect(schema.json(schema.encodeText('{"__proto__":{"a":1}}'))).toBe('{"__proto__":{"a":1}}');
});

test.each([
  ["a huge count of nulls", { type: "array", items: "null" }, [254, 255, 255, 255, 255, 255, 127], "too large"],
  ["a huge string", "string", [254, 255, 255, 255, 15], "the bytes end"],
  ["a negative length", "string", [1], "the bytes end"],
  ["an endless number", "long", Array(11).fill(255), "longer than 10 bytes"],
  ["deep nesting", record({ next: ["null", "Order"] }), Array(5_000).fill(2), "nested deeper"],
  ["a record that contains itself", record({ next: "Order" }), [], "nested deeper"],
  ["trailing bytes", "int", [2, 2], "1 bytes follow"],
])("rejects %s", (_, schema, payload, message) => {
  expect(avro(schema).errorOf(framed(...payload))).toContain(message);
});

test("gives a value or an error for any bytes", async () => {
  const schema = avro(order);
  const bytes = fc.uint8Array({ max: 4 });
  await fc.assert(
    fc.property(bytes, (payload) => {
      expect(() => schema.errorOf(framed(...payload))).not.toThrow();
    }),
  );
});

test("a timestamp counts towards the decoded size by at least its text", () => {
  const text = JSON.stringify({ type: "long", logicalType: "timestamp-millis" });
  const { size } = new Serde({ id: 7, format: "AVRO", text }).decode(framed(0));
  expect(size).toBeGreaterThan("1970-01-01T00:00:00.000Z".length);
});
