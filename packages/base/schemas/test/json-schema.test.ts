// JSON Schema's references and compatibility. Ajv checks that what passes is in fact compatible.

import { Ajv2019 } from "ajv/dist/2019.js";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { compareSchemas, type ParsedSchema, parseSchema } from "../src/index.ts";

const parse = (schema: unknown, references: Record<string, unknown> = {}): ParsedSchema =>
  parseSchema({
    format: "JSON",
    text: JSON.stringify(schema),
    dependencies: Object.entries(references).map(([name, json]) => ({ name, text: JSON.stringify(json) })),
  });
const problems = (reader: unknown, writer: unknown): string[] =>
  compareSchemas(parse(reader), parse(writer)).map(({ rule, path }) => `${rule} ${path}`);
const [string, integer, number] = [{ type: "string" }, { type: "integer" }, { type: "number" }];
const open = (properties: object, rest = {}) => ({ type: "object", properties, ...rest });
const closed = (properties: object, rest = {}) => open(properties, { additionalProperties: false, ...rest });
const sealed = (properties: object) => open(properties, { unevaluatedProperties: false });
const needing = (name: string, type: object = string) => open({ [name]: type }, { required: [name] });
const payment = (...ways: object[]) => ({ oneOf: ways.map((way) => ({ allOf: [needing("base"), way] })) });
const extending = (...parts: object[]) => ({ allOf: parts, unevaluatedProperties: false });
const either = (...branches: object[]) => ({ oneOf: branches, unevaluatedProperties: false });
// biome-ignore lint/suspicious/noThenProperty: it is JSON Schema's keyword
const when = (condition: object, outcome: object) => ({ if: condition, then: outcome });
const tagged = (...tags: string[]) => needing("kind", { enum: tags });

describe("compatibility", () => {
  test.each([
    ["a wider type", number, integer],
    ["a property added to a closed object", closed({ a: string }), closed({})],
    ["a property removed from an open object", open({}), open({ a: string })],
    ["a required property with a default", closed({ a: { ...string, default: "" } }, { required: ["a"] }), closed({})],
    [
      "a property that a pattern covers",
      closed({}, { patternProperties: { "^x-": string } }),
      closed({ "x-a": string }),
    ],
    ["a type that became a union", { oneOf: [{ type: "null" }, string] }, string],
    ["a list of types that became a union", { anyOf: [{ type: "null" }, string] }, { type: ["null", "string"] }],
    ["a definition that moved", { $ref: "#/$defs/a", $defs: { a: number } }, { allOf: [{ minimum: 1 }, integer] }],
    ["a wider part of a branch", payment(needing("n", number)), payment(needing("n", integer))],
    ["a further branch of parts", payment(needing("card"), needing("iban")), payment(needing("iban"))],
    [
      "a wider union in a branch",
      { oneOf: [{ anyOf: [string, number] }, { type: "null" }] },
      { oneOf: [{ anyOf: [string, integer] }, { type: "null" }] },
    ],
    ["a property added beside unevaluatedProperties", sealed({ a: string, b: string }), sealed({ a: string })],
    ["one added to a part", extending(open({ a: string, b: string })), extending(open({ a: string }))],
    [
      "one added to a branch",
      either(needing("a"), open({ b: string, c: string }, { required: ["b"] })),
      either(needing("a"), needing("b")),
    ],
    ["unevaluatedProperties in place of additionalProperties", sealed({ a: string }), closed({ a: string })],
    [
      "an item added before unevaluatedItems",
      { prefixItems: [string, string], unevaluatedItems: false },
      { prefixItems: [string], unevaluatedItems: false },
    ],
    ["a lower minContains", { contains: number, minContains: 1 }, { contains: integer, minContains: 2 }],
    ["a wider outcome", when(tagged("a"), needing("n", number)), when(tagged("a"), needing("n", integer))],
    ["a condition on a new tag", { ...tagged("a", "b"), ...when(tagged("b"), needing("n")) }, tagged("a")],
    ["a condition on a new property", { ...closed({ a: string }), ...when(needing("a"), needing("n")) }, closed({})],
    ["longer names", { propertyNames: { ...string, maxLength: 9 } }, { propertyNames: { maxLength: 5 } }],
    ["a smaller step", { multipleOf: 0.1 }, { multipleOf: 0.3 }],
    ["a bound of draft 4", { exclusiveMinimum: 1 }, { minimum: 1, exclusiveMinimum: true }],
  ])("accepts %s", (_, reader, writer) => {
    expect(problems(reader, writer)).toEqual([]);
  });

  test.each([
    [integer, number, "TYPE_NARROWED #/type"],
    [open({ a: string }), open({ a: number }), "TYPE_CHANGED #/properties/a/type"],
    [open({ a: string }), open({}), "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/a"],
    [closed({}), closed({ a: string }), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/a"],
    [closed({}), open({}), "ADDITIONAL_PROPERTIES_REMOVED #/additionalProperties"],
    [open({}, { required: ["constructor"] }), open({}), "REQUIRED_ATTRIBUTE_ADDED #/properties/constructor"],
    [{ enum: [1] }, { enum: [1, 2] }, "ENUM_ARRAY_NARROWED #/enum"],
    [{ maxLength: 1 }, { maxLength: 2 }, "MAX_LENGTH_DECREASED #/maxLength"],
    [{ minimum: 1 }, {}, "MINIMUM_ADDED #/minimum"],
    [{ pattern: "a" }, { pattern: "b" }, "PATTERN_CHANGED #/pattern"],
    [{ items: [string, string] }, { items: [string] }, "ITEM_ADDED_TO_OPEN_CONTENT_MODEL #/items/1"],
    [{ oneOf: [string, number] }, { oneOf: [string, { type: "null" }] }, "SUM_TYPE_NARROWED #"],
    [{ oneOf: [number, { ...string, maxLength: 1 }] }, string, "MAX_LENGTH_ADDED #/maxLength"],
    [sealed({ a: string }), open({ a: string }), "ADDITIONAL_PROPERTIES_REMOVED #/unevaluatedProperties"],
    [sealed({}), sealed({ a: string }), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/a"],
    [{ unevaluatedItems: string }, { items: number }, "TYPE_CHANGED #/items/type"],
    [
      { contains: string, minContains: 3 },
      { contains: string, minContains: 2 },
      "MIN_CONTAINS_INCREASED #/minContains",
    ],
    [{ contains: string, maxContains: 3 }, { contains: string }, "MAX_CONTAINS_ADDED #/maxContains"],
    [{ ...tagged("a"), ...when(tagged("a"), needing("n")) }, tagged("a"), "CONDITION_ADDED #/if"],
    [{ propertyNames: { maxLength: 5 } }, {}, "MAX_LENGTH_ADDED #/propertyNames/maxLength"],
    [{ not: number }, { not: integer }, "NOT_TYPE_EXTENDED #/not"],
    [{ dependencies: { a: ["b"] } }, {}, "DEPENDENCY_ARRAY_ADDED #/dependencies/a"],
  ])("rejects %j reading %j", (reader, writer, expected) => {
    expect(problems(reader, writer)).toEqual([expected]);
  });

  test("rejects a property that is dropped from a part or a branch under unevaluatedProperties", () => {
    const both = open({ a: string, b: string }, { required: ["a"] });
    expect(problems(extending(needing("a")), extending(both))).not.toEqual([]);
    expect(problems(either(needing("a"), needing("b")), either(both, needing("b")))).not.toEqual([]);
  });

  test("the lenient policy lets an open object gain properties, and changes no other rule", () => {
    const rules = (reader: object, writer: object) =>
      compareSchemas(parse(reader), parse(writer), true).map(({ rule }) => rule);
    expect(rules(open({ a: string }), open({}))).toEqual([]);
    expect(rules(closed({}), open({}))).toEqual([]);
    expect(rules(open({ a: string }), open({ a: number }))).toEqual(["TYPE_CHANGED"]);
  });

  test("accepts each schema as its own reader, and no reader that rejects a sample of the writer's", async () => {
    const leaf = fc.constantFrom<unknown>(true, false, string, integer, number, { enum: [1, "a"] }, { minimum: 1 });
    const { schema } = fc.letrec((tie) => ({
      schema: fc.oneof(
        { maxDepth: 2 },
        leaf,
        fc.record(
          {
            type: fc.constant("object"),
            properties: fc.dictionary(fc.constantFrom("a", "b"), tie("schema")),
            patternProperties: fc.record({ "^a": leaf }),
            additionalProperties: leaf,
            required: fc.constant(["a"]),
          },
          { requiredKeys: [] },
        ),
        fc.record({ items: tie("schema") }),
        fc.record({ not: leaf }),
        fc.record({ contains: leaf, minContains: fc.nat(2) }),
        fc
          .tuple(tie("schema"), tie("schema"))
          .map(([condition, outcome]) => when(condition as object, outcome as object)),
        fc.record({ allOf: fc.tuple(tie("schema")), unevaluatedProperties: leaf }),
        fc.record({ anyOf: fc.tuple(tie("schema"), tie("schema")) }),
        fc.record({ allOf: fc.tuple(tie("schema"), tie("schema")) }),
      ),
    }));
    const scalars = [null, 0, 1, 1.5, "a", "b", {}];
    const samples = scalars.flatMap((it) => [it, [it], { a: it }, { b: it }, { ab: it }, { a: 1, c: it }]);
    const ajv = new Ajv2019({ strict: false, validateSchema: false });
    const pool = (await fc.sample(schema, { numRuns: 70, seed: 1 })).map((json) => {
      const validate = ajv.compile(json as object);
      return { json, parsed: parse(json), accepts: samples.map((sample) => validate(sample)) };
    });
    for (const reader of pool) {
      expect(problems(reader.json, reader.json), JSON.stringify(reader.json)).toEqual([]);
      for (const writer of pool.filter(({ parsed }) => compareSchemas(reader.parsed, parsed).length === 0)) {
        const lost = samples.filter((_, index) => writer.accepts[index] && !reader.accepts[index]);
        expect(lost, JSON.stringify([reader.json, writer.json])).toEqual([]);
      }
    }
  });

  test("does not keep a result that rested on a wrong assumption about a recursive type", () => {
    const [a, b] = [{ $ref: "#/$defs/a" }, { $ref: "#/$defs/b" }];
    const schema = (leaf: object, first: object) => ({
      ...closed({ first, second: b }),
      $defs: { a: closed({ b, leaf }), b: closed({ a }) },
    });
    expect(problems(schema(string, { anyOf: [a, true] }), schema(number, a))).not.toEqual([]);
  });
});

describe("bounds", () => {
  const chain = (length: number, leaf: object) => {
    const link = (level: number) => ({ $ref: `#/$defs/${level + 1}` });
    const levels = Array.from({ length }, (_, level) => closed({ a: link(level), b: link(level) }));
    return { $ref: "#/$defs/0", $defs: { ...[...levels, leaf] } };
  };

  const union = (length: number, step: number) => ({
    anyOf: Array.from({ length }, (_, index) => ({ const: step * index })),
  });

  test("a graph with exponentially many paths is compared once per node", () => {
    expect(problems(chain(300, number), chain(300, integer))).toEqual([]);
  });

  test("a longer chain of references is rejected before the stack overflows", () => {
    expect(() => problems(chain(1_000, number), chain(1_000, integer))).toThrow("nest deeper than 400");
  });

  test("a comparison of every branch with every other runs out of steps", () => {
    expect(() => problems(union(2_000, 1), union(2_000, -1))).toThrow("too complex");
  });

  test("unchanged subschemas cost next to nothing, however many or deep", () => {
    expect(problems({ ...chain(1_000, string), title: "new" }, chain(1_000, string))).toEqual([]);
    expect(problems({ anyOf: [string, ...union(2_000, 1).anyOf] }, union(2_000, 1))).toEqual([]);
  });

  test("a pattern that backtracks runs in linear time", () => {
    const reader = closed({}, { patternProperties: { "^(a+)+$": string } });
    expect(problems(reader, closed({ [`${"a".repeat(80)}!`]: string }))).toHaveLength(1);
  });
});

describe("references", () => {
  test("resolve by name, by $id and by anchor", () => {
    const schema = {
      $id: "https://shop.example/v1/order.json",
      items: [{ $ref: "../money.json#cents" }, { $ref: "n" }],
    };
    const withType = (type: object) =>
      parse(schema, {
        money: { $id: "https://shop.example/money.json", $defs: { c: { $anchor: "cents", ...type } } },
        n: type,
      });
    expect(compareSchemas(withType(integer), withType(number))).toHaveLength(2);
  });

  test.each([
    [{ $ref: "https://shop.example/a.json" }, "is not among the references, and is never fetched"],
    [{ $ref: "#/__proto__" }, "points to no schema"],
    [open({ a: { type: "text" } }), "#/properties/a/type: it must be a type's name"],
    [{ allOf: {} }, "#/allOf: it must be an array"],
    [7, "must be an object or a boolean"],
  ])("%j is rejected", (schema, message) => {
    expect(() => parse(schema)).toThrow(message);
  });
});
