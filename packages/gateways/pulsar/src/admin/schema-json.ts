// Converts between a schema of the binary protocol and its JSON in the admin API.

import { RestError } from "@varve/listener";
import { decodeUtf8, encodeUtf8, withoutBom } from "@varve/model";
import { Budget, isJsonObject, type Json, type JsonObject, readJson } from "@varve/schemas";
import type { DatedSchema } from "../schemas.ts";
import type { Schema } from "../wire/metadata.ts";

/** The names of Pulsar's schema types, indexed by their number on the wire. */
const typeNames = [
  ...["NONE", "STRING", "JSON", "PROTOBUF", "AVRO", "BOOLEAN", "INT8", "INT16", "INT32", "INT64", "FLOAT", "DOUBLE"],
  ...["DATE", "TIME", "TIMESTAMP", "KEY_VALUE", "INSTANT", "LOCAL_DATE", "LOCAL_TIME", "LOCAL_DATE_TIME"],
  "PROTOBUF_NATIVE",
];
const keyValueType = typeNames.indexOf("KEY_VALUE");
const definitionStepsMax = 1_000_000;

export function jsonOfSchema({ schema, number, createdAtMs }: DatedSchema): JsonObject {
  const { type, definition, properties = [] } = schema;
  return {
    version: number,
    type: typeNames[type] ?? "NONE",
    timestamp: createdAtMs,
    data: type === keyValueType ? keyValueTextOf(definition) : withoutBom(decodeUtf8(definition)),
    properties: Object.fromEntries(properties.map(({ key, value }) => [key, value])),
  };
}

/**
 * Parses a schema from the admin API's JSON.
 * @throws {RestError} 422
 */
export function schemaOfJson({ type: typeName, schema, properties }: JsonObject, name: string): Schema {
  const type = typeNames.indexOf(String(typeName));
  if (type < 1) throw new RestError(422, `the type must be one of ${typeNames.slice(1).join(", ")}`);
  const [text, given] = [schema ?? "", properties ?? {}];
  if (typeof text !== "string") throw new RestError(422, "schema must be a string");
  if (!isJsonObject(given) || Object.values(given).some((value) => typeof value !== "string"))
    throw new RestError(422, "properties must be an object of strings");
  const definition = type === keyValueType ? keyValueDefinitionOf(text) : encodeUtf8(text);
  return {
    name,
    type,
    definition,
    properties: Object.entries(given).map(([key, value]) => ({ key, value: String(value) })),
  };
}

/**
 * Converts a KeyValue schema's definition to text. The definition holds that of the key and that of the value,
 * each after its size, where -1 means none.
 */
function keyValueTextOf(definition: Uint8Array): string {
  const view = new DataView(definition.buffer, definition.byteOffset, definition.length);
  let at = 0;
  const next = (): Json => {
    const size = at + 4 <= definition.length ? Math.max(0, view.getInt32(at)) : 0;
    const text = withoutBom(decodeUtf8(definition.subarray(at + 4, at + 4 + size)));
    at += 4 + size;
    return parsed(text) ?? text;
  };
  return JSON.stringify({ key: next(), value: next() });
}

function keyValueDefinitionOf(text: string): Uint8Array {
  const json = parsed(text);
  if (!isJsonObject(json)) throw new RestError(422, "a KEY_VALUE schema must be a JSON object with a key and a value");
  const encode = (part: Json = "") => encodeUtf8(typeof part === "string" ? part : JSON.stringify(part));
  const parts = [encode(json.key), encode(json.value)];
  const definition = new Uint8Array(parts.reduce((sum, { length }) => sum + 4 + length, 0));
  let at = 0;
  for (const part of parts) {
    new DataView(definition.buffer).setInt32(at, part.length);
    definition.set(part, at + 4);
    at += 4 + part.length;
  }
  return definition;
}

function parsed(text: string): Json | undefined {
  try {
    return readJson(text, new Budget(definitionStepsMax)).value;
  } catch {
    return undefined;
  }
}
