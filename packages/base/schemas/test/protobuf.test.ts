// Protobuf's text, descriptors, identity and compatibility. protobufjs checks the descriptors and the built-in types.

import { createRequire } from "node:module";
import { SchemaError } from "@varve/api";
import * as fc from "fast-check";
import protobuf from "protobufjs";
import { describe, expect, test } from "vitest";
import {
  compareSchemas,
  descriptorOf,
  foldMaps,
  type ParsedProtobuf,
  parseSchema,
  type SchemaSource,
} from "../src/index.ts";

const require = createRequire(import.meta.url);
const parse = (text: string, dependencies?: SchemaSource["dependencies"]): ParsedProtobuf =>
  parseSchema({ format: "PROTOBUF", text, dependencies }) as ParsedProtobuf;
const proto3 = (body: string): string => `syntax = "proto3"; package shop; ${body}`;

const rich = proto3(`
  import "google/protobuf/timestamp.proto"; import public "google/type/money.proto";
  import "confluent/meta.proto"; import "google/protobuf/descriptor.proto";
  option java_package = "com.shop" ".é\\n"; option optimize_for = CODE_SIZE;
  extend google.protobuf.FieldOptions { repeated sint32 steps = 5000; float weight = 5001; }
  /* An order. */
  message Order {
    reserved 20 to 30, 100 to max; reserved "old";
    message Line { string sku = 0x1 [(steps) = -1, (steps) = 2, (weight) = 0.1]; }
    message Note {}
    map<string, Line> lines = 1; // after Line
    optional string email = 2 [json_name = "mail", deprecated = true,
      (confluent.field_meta) = { tags: ["PII", "EU"] params { key: "a" value: "b" } }, (confluent.field_meta).doc = "x"];
    oneof payment { google.type.Money cash = 3; string card = 4; }
    repeated .google.protobuf.Timestamp seen_at = 5;
    Status status = 6;
  }
  enum Status { option allow_alias = true; NEW = 0; FRESH = 0; LOST = -1 [deprecated = true]; reserved 5 to 7; }
  service Shop { rpc Watch (Order) returns (stream Order) { option idempotency_level = IDEMPOTENT; } }`);
const legacy = `message A {
  required bytes raw = 1 [default = "\\xff\\0'"]; optional string s = 2 [default = "é\\""];
  optional double d = 3 [default = -inf]; repeated group Item = 4 { optional int32 n = 1 [default = 010]; }
  extensions 100 to 199; extend A { optional int32 more = 100; } }`;
const edition = `edition = "2023"; message A { reserved old; int32 n = 1 [features.field_presence = IMPLICIT]; }`;

describe("descriptors", () => {
  test.each([rich, legacy, edition])("convert to text and back without loss: %#", (text) => {
    const original = parse(text);
    const converted = parse(descriptorOf(original));
    expect(converted.normalForm).toBe(original.normalForm);
    expect(descriptorOf(converted)).toBe(descriptorOf(original));
  });

  test("are what protobufjs reads", () => {
    const root = protobuf.Root.fromJSON(require("protobufjs/google/protobuf/descriptor.json"));
    const file = root.lookupType("FileDescriptorProto").decode(Buffer.from(descriptorOf(parse(rich)), "base64"));
    expect(file.toJSON()).toMatchObject({
      name: "default",
      publicDependency: [1],
      options: { javaPackage: "com.shop.é\n", optimizeFor: "CODE_SIZE" },
      messageType: [
        {
          nestedType: [{ name: "Line" }, { name: "Note" }, { name: "LinesEntry", options: { mapEntry: true } }],
          oneofDecl: [{ name: "payment" }, { name: "_email" }],
          reservedRange: [{ start: 20, end: 31 }, { end: 2 ** 29 }],
          field: [
            { label: "LABEL_REPEATED", typeName: ".shop.Order.LinesEntry" },
            { jsonName: "mail", oneofIndex: 1, proto3Optional: true },
            { oneofIndex: 0, typeName: ".google.type.Money" },
            { oneofIndex: 0, type: "TYPE_STRING" },
            { jsonName: "seenAt" },
            { type: "TYPE_ENUM" },
          ],
        },
      ],
      enumType: [{ value: [{ number: 0 }, { number: 0 }, { number: -1 }] }],
    });
  });

  test("and texts that are corrupt are parsed or rejected, and nothing else", async () => {
    const mutations = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 3 });
    const descriptor = Buffer.from(descriptorOf(parse(rich)), "base64");
    await fc.assert(
      fc.property(mutations, fc.boolean(), (changes, isText) => {
        const bytes = Buffer.from(isText ? rich : descriptor);
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        try {
          descriptorOf(parse(bytes.toString(isText ? "utf8" : "base64")));
        } catch (error) {
          if (!(error instanceof SchemaError)) throw error;
        }
      }),
      { numRuns: 200, seed: 1 },
    );
  });
});

test("the built-in well-known types have protobufjs's field numbers", () => {
  const common = ["any", "duration", "empty", "field_mask", "struct", "timestamp", "wrappers"];
  const roots = [
    ...common.map((name) => protobuf.common.get(`google/protobuf/${name}.proto`)),
    ...["type", "api"].map((name) => require(`protobufjs/google/protobuf/${name}.json`)),
  ].map((json) => new protobuf.Root().addJSON(json.nested));
  const { types } = parse([...common, "api"].map((name) => `import "google/protobuf/${name}.proto";`).join(""));
  const messages = [...types.values()].filter((type) => type.kind === "message").filter((type) => !type.isMapEntry);
  expect(messages).toHaveLength(26);
  for (const { fullName, fields } of messages) {
    const own = Object.fromEntries(fields.map(({ name, number }) => [protobuf.util.camelCase(name), number]));
    const root = roots.find((candidate) => candidate.lookup(fullName) !== null) as protobuf.Root;
    const known = root.lookupType(fullName).fieldsArray.map(({ name, id }) => [protobuf.util.camelCase(name), id]);
    expect(own, fullName).toMatchObject(Object.fromEntries(known));
  }
});

test("identity ignores comments and the order of fields, but not the order of messages", () => {
  const formOf = (body: string): string => parse(proto3(body)).normalForm;
  const form = formOf("message A { int32 a = 1; B b = 2; } message B {}");
  expect(formOf("// c\nmessage A { .shop.B b = 2; int32 a = 1; } message B {}")).toBe(form);
  expect(formOf("message B {} message A { int32 a = 1; B b = 2; }")).not.toBe(form);
});

test("a map's spelling is part of the identity only where it changes the index of a message", () => {
  const before = parse(proto3("message A { map<string, int32> tags = 1; message B {} }"));
  const spelledOut = parse(descriptorOf(before));
  expect(spelledOut.text).toContain("option map_entry = true;");
  expect(spelledOut.normalForm).not.toBe(before.normalForm);
  expect(descriptorOf(spelledOut)).toBe(descriptorOf(before));
  expect(compareSchemas(spelledOut, before)).toEqual([]);
  expect(parse(foldMaps(spelledOut.text, [])).normalForm).toBe(before.normalForm);
  const after = parse(proto3("message A { message B {} map<string, int32> tags = 1; }"));
  expect(parse(descriptorOf(after)).normalForm).toBe(after.normalForm);
});

describe("compatibility", () => {
  const file = (fields: string) => parse(`package shop; message A { ${fields} } message B {} enum E { X = 0; }`);
  test.each([
    ["int64 renamed = 1; string added = 3;", "int32 a = 1; string removed = 2;", []],
    ["E a = 1; repeated bytes b = 2;", "bool a = 1; string b = 2;", []],
    ["oneof o { int32 a = 1; int32 added = 2; }", "int32 a = 1;", []],
    ["sint32 a = 1;", "int32 a = 1;", ["FIELD_SCALAR_KIND_CHANGED shop.A.a"]],
    ["B a = 1;", "bytes a = 1;", ["FIELD_KIND_CHANGED shop.A.a"]],
    ["B a = 1;", "A a = 1;", ["FIELD_NAMED_TYPE_CHANGED shop.A.a"]],
    ["int32 a = 1;", "repeated int32 a = 1;", ["FIELD_NUMERIC_LABEL_CHANGED shop.A.a"]],
    ["map<string, float> b = 1;", "map<string, int32> a = 1;", ["FIELD_SCALAR_KIND_CHANGED shop.A.AEntry.value"]],
    ["required int32 a = 1;", "", ["REQUIRED_FIELD_ADDED shop.A.a"]],
    ["", "required int32 a = 1;", ["REQUIRED_FIELD_REMOVED shop.A.a"]],
    ["", "message Inner {}", ["MESSAGE_REMOVED shop.A.Inner"]],
    ["oneof o { E a = 1; }", "oneof o { E a = 1; E b = 2; }", ["ONEOF_FIELD_REMOVED shop.A.b"]],
    ["oneof p { E a = 1; }", "oneof o { E a = 1; E b = 2; }", ["ONEOF_FIELD_REMOVED shop.A.b"]],
    ["oneof o { E a = 1; } E b = 2;", "oneof o { E a = 1; E b = 2; }", []],
    ["", "oneof o { E a = 1; E b = 2; }", []],
    ["oneof o { E a = 1; E b = 2; }", "E a = 1; E b = 2;", ["MULTIPLE_FIELDS_MOVED_TO_ONEOF shop.A.o"]],
    ["oneof o { E a = 1; E b = 2; }", "oneof o { E a = 1; } E b = 2;", ["FIELD_MOVED_TO_EXISTING_ONEOF shop.A.o"]],
  ])("%s reading %s", (reader, writer, expected) => {
    expect(compareSchemas(file(reader), file(writer)).map(({ rule, path }) => `${rule} ${path}`)).toEqual(expected);
  });

  test("a message may move to another package, and is compared with each counterpart", () => {
    const dependencies = Object.entries({ old: "int32", same: "int64", other: "string" }).map(([name, type]) => ({
      name,
      text: `syntax = "proto3"; package ${name}; message O { message C { ${type} n = 1; } } message C { ${type} n = 1; }`,
    }));
    const withTypes = (first: string, second: string) =>
      parse(
        proto3(`import "old"; import "same"; import "other"; message A { ${first} a = 1; ${second} b = 2; }`),
        dependencies,
      );
    const rulesOf = (first: string, second: string) =>
      compareSchemas(withTypes(first, second), withTypes("old.O.C", "old.O.C")).map(({ rule }) => rule);
    expect(rulesOf("same.O.C", "old.O.C")).toEqual([]);
    expect(rulesOf("same.O.C", "other.O.C")).toEqual(["FIELD_SCALAR_KIND_CHANGED"]);
    expect(rulesOf("same.C", "old.O.C")).toEqual(["FIELD_NAMED_TYPE_CHANGED"]);
  });

  test("follows fields into references", () => {
    const withType = (type: string) =>
      parse(proto3('import "c.proto"; message A { C c = 1; }'), [
        { name: "c.proto", text: proto3(`message C { ${type} n = 1; C next = 2; }`) },
      ]);
    expect(compareSchemas(withType("string"), withType("int32"))).toMatchObject([{ path: "shop.C.n" }]);
  });
});

test.each([
  ["message A {\n int32 a = 1 }", 'line 2: expected ";", found "}"'],
  ["message A { int32 a = 1; int32 b = 1; }", "field number 1 appears twice"],
  ["message A { reserved 1; int32 a = 1; }", "A.a: its name or number is reserved"],
  ['import "c.proto"; message A { C c = 1; }', "the import c.proto needs a reference"],
  ["message A { __proto__ c = 1; }", "type __proto__ is not defined"],
  ["message A {".repeat(201), "nests deeper than 200"],
  ["option a = {", "found the end"],
  ["AAAA", "neither a .proto file nor a base64 FileDescriptorProto"],
])("an invalid schema is rejected with the cause: %#", (text, message) => {
  expect(() => parse(text)).toThrow(message);
});
