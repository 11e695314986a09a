// Converts between messages and Protobuf's JSON, by the tables that describe their binary form.

import { fromBase64, isoTimeOf, standardBase64Of, toBase64 } from "@varve/model";
import { isJsonObject, parseInstant } from "@varve/schemas";
import { invalidArgument, quoted } from "../errors.ts";
import { elementsMax } from "../limits.ts";
import { decode } from "../wire/decode.ts";
import { fieldMask } from "../wire/messages.ts";
import { type Decoded, type Encodable, type FieldType, isRepeatedMessage, type Schema } from "../wire/schema.ts";
import { encodings, schemaTypes, schemaViews } from "../wire/schema-messages.ts";

type Members = Readonly<Record<string, unknown>>;

/** The value names of each enum, by the name of the field that has it. */
const enums: ReadonlyMap<string, readonly string[]> = new Map<string, readonly string[]>([
  ["state", ["STATE_UNSPECIFIED", "ACTIVE"]],
  ["type", schemaTypes],
  ["view", schemaViews],
  ["encoding", encodings],
]);
const noBytes = new Uint8Array(0);

export const isObject = (value: unknown): value is Members => isJsonObject(value as never);

/** Whether a time field is a `Timestamp`, and not a `Duration`, judged by Google's naming. */
const isTimestamp = (name: string): boolean => name === "time" || name.endsWith("Time");

/**
 * Converts a request's JSON to its protobuf message. Names may have either case style.
 * @throws {StatusError} INVALID_ARGUMENT, also for an unknown field with a value.
 */
export function fromJson(schema: Schema, json: unknown, path: string): Decoded<Schema> {
  if (!isObject(json)) throw invalidArgument(`${path} must be an object`);
  const message: Record<string, unknown> = decode(schema, noBytes);
  for (const [key, value] of Object.entries(json)) {
    const name = key.replace(/_([a-z])/g, (_, next: string) => next.toUpperCase());
    const [, type, lengthMax = elementsMax] = Object.hasOwn(schema, name) ? schema[name]! : [];
    if (type === undefined && !isDefault(value)) throw invalidArgument(`${path} has the unknown field ${quoted(key)}`);
    if (type === undefined || value === null) continue;
    if (typeof value === "object" && Object.keys(value).length > lengthMax)
      throw invalidArgument(`${name} may have at most ${lengthMax} elements`);
    const field = fieldFromJson(name, type, value);
    if (field === undefined) throw invalidArgument(`${name} of ${path} has an invalid value`);
    message[name] = field;
  }
  return message as Decoded<Schema>;
}

function isDefault(value: unknown): boolean {
  return !value || (typeof value === "object" && Object.keys(value).length === 0);
}

/**
 * Converts one field from JSON. Text is accepted for any scalar, since a query's parameters are all text.
 * @returns undefined if it is invalid.
 */
function fieldFromJson(name: string, type: FieldType, value: unknown): unknown {
  const text = typeof value === "string" ? value : undefined;
  const list: readonly unknown[] | undefined = Array.isArray(value) ? value : undefined;
  switch (type) {
    case "string":
      return text;
    case "bytes":
      return text === undefined ? undefined : bytesOf(text);
    case "bool":
      return value === true || text === "true" ? true : value === false || text === "false" ? false : undefined;
    case "int":
      return integerOf(name, value);
    case "time":
      return text === undefined ? undefined : millisecondsOf(name, text);
    case "present":
      return list === undefined ? isObject(value) && (name !== "tags" || !isDefault(value)) : list.length > 0;
    case "strings":
      return list?.every((item) => typeof item === "string") ? list : undefined;
    case "ints":
      return list?.every(Number.isSafeInteger) ? list : undefined;
    case "map":
      return isObject(value) && Object.values(value).every((item) => typeof item === "string")
        ? new Map(Object.entries(value))
        : undefined;
    default:
      if (isRepeatedMessage(type)) return list?.map((item) => fromJson(type[0], item, `an element of ${name}`));
      if (type !== fieldMask || text === undefined) return fromJson(type, value, name);
      return fromJson(type, { paths: text === "" ? [] : text.split(",", elementsMax) }, name);
  }
}

/** Decodes base64 in either alphabet. */
function bytesOf(text: string): Uint8Array | undefined {
  try {
    return fromBase64(standardBase64Of(text));
  } catch {
    return undefined;
  }
}

function integerOf(name: string, value: unknown): number | undefined {
  const index = enums.get(name)?.indexOf(value as string) ?? -1;
  const number = index >= 0 ? index : typeof value === "string" && /^-?\d+$/.test(value) ? Number(value) : value;
  return Number.isSafeInteger(number) ? (number as number) : undefined;
}

function millisecondsOf(name: string, text: string): number | undefined {
  if (!isTimestamp(name)) return /^-?\d{1,12}(?:\.\d{1,9})?s$/.test(text) ? 1_000 * Number.parseFloat(text) : undefined;
  try {
    const nanos = parseInstant(text, 9, true);
    return Number(nanos / 1_000_000n) + Number(nanos % 1_000_000n) / 1_000_000;
  } catch {
    return undefined;
  }
}

/** Converts a protobuf message to JSON, without the fields that have their default. */
export function toJson(schema: Schema, message: Encodable<Schema>): Members {
  const json: Record<string, unknown> = {};
  for (const [name, [, type]] of Object.entries(schema))
    if (message[name] !== undefined) json[name] = fieldToJson(name, type, message[name]);
  return json;
}

function fieldToJson(name: string, type: FieldType, value: unknown): unknown {
  switch (type) {
    case "string":
    case "bool":
      return value || undefined;
    case "int":
      return value === 0 ? undefined : (enums.get(name)?.[value as number] ?? value);
    case "bytes":
      return toBase64(value as Uint8Array) || undefined;
    case "time":
      return isTimestamp(name) ? isoTimeOf(value as number) : `${(value as number) / 1_000}s`;
    case "present":
      return value ? {} : undefined;
    case "map":
      return (value as Map<string, string>).size === 0 ? undefined : Object.fromEntries(value as Map<string, string>);
    case "strings":
    case "ints":
      return isDefault(value) ? undefined : value;
    default:
      if (!isRepeatedMessage(type)) return toJson(type, value as Encodable<Schema>);
      return isDefault(value) ? undefined : (value as Encodable<Schema>[]).map((item) => toJson(type[0], item));
  }
}
