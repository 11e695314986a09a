// Parses the revisions of a schema, and checks messages against them.

import { SchemaError } from "@varve/api";
import { encodeUtf8 } from "@varve/model";
import {
  compareSchemas,
  type ParsedAvro,
  type ParsedProtobuf,
  type PayloadCheck,
  parseSchema,
  payloadCheck,
} from "@varve/schemas";
import { invalidArgument } from "../errors.ts";
import { schemaBytesMax } from "../limits.ts";
import type { Decoded } from "../wire/schema.ts";
import { encodings, type schema, schemaTypes } from "../wire/schema-messages.ts";

export interface Definition {
  readonly type: "AVRO" | "PROTOCOL_BUFFER";
  readonly text: string;
}

export interface Revision extends Definition {
  /** The schema revision's id, of eight hexadecimal digits. */
  readonly id: string;
  readonly createdAtMs: number;
}

export type Encoding = Parameters<PayloadCheck>[1];

/**
 * Validates the schema in a request.
 * @throws {StatusError} INVALID_ARGUMENT
 */
export function parseDefinition(message: Decoded<typeof schema> | undefined): Definition {
  const type = schemaTypes[message?.type ?? 0];
  if (type !== "AVRO" && type !== "PROTOCOL_BUFFER")
    throw invalidArgument("a schema's type is AVRO or PROTOCOL_BUFFER");
  const definition = { type, text: message!.definition };
  if (encodeUtf8(definition.text).length > schemaBytesMax)
    throw invalidArgument(`a schema's definition may have ${schemaBytesMax} bytes`);
  checkOf(definition);
  return definition;
}

export function checkOf(definition: Definition): PayloadCheck {
  return payloadCheck(parse(definition));
}

/**
 * Requires that two schema revisions can each read what the other wrote, since publishers and subscribers upgrade
 * in any order.
 */
export function requireCompatible(latest: Definition, next: Definition): void {
  const [one, other] = [parse(latest), parse(next)];
  const [found] = [...compareSchemas(other, one), ...compareSchemas(one, other)];
  if (found !== undefined)
    throw invalidArgument(`the revision is incompatible with the latest one: ${found.path}: ${found.message}`);
}

export function encodingOf(number: number): Encoding {
  if (encodings[number] === "JSON") return "json";
  if (encodings[number] === "BINARY") return "binary";
  throw invalidArgument("encoding must be JSON or BINARY");
}

export function encodingNameOf(encoding: Encoding): "JSON" | "BINARY" {
  return encoding === "json" ? "JSON" : "BINARY";
}

function parse({ type, text }: Definition): ParsedAvro | ParsedProtobuf {
  try {
    const parsed = parseSchema({ format: type === "AVRO" ? "AVRO" : "PROTOBUF", text }, { isNew: true });
    if (parsed.format === "PROTOBUF" && parsed.file.messages.length !== 1)
      throw invalidArgument("a Protobuf schema must have exactly one top-level message");
    return parsed as ParsedAvro | ParsedProtobuf;
  } catch (error) {
    throw error instanceof SchemaError ? invalidArgument(`the schema is invalid: ${error.message}`) : error;
  }
}
