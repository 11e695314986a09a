// Avro's identity and compatibility, with avsc as a second opinion.

import avsc from "avsc";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { compareSchemas, type ParsedSchema, parseSchema } from "../src/index.ts";

const parse = (schema: unknown): ParsedSchema =>
  parseSchema({ format: "AVRO", text: JSON.stringify(schema) }, { isNew: true });
const order = (...fields: object[]) => ({ type: "record", name: "Order", fields });
const problems = (reader: unknown, writer: unknown): string[] =>
  compareSchemas(parse(reader), parse(writer)).map(({ rule, path }) => `${rule} ${path}`);
const status = (symbols: string[], rest = {}) => ({ type: "enum", name: "Status", symbols, ...rest });
const id = { name: "id", type: "int" };
const decimal = (precision: number, scale: number) => ({ type: "bytes", logicalType: "decimal", precision, scale });
const time = (logicalType: unknown) => ({ type: "long", logicalType });

describe("identity", () => {
  test("ignores key order, wrappers and the spelling of names", () => {
    const short = { namespace: "shop", ...order({ name: "next", type: ["null", "Order"] }, id) };
    const fields = [
      { type: [{ type: "null" }, "shop.Order"], name: "next" },
      { ...id, type: { type: "int" } },
    ];
    expect(parse({ fields, name: "shop.Order", type: "record" }).normalForm).toBe(parse(short).normalForm);
  });

  test("keeps docs, defaults and logical types", () => {
    const variants = [{}, { doc: "a" }, { default: 1 }, { type: { type: "int", logicalType: "date" } }];
    expect(new Set(variants.map((variant) => parse(order({ ...id, ...variant })).normalForm)).size).toBe(4);
  });

  test("keeps every digit of a long default", () => {
    const text = (last: number) =>
      `{"type":"record","name":"A","fields":[{"name":"a b","type":"long","default":922337203685477580${last}}]}`;
    const [one, other] = [6, 7].map((last) =>
      parseSchema({ format: "AVRO", text: text(last).replace("a b", "a").replaceAll(",", " ,\n") }),
    );
    expect(other?.text).toBe(text(7).replace("a b", "a"));
    expect(one?.normalForm).not.toBe(other?.normalForm);
  });
});

describe("compatibility", () => {
  test.each([
    ["a new field with a default", order(id, { name: "n", type: "int", default: 0 }), order(id), []],
    ["a removed field", order(), order(id), []],
    ["a renamed field with an alias", order({ name: "key", type: "long", aliases: ["id"] }), order(id), []],
    ["a renamed record with an alias", { ...order(id), name: "Sale", aliases: ["Order"] }, order(id), []],
    ["an enum with a default", status(["A"], { default: "A" }), status(["A", "B"]), []],
    ["a new field without a default", order(id), order(), ["READER_FIELD_MISSING_DEFAULT_VALUE Order.id"]],
    ["a narrowed type", order(id), order({ ...id, type: "long" }), ["TYPE_MISMATCH Order.id"]],
    ["a renamed record", { ...order(), name: "Sale" }, order(), ["NAME_MISMATCH Sale"]],
    ["a removed symbol", status(["A"]), status(["A", "B"]), ["MISSING_ENUM_SYMBOLS Status"]],
    ["a removed branch", ["null", "int"], ["null", "int", "string"], ["MISSING_UNION_BRANCH union"]],
    [
      "another size",
      { type: "fixed", name: "F", size: 2 },
      { type: "fixed", name: "F", size: 4 },
      ["FIXED_SIZE_MISMATCH F"],
    ],
    ["a higher precision", decimal(12, 2), decimal(9, 2), []],
    ["a new logical type", time("timestamp-millis"), "long", []],
    ["an invalid logical type", time({ toString: 1 }), time("timestamp-millis"), []],
    ["another scale", ["null", decimal(9, 4)], decimal(9, 2), ["LOGICAL_TYPE_MISMATCH union"]],
    ["another unit", time("timestamp-micros"), time("timestamp-millis"), ["LOGICAL_TYPE_MISMATCH long"]],
    ["days as a time", time("timestamp-millis"), { type: "int", logicalType: "date" }, ["LOGICAL_TYPE_MISMATCH long"]],
    ["a field inside a union", ["null", order(id)], order(), ["READER_FIELD_MISSING_DEFAULT_VALUE Order.id"]],
  ])("%s", (_, reader, writer, expected) => {
    expect(problems(reader, writer)).toEqual(expected);
  });

  test("agrees with avsc on random types", async () => {
    // avsc 5 lacks the promotion of bytes to string, so bytes are left out.
    const leaf = fc.constantFrom<unknown>("null", "boolean", "int", "long", "float", "double", "string");
    const container = fc.oneof(
      leaf,
      leaf.map((items) => ({ type: "array", items })),
      leaf.map((values) => ({ type: "map", values })),
    );
    const type = fc.oneof(
      container,
      container.filter((branch) => branch !== "null").map((branch) => ["null", branch]),
    );
    const record = fc
      .uniqueArray(fc.record({ name: fc.constantFrom("a", "b"), type }), { selector: ({ name }) => name })
      .map((fields) => order(...fields));
    const typeOf = (schema: unknown) => avsc.Type.forSchema(schema as avsc.Schema);
    const avscAccepts = (reader: unknown, writer: unknown): boolean => {
      try {
        return typeOf(reader).createResolver(typeOf(writer)) !== undefined;
      } catch {
        return false;
      }
    };
    await fc.assert(
      fc.property(
        record,
        record,
        (reader, writer) => (problems(reader, writer).length === 0) === avscAccepts(reader, writer),
      ),
      { numRuns: 300, seed: 1 },
    );
  });

  test("visits types once that are recursive, or reached in exponentially many ways", () => {
    const chain = (leaf: string) =>
      Array.from({ length: 3_000 }, (_, level) => ({
        type: "record",
        name: `L${level}`,
        fields: ["a", "b"].map((name) => ({ name, type: level === 0 ? [leaf, "L0"] : `L${level - 1}` })),
      }));
    expect(problems(chain("long"), chain("int"))).toEqual([]);
  });
});

describe("invalid schemas", () => {
  test.each([
    [order(id, id), "field id appears twice"],
    [order({ ...id, default: "x" }), 'Order.id: its default "x" is not of its type'],
    [order({ ...id, type: "constructor" }), "type constructor is not defined"],
    [order({ ...id, name: "a;process.exit()" }), "is not a valid name"],
    [["int", ["null"]], "a union cannot hold a union"],
    [[order(), order()], "defined twice"],
    [JSON.parse(`${"[".repeat(201)}${"]".repeat(201)}`), "nests deeper than 200"],
    [{ ...order(), doc: "é".repeat(600_000) }, "larger than 1048576 bytes"],
  ])("are rejected with the cause: %#", (schema, message) => {
    expect(() => parse(schema)).toThrow(message);
  });

  test("a default that takes exponential time to check is rejected", () => {
    let value: unknown = 1;
    for (let depth = 0; depth < 60; depth++) value = { next: value };
    const inner = { type: "record", name: "B", fields: [{ name: "next", type: ["Order", "B"] }] };
    expect(() => parse(order({ name: "next", type: ["Order", inner], default: value }))).toThrow("too complex");
  });
});

test("__proto__ is an ordinary name", () => {
  expect(problems(order({ name: "__proto__", type: "int" }), order())).toEqual([
    "READER_FIELD_MISSING_DEFAULT_VALUE Order.__proto__",
  ]);
});
