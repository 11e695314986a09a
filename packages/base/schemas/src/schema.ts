// Parses a schema of any format. The result is plain data: no schema is ever compiled to code.

import type { SchemaDependency, SchemaFormat } from "@varve/api";
import { encodeUtf8 } from "@varve/model";
import type { AvroType } from "./avro/avro-type.ts";
import { type AvroFlaw, AvroParser } from "./avro/parse.ts";
import type { JsonSchema } from "./json/json-schema-node.ts";
import { parseJsonSchema } from "./json/parse.ts";
import { type Json, readJson, sortedJson } from "./json-text.ts";
import { Budget, invalidSchema, schemaLimits } from "./limits.ts";
import { protoNormalForm } from "./protobuf/normal-form.ts";
import { type LinkedProto, linkProto, protoTextOf } from "./protobuf/schema.ts";

export interface SchemaSource {
  readonly format: SchemaFormat;
  /** The schema's text. For Protobuf, it may also be a base64 FileDescriptorProto. */
  readonly text: string;
  /** The schemas that this one references, directly or indirectly. Each comes after those that it needs. */
  readonly dependencies?: readonly SchemaDependency[] | undefined;
}

interface Texts {
  /** The schema's text as the registry stores and returns it: compact JSON, or a .proto file. */
  readonly text: string;
  /** A canonical text that is equal for schemas that differ only in spelling. It does not cover the dependencies. */
  readonly normalForm: string;
}

export type ParsedAvro = Texts & { readonly format: "AVRO"; readonly type: AvroType };
export type ParsedProtobuf = Texts & LinkedProto & { readonly format: "PROTOBUF" };
export type ParsedJsonSchema = Texts & JsonSchema & { readonly format: "JSON" };
export type ParsedSchema = ParsedAvro | ParsedProtobuf | ParsedJsonSchema;

export interface ParseOptions {
  /**
   * Whether to apply the stricter checks for a new schema, which reject an invalid Avro name, and a default that
   * is not of its field's type.
   */
  readonly isNew?: boolean | undefined;
  /** With `isNew`: an earlier version, whose invalid names and defaults the schema may keep. */
  readonly predecessor?: SchemaSource | undefined;
}

/**
 * Parses an Avro, Protobuf or JSON schema.
 * @throws {SchemaError} "invalidSchema", also for one that exceeds `schemaLimits`.
 */
export function parseSchema(source: SchemaSource, options: ParseOptions = {}): ParsedSchema {
  const { format, text, dependencies = [] } = source;
  checkSize(text, dependencies);
  const budget = new Budget();
  if (format === "PROTOBUF") {
    // A descriptor is parsed as the text that is stored for it, so the stored text is known to parse.
    const protoText = protoTextOf(text, dependencies, budget);
    checkSize(protoText, dependencies);
    const schema = linkProto(protoText, dependencies, budget);
    return { format, ...schema, text: protoText, normalForm: protoNormalForm(schema.file, schema) };
  }
  const { value, compact, longNumbers } = readJson(text, budget);
  const textsOf = (normal: Json): Texts => ({
    text: compact,
    normalForm: [sortedJson(normal), ...longNumbers].join(" "),
  });
  if (format === "JSON") return { format, ...parseJsonSchema(value, dependencies, budget), ...textsOf(value) };
  const parser = avroParser(dependencies, budget);
  const { type, normal } = parser.parseDocument(value);
  if (options.isNew === true) rejectNewFlaws(parser.flaws(), options.predecessor);
  return { format, type, ...textsOf(normal) };
}

function avroParser(dependencies: readonly SchemaDependency[], budget: Budget): AvroParser {
  const parser = new AvroParser(budget);
  for (const dependency of dependencies) parser.parseDocument(readJson(dependency.text, budget).value);
  return parser;
}

function rejectNewFlaws(flaws: readonly AvroFlaw[], predecessor: SchemaSource | undefined): void {
  const inherited = new Set<string>();
  if (flaws.length > 0 && predecessor?.format === "AVRO") {
    const budget = new Budget();
    const parser = avroParser(predecessor.dependencies ?? [], budget);
    parser.parseDocument(readJson(predecessor.text, budget).value);
    for (const { key } of parser.flaws()) inherited.add(key);
  }
  const flaw = flaws.find(({ key }) => !inherited.has(key));
  if (flaw !== undefined) throw invalidSchema(flaw.message);
}

function checkSize(text: string, dependencies: readonly SchemaDependency[]): void {
  const { textBytesMax, referencesMax, totalCharactersMax } = schemaLimits;
  if (text.length > textBytesMax || encodeUtf8(text).length > textBytesMax)
    throw invalidSchema(`the schema is larger than ${textBytesMax} bytes`);
  if (dependencies.length > referencesMax) throw invalidSchema(`the schema has more than ${referencesMax} references`);
  if (dependencies.reduce((sum, dependency) => sum + dependency.text.length, text.length) > totalCharactersMax)
    throw invalidSchema(`the schema and its references have more than ${totalCharactersMax} characters`);
}
