// Reads a schema from a user's file, and works out its format and references.

import { Buffer } from "node:buffer";
import type { SchemaFormat, SchemaInput, SchemaReference } from "@varve/client";
import { parseSchemaSelector } from "@varve/client/tooling";
import { tryDecodeFile } from "@varve/model";
import { schemaLimits } from "@varve/schemas";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { CommandError } from "../../failures/failure.ts";
import { inputName, readInput } from "../../files/read-input.ts";
import { foreignFormatOf } from "../../parsing/encodings.ts";
import { printable } from "../../terminal/table.ts";
import type { fileFlags } from "./flags.ts";

/**
 * The largest schema file that is read. It is twice the registry's limit, since UTF-16 takes two bytes for what
 * the registry stores in one.
 */
const fileBytesMax = 2 * schemaLimits.textBytesMax;
/** The largest schema text that the command sends. It leaves space in the request for the subject and references. */
const textBytesMax = schemaLimits.textBytesMax - 1_024;

/**
 * Reads a schema from a file, and works out its format and references.
 * @throws {CommandError | UsageError}
 */
export async function readSchemaFile(
  path: string,
  { flags, signal }: Pick<Invocation<typeof fileFlags>, "flags" | "signal">,
): Promise<SchemaInput> {
  const references = flags.reference.map(parseReference);
  const unreadable = (problem: string) => new CommandError("failed", `${inputName(path)} ${problem}`);
  const bytes = await readInput(path, fileBytesMax, signal);
  if (bytes === undefined) throw unreadable(`is larger than a schema may be, ${textBytesMax} bytes`);
  const foreign = foreignFormatOf(Buffer.from(bytes));
  if (foreign !== undefined) throw unreadable(`is not a schema's text, but ${foreign.replace(/; export.*/, "")}`);
  const text = tryDecodeFile(bytes)?.replaceAll(/\r\n?/g, "\n");
  if (text === undefined) throw unreadable("is not UTF-8; convert it, as in iconv -f windows-1252 -t utf-8");
  if (text.trim() === "") throw unreadable("is empty");
  if (Buffer.byteLength(text) > textBytesMax) throw unreadable(`is larger than a schema may be, ${textBytesMax} bytes`);
  const format = (flags.type?.toUpperCase() as SchemaFormat | undefined) ?? formatOf(path, text);
  if (format !== undefined) return { format, text, references };
  throw new UsageError([`the format of ${inputName(path)} is unclear; add --type avro, protobuf or json`]);
}

/**
 * Guesses a schema's format from its path and text. Only clear signs count: `{"type":"string"}` is both Avro and
 * JSON Schema, and any object is a JSON Schema.
 */
function formatOf(path: string, text: string): SchemaFormat | undefined {
  if (/\.avsc$/i.test(path)) return "AVRO";
  if (/\.proto$/i.test(path)) return "PROTOBUF";
  if (!/^\s*[{["]/.test(text) && /\b(?:syntax|edition)\s*=|\bmessage\s+\w+\s*\{/.test(text)) return "PROTOBUF";
  let schema: unknown;
  try {
    schema = JSON.parse(text);
  } catch (error) {
    throw new CommandError(
      "failed",
      `${inputName(path)} is neither JSON nor a .proto file: ${printable((error as Error).message)}`,
    );
  }
  if (schema === null || typeof schema === "boolean") return undefined;
  if (typeof schema !== "object" || Array.isArray(schema)) return "AVRO";
  const type = String((schema as { type?: unknown }).type);
  if (["record", "error", "enum", "fixed", "map", "int", "long", "float", "double", "bytes"].includes(type))
    return "AVRO";
  const hasKeyword = ["$schema", "$ref", "properties", "oneOf", "anyOf", "allOf"].some((name) => name in schema!);
  return hasKeyword || ["object", "integer", "number"].includes(type) ? "JSON" : undefined;
}

function parseReference(text: string): SchemaReference {
  const [, name, target] = /^([^=]+)=(.+)$/s.exec(text) ?? [];
  const selector = parseSchemaSelector(target ?? "");
  if (name === undefined || "id" in selector || selector.version === 0) {
    const example = "shop.Money=money@1";
    throw new UsageError([`--reference is name=subject[@version], as in ${example}, not ${JSON.stringify(text)}`]);
  }
  return { name, subject: selector.subject, version: typeof selector.version === "number" ? selector.version : -1 };
}
