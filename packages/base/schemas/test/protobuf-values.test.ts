// Protobuf values: agreement with protobufjs, message indexes, presence and hostile bytes.

import * as fc from "fast-check";
import protobuf from "protobufjs";
import { expect, test } from "vitest";
import { framed, TestSchema } from "./serde.ts";

const text = `syntax = "proto3";
package shop;
message Order {
  string order_id = 1;
  int32 count = 2;
  sint64 delta = 3;
  uint64 serial = 4;
  sfixed32 grade = 5;
  double total = 6;
  repeated int64 parts = 7;
  map<int32, string> labels = 8;
  State state = 9;
  optional bool is_gift = 10;
  oneof payment { string card = 11; Line voucher = 12; }
  Order parent = 13;
  message Line { bytes sku = 1; float price = 2; }
  enum State { NEW = 0; SENT = 1; }
}
message Refund { fixed64 amount = 1; }`;
const schema = new TestSchema("PROTOBUF", text);
const empty = { order_id: "", count: 0, delta: 0, serial: 0, grade: 0, total: 0, parts: [], labels: {}, state: "NEW" };

test("reads what protobufjs writes, and writes what it reads", async () => {
  const theirs = protobuf.parse(text, { keepCase: true }).root.lookupType("Order");
  const orders = fc.record({
    order_id: fc.string({ unit: "grapheme" }),
    count: fc.integer(),
    delta: fc.maxSafeInteger(),
    serial: fc.maxSafeNat(),
    grade: fc.integer(),
    total: fc.integer().map((cents) => cents / 100),
    parts: fc.array(fc.maxSafeInteger()),
    labels: fc.dictionary(fc.integer().map(String), fc.string()),
    state: fc.constantFrom("NEW", "SENT"),
    is_gift: fc.boolean(),
  });
  await fc.assert(
    fc.property(orders, (value) => {
      expect(schema.decode(framed(0, ...theirs.encode(theirs.fromObject(value)).finish()))).toEqual(value);
      const read = theirs.decode(schema.encode(value).subarray(6));
      expect(theirs.toObject(read, { defaults: true, longs: Number, enums: String })).toMatchObject(value);
    }),
  );
});

test("fills in the fields without presence, and does not write their zeros", () => {
  expect(schema.decode(framed(0))).toEqual(empty);
  expect(schema.encode(empty)).toEqual(framed(0));
  expect(schema.decode(schema.encode({ isGift: false, card: "" }))).toEqual({ ...empty, is_gift: false, card: "" });
});

test("keeps every digit of 64-bit integers", () => {
  const json = schema.json(schema.encodeText('{"serial":18446744073709551615,"parts":["-9223372036854775808"]}'));
  expect(json).toContain('"serial":18446744073709551615,"grade":0,"total":0,"parts":[-9223372036854775808]');
});

test("names the message by its indexes, without counting the entries of maps", () => {
  expect(schema.encode({}, "Refund")).toEqual(framed(2, 2));
  expect(schema.encode({}, "shop.Order.Line")).toEqual(framed(4, 0, 0));
  expect(schema.json(framed(2, 2))).toBe('{"amount":0}');
  expect(schema.json(framed(4, 0, 0))).toBe('{"sku":"","price":0}');
  expect(schema.errorOf(framed(2, 10))).toBe("the schema has no message at [5]");
  expect(() => schema.encode({}, "Return")).toThrow("it has shop.Order, shop.Refund");
});

const spelledOut = `message Shop {
  repeated TagsEntry tags = 1;
  message TagsEntry { option map_entry = true; optional string key = 1; optional string value = 2; }
  message Order { optional int32 total = 1; }
  message Refund { optional int32 amount = 1; }
}`;

test("indexes that name two messages after a spelled-out map entry are neither read nor written", () => {
  const undecided = new TestSchema("PROTOBUF", spelledOut);
  expect(undecided.errorOf(framed(4, 0, 2, 8, 5))).toMatch(/ambiguous: they name Shop.Order if .* Shop.Refund if/);
  expect(() => undecided.encode({ total: 5 }, "Shop.Order")).toThrow("ambiguous");
  expect(undecided.json(framed(4, 0, 0, 8, 5))).toBe('{"total":5}');
  expect(undecided.encode({ amount: 5 }, "Shop.Refund")).toEqual(framed(4, 0, 4, 8, 5));
});

const withMap = spelledOut.replace(/repeated.*\n.*/, "map<string, string> tags = 1;");

test("a record that fits both messages after a map<K, V> is read as the text counts", () => {
  const undecided = new TestSchema("PROTOBUF", withMap);
  expect(undecided.json(framed(4, 0, 2, 8, 5))).toBe('{"amount":5}');
  expect(undecided.json(framed(4, 0, 4, 8, 5))).toBe('{"amount":5}');
  expect(undecided.json(framed(4, 0, 0, 8, 5))).toBe('{"total":5}');
  expect(undecided.encode({ amount: 5 }, "Shop.Refund")).toEqual(framed(4, 0, 2, 8, 5));
});

test.each(["optional string reason = 1;", "optional int32 amount = 2;"])(
  "a record that fits only the message that the text counts needs no choice: %s",
  (field) => {
    const undecided = new TestSchema("PROTOBUF", withMap.replace("optional int32 amount = 1;", field));
    const refund = field.includes("reason") ? { reason: "late" } : { amount: 5 };
    expect(undecided.decode(undecided.encode(refund, "Shop.Refund"))).toEqual(refund);
    // An `Order`, from a writer that counts the entry.
    expect(undecided.errorOf(framed(4, 0, 2, 8, 5))).toMatch(/ambiguous: they name Shop.Order if .* Shop.Refund if/);
  },
);

test.each([spelledOut, withMap])("the chosen counting of map entries decides reads and writes: %#", (source) => {
  const counted = new TestSchema("PROTOBUF", source, "COUNTED");
  expect(counted.json(framed(4, 0, 2, 8, 5))).toBe('{"total":5}');
  expect(counted.encode({ amount: 5 }, "Shop.Refund")).toEqual(framed(4, 0, 4, 8, 5));
  const skipped = new TestSchema("PROTOBUF", source, "SKIPPED");
  expect(skipped.json(framed(4, 0, 2, 8, 5))).toBe('{"amount":5}');
  expect(skipped.encode({ total: 5 }, "Shop.Order")).toEqual(framed(4, 0, 0, 8, 5));
  expect(skipped.errorOf(framed(4, 0, 4, 8, 5))).toBe("the schema has no message at [0, 2]");
});

test("merges occurrences, lets the last of a oneof win, and skips unknown fields", () => {
  const payloads = [
    { parent: { count: 1 }, card: "x" },
    { parent: { grade: 2 }, voucher: {} },
  ];
  const bytes = framed(0, ...payloads.flatMap((part) => [...schema.encode(part).subarray(6)]), 0xf8, 0x07, 1);
  const value = schema.decode(bytes);
  expect(value).toMatchObject({ parent: { count: 1, grade: 2 }, voucher: { price: 0 } });
  expect(value).not.toHaveProperty("card");
});

test("shows timestamps and wrappers in their short form", () => {
  const imports = ["timestamp", "wrappers"].map((name) => `import "google/protobuf/${name}.proto";`).join("");
  const fields = "google.protobuf.Timestamp at = 1; google.protobuf.Int32Value tip = 2;";
  const event = new TestSchema("PROTOBUF", `syntax = "proto3"; ${imports} message Event { ${fields} }`);
  const json = '{"at":"1969-12-31T23:59:59.000001Z","tip":0}';
  expect(event.json(event.encodeText(json))).toBe(json);
});

test("reads and writes proto2's groups and required fields", () => {
  const body = "required int32 id = 1; repeated group Part = 2 { optional int32 size = 3; }";
  const old = new TestSchema("PROTOBUF", `syntax = "proto2"; message Old { ${body} }`);
  const value = { id: 0, part: [{ size: 1 }, {}] };
  expect(old.encode(value)).toEqual(framed(0, 8, 0, 19, 24, 1, 20, 19, 20));
  expect(old.decode(old.encode(value))).toEqual(value);
  expect(() => old.encode({})).toThrow("id: the required field is missing");
});

test("reads in the shape of another version", () => {
  const next = 'syntax = "proto3"; package shop; message Order { int64 quantity = 2; string note = 20; }';
  const bytes = schema.encode({ count: 3, total: 1 });
  expect(schema.decode(bytes, new TestSchema("PROTOBUF", next))).toEqual({ quantity: 3, note: "" });
});

test.each([
  [{ card: "x", voucher: {} }, "only one of card and voucher may be set"],
  [{ serial: -1 }, "serial: the number does not fit into 64 bits without a sign"],
  [{ labels: { a: "x" } }, "labels.a.key: expected an integer"],
  [{ parent: { totl: 1 } }, "parent.totl: shop.Order has no such field"],
])("rejects %j with the field", (value, message) => {
  expect(() => schema.encode(value)).toThrow(message);
});

test.each([
  ["a huge count of indexes", [254, 255, 255, 255, 15], "indexes are invalid"],
  ["a huge length", [0, 10, 255, 255, 255, 255, 15], "the bytes end"],
  ["deep groups", [0, ...Array(5_000).fill(123)], "nested deeper"],
  ["the wrong wire type", [0, 8, 1], "order_id: a string cannot have wire type 0"],
])("rejects %s", (_, payload, message) => {
  expect(schema.errorOf(framed(...payload))).toContain(message);
});

test("gives a value or an error for any bytes", async () => {
  const bytes = fc.uint8Array({ max: 110 });
  await fc.assert(
    fc.property(bytes, (payload) => {
      expect(() => schema.errorOf(framed(0, ...payload))).not.toThrow();
    }),
  );
});
