// Every generated schema is compatible with itself, also when its annotations change.

import type { SchemaFormat } from "@varve/api";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { checkEvolution, parseSchema } from "../src/index.ts";

/** Writes one schema with the given annotation everywhere, or with none. */
type Annotated<Schema> = (note: string | undefined) => Schema;

const names = fc.uniqueArray(fc.constantFrom("a", "b", "description", "title", "doc"), { maxLength: 3 });

function jsonSchemas(): fc.Arbitrary<Annotated<string>> {
  const leaf = fc.constantFrom<object>(
    ...["string", "integer", "null", ["number", "object"]].map((type) => ({ type })),
    { enum: [1, "a", { title: "data" }] },
    { pattern: "^(?=a)", minLength: 1 },
    { multipleOf: 0.1, exclusiveMinimum: 0 },
    { required: ["a"], dependencies: { a: ["b"] } },
    { minContains: 2, maxContains: 3, uniqueItems: true },
    { $ref: "#" },
    { $ref: "#/$defs/shared" },
  );
  const single = ["not", "if", "then", "else", "items", "contains", "propertyNames", "additionalProperties"];
  const { node } = fc.letrec<{ node: Annotated<unknown>; keyword: Annotated<object> }>((tie) => ({
    keyword: fc.oneof(
      fc
        .tuple(fc.constantFrom(...single, "unevaluatedProperties", "unevaluatedItems"), tie("node"))
        .map(([key, child]) => (note: string | undefined) => ({ [key]: child(note) })),
      fc
        .tuple(fc.constantFrom("allOf", "anyOf", "oneOf", "prefixItems"), fc.array(tie("node"), { maxLength: 3 }))
        .map(([key, children]) => (note: string | undefined) => ({ [key]: children.map((child) => child(note)) })),
      fc
        .tuple(fc.constantFrom("properties", "patternProperties", "dependentSchemas"), names, tie("node"))
        .map(([key, keys, child]) => (note: string | undefined) => ({
          [key]: Object.fromEntries(keys.map((it) => [it, child(note)])),
        })),
    ) as fc.Arbitrary<Annotated<object>>,
    node: fc.oneof(
      { maxDepth: 3 },
      fc.oneof(leaf, fc.boolean()).map(
        (own): Annotated<unknown> =>
          (note) =>
            annotate(own, note),
      ),
      {
        weight: 4,
        arbitrary: fc.tuple(fc.option(leaf), fc.array(tie("keyword"), { minLength: 1, maxLength: 3 })).map(
          ([own, parts]): Annotated<unknown> =>
            (note) =>
              annotate(Object.assign({}, own, ...parts.map((part) => part(note))), note),
        ),
      },
    ),
  }));
  const annotate = (schema: object | boolean, note: string | undefined) =>
    typeof schema === "boolean"
      ? schema
      : { title: note, ...schema, description: note, default: note, $comment: note, "x-properties": note };
  return fc.tuple(node, node).map(
    ([root, shared]) =>
      (note) =>
        JSON.stringify({ allOf: [root(note)], $defs: { shared: shared(note) } }),
  );
}

function avroSchemas(): fc.Arbitrary<Annotated<string>> {
  type Named = (doc: string | undefined, name: string) => unknown;
  const leaves: Named[] = [
    ...["int", "long", "double", "string", "bytes"].map(
      (type): Named =>
        (doc) => ({ type, doc }),
    ),
    (doc) => ({ type: "long", logicalType: "timestamp-millis", doc }),
    (doc, name) => ({ type: "fixed", name, size: 8, logicalType: "decimal", precision: 9, scale: 2, doc }),
    (doc, name) => ({ type: "enum", name, symbols: ["A", "B"], aliases: ["Root"], doc }),
    () => "Root",
  ];
  const { fields } = fc.letrec<{ type: Named; fields: Named }>((tie) => ({
    fields: fc.array(fc.tuple(tie("type"), fc.boolean()), { maxLength: 4 }).map(
      (types): Named =>
        (doc, record) =>
          types.map(([type, isUnion], at) => {
            const own = type(doc, `${record}_${at}`);
            // Two records whose names differ only in the namespace.
            const twins = ["x", "y"].map((space) => ({
              type: "record",
              name: `${space}.${record}_${at}T`,
              fields: [{ name: space, type: "int" }],
            }));
            return { name: `f${at}`, aliases: [`f${at + 1}`], doc, type: isUnion ? ["null", own, ...twins] : own };
          }),
    ),
    type: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(...leaves),
      tie("type").map(
        (items): Named =>
          (doc, name) => ({ type: "array", items: items(doc, name), doc }),
      ),
      tie("type").map(
        (values): Named =>
          (doc, name) => ({ type: "map", values: values(doc, name), doc }),
      ),
      tie("fields").map(
        (own): Named =>
          (doc, name) => ({ type: "record", name, fields: own(doc, name), doc }),
      ),
    ),
  }));
  return fields.map((own) => (doc) => JSON.stringify({ type: "record", name: "Root", fields: own(doc, "Root"), doc }));
}

function protobufSchemas(): fc.Arbitrary<Annotated<string>> {
  const type = fc.constantFrom("int32", "sint64", "fixed32", "double", "string", "bytes", "Root", "Kind");
  const form = fc.constantFrom("optional", "repeated", "required", "map", "oneof", "nested");
  return fc
    .tuple(fc.constantFrom("proto2", "proto3"), fc.array(fc.tuple(form, type), { maxLength: 8 }))
    .map(([syntax, members]) => (note) => {
      const tail = note === undefined ? ";" : ` [deprecated = true]; // ${note}\n`;
      const lines = members.map(([kind, of], index) => {
        const field = `f${index} = ${index + 1}${tail}`;
        if (kind === "map") return `map<string, ${of}> ${field}`;
        if (kind === "oneof") return `oneof o${index} { ${of} ${field} bool g${index} = ${index + 101}${tail} }`;
        if (kind === "nested") return `message M${index} { optional ${of} ${field} } optional M${index} ${field}`;
        return `${kind === "required" && syntax === "proto3" ? "" : kind} ${of} ${field}`;
      });
      const option = note === undefined ? "" : `option java_package = "${note}";`;
      return `syntax = "${syntax}"; package shop; ${option} enum Kind { A = 0; } message Root { ${lines.join(" ")} }`;
    });
}

test.each<[SchemaFormat, fc.Arbitrary<Annotated<string>>]>([
  ["JSON", jsonSchemas()],
  ["AVRO", avroSchemas()],
  ["PROTOBUF", protobufSchemas()],
])("a schema of type %s reads itself, with any annotations", async (format, schemas) => {
  await fc.assert(
    fc.property(schemas, (textOf) => {
      const [plain, copy, first, second] = [undefined, undefined, "one", "two"].map((note) =>
        parseSchema({ format, text: textOf(note) }),
      );
      expect(checkEvolution("FULL", copy!, plain!, 1)).toEqual([]);
      expect(checkEvolution("FULL", first!, plain!, 1)).toEqual([]);
      expect(checkEvolution("FULL", second!, first!, 1)).toEqual([]);
    }),
    { numRuns: 50 },
  );
});
