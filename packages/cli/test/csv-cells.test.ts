// CSV cells become values of their fields' types, in all three schema formats.

import type { SchemaFormat } from "@varve/api";
import { cellTypeOf, parseSchema, Serde } from "@varve/schemas";
import { expect, test } from "vitest";
import { CellConverter } from "../src/commands/produce/cells.ts";
import { Warnings } from "../src/commands/produce/warnings.ts";

/** Converts, encodes and decodes one row. */
function store(format: SchemaFormat, schema: unknown, row: Record<string, string>) {
  const source = { id: 1, format, text: typeof schema === "string" ? schema : JSON.stringify(schema) };
  const [serde, warnings] = [new Serde(source), new Warnings()];
  const converter = new CellConverter(cellTypeOf(parseSchema(source), undefined), warnings);
  const json = converter.row(Object.keys(row), Object.values(row), 2);
  const decoded = serde.decode(serde.encoder({ testPattern: () => true }).encodeText(json));
  return { value: decoded.error ?? decoded.value, warnings: warnings.describe(false) };
}

const avro = (type: unknown, cell: string) =>
  store("AVRO", { type: "record", name: "R", fields: [{ name: "a", type }] }, { a: cell });
const date = { type: "int", logicalType: "date" };
const timestamp = { type: "long", logicalType: "timestamp-millis" };

test.each<[unknown, string, unknown]>([
  [["null", "int"], "", null],
  [["null", "int"], "NULL", null],
  [["null", "string"], "", null],
  [["null", "string"], "NULL", "NULL"],
  [["int", "string"], "007", "007"],
  ["string", "", ""],
  ["int", " +007.0 ", 7],
  ["long", "9007199254740993", 9007199254740993n],
  ["double", ".5", 0.5],
  ["double", "\u2212\uff11.5", -1.5],
  ["double", "-inf", Number.NEGATIVE_INFINITY],
  ["boolean", "TRUE", true],
  ["boolean", "f", false],
  [{ type: "array", items: "int" }, "[1, 2]", [1, 2]],
  [["null", { type: "enum", name: "E", symbols: ["EU", "NA"] }], "NA", "NA"],
  [{ type: "bytes", logicalType: "decimal", precision: 20, scale: 2 }, "12345678901234567.89", "12345678901234567.89"],
  [date, "2026/3/4 00:00:00", "2026-03-04"],
  [timestamp, "2026-03-04 10:00:00+00", "2026-03-04T10:00:00.000Z"],
  [timestamp, "2026-03-04 9:00:00.5 -0130", "2026-03-04T10:30:00.500Z"],
  [timestamp, "1772618400000", "2026-03-04T10:00:00.000Z"],
])("Avro %j takes %j", (type, cell, a) => {
  expect(avro(type, cell)).toEqual({ value: { a }, warnings: [] });
});

test.each([
  ["int", "", "got an empty cell"],
  ["int", "1.000", 'an integer without separators, got "1.000"'],
  ["long", "1.23457E+11", 'got "1.23457E+11"'],
  ["double", "1,50", 'got "1,50"'],
  [date, "03/04/2026", 'a date such as 2026-05-01, got "03/04/2026"'],
  [date, "2026-03-04 10:00", 'got "2026-03-04 10:00"'],
  [timestamp, "2026-03-04 10:00:00", "a time with its zone"],
])("Avro %j rejects %j, and quotes it", (type, cell, message) => {
  expect(() => avro(type, cell)).toThrow(message);
});

test.each([
  ["double", "1.200", "--decimal-comma"],
  [date, "46085", "spreadsheets count from 1900"],
  [timestamp, "1772618400", "may not be in the field's unit"],
  [timestamp, "1772618400000000", "may not be in the field's unit"],
])("a number for %j gets a warning: %s", (type, cell, message) => {
  expect(avro(type, cell).warnings).toEqual([expect.stringContaining(message)]);
});

test("a decimal comma is read on request, and then a point only separates thousands", () => {
  const converter = new CellConverter({ kinds: ["number"], empty: undefined }, new Warnings(), true);
  const cells = ["1.234,5", "1\u00a0234", "-0,25", "1.200"];
  expect(cells.map((cell) => converter.whole(cell, "the value", 1))).toEqual(["1234.5", "1234", "-0.25", "1200"]);
  expect(() => converter.whole("1.5", "the value", 1)).toThrow('got "1.5"');
});

test("JSON Schema types are found through references and combinators, and columns by a loose name", () => {
  const schema = {
    allOf: [{ properties: { orderId: { $ref: "#/$defs/id" }, paid: { type: "boolean" } }, required: ["orderId"] }],
    properties: {
      zip: { type: "string" },
      count: { type: "integer" },
      total: { oneOf: [{ type: "null" }, { type: "number" }] },
      size: { enum: [1, 2] },
    },
    $defs: { id: { type: "integer" } },
  };
  const row = { "Order ID": "1", PAID: "true", zip: "01", count: "", total: "", size: "2", other: "3" };
  expect(store("JSON", schema, row).value).toEqual({
    orderId: 1,
    paid: true,
    zip: "01",
    total: null,
    size: 2,
    other: "3",
  });
  expect(() => store("JSON", schema, { orderId: "" })).toThrow("column orderId: expected an integer");
});

test("an empty cell leaves a Protobuf field unset", () => {
  const schema = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; enum Kind { A = 0; B = 1; }
    message R { int32 order_id = 1; optional int32 count = 2; bool paid = 3; Kind kind = 4; google.protobuf.Timestamp at = 5; }`;
  const row = { ORDER_ID: "1", count: "", paid: "Yes", kind: "1", at: "2026-03-04 10:00:00 UTC" };
  expect(store("PROTOBUF", schema, row).value).toEqual({
    order_id: 1,
    paid: true,
    kind: "B",
    at: expect.stringMatching(/^2026-03-04T10:00:00/),
  });
});
