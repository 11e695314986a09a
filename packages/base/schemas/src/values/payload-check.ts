// Checks a bare payload against an Avro or Protobuf schema, in the format's own binary or JSON encoding.

import { type AvroType, avroTypeName } from "../avro/avro-type.ts";
import type { ParsedAvro, ParsedProtobuf } from "../schema.ts";
import { planAvro } from "./avro-plan.ts";
import { readAvro } from "./avro-read.ts";
import { ByteWriter } from "./bytes.ts";
import { valueFromJson } from "./json.ts";
import { ProtobufPlan } from "./protobuf-plan.ts";
import { readProtobuf } from "./protobuf-read.ts";
import { writeProtobuf } from "./protobuf-write.ts";
import { fromUtf8, toInteger } from "./scalars.ts";
import { Budget, getField, isObject, mismatch, ValueError } from "./value.ts";

/** Checks a payload against a schema, and returns an error message if it does not fit. */
export type PayloadCheck = (payload: Uint8Array, encoding: "binary" | "json") => string | undefined;

interface Checks {
  binary(payload: Uint8Array, budget: Budget): void;
  json(value: unknown): void;
}

/**
 * Builds a function that checks payloads against a schema. For Protobuf, it expects the file's first message.
 * @throws {ValueError} if the file has none.
 */
export function payloadCheck(schema: ParsedAvro | ParsedProtobuf): PayloadCheck {
  const checks = schema.format === "AVRO" ? avroChecks(schema) : protobufChecks(schema);
  return (payload, encoding) => {
    try {
      if (encoding === "json") checks.json(valueFromJson(fromUtf8(payload)));
      else checks.binary(payload, Budget.forDecoding(payload.length));
      return undefined;
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      return error.message;
    }
  };
}

function avroChecks(schema: ParsedAvro): Checks {
  const plan = planAvro(schema);
  return {
    binary: (payload, budget) => void readAvro(payload, plan, plan, budget),
    json: (value) => checkAvroJson(schema.type, value, Budget.forEncoding(), 0),
  };
}

function protobufChecks(schema: ParsedProtobuf): Checks {
  const plan = new ProtobufPlan(schema, undefined);
  const { fullName } = plan.messagesAt(plan.indexesOf(undefined))[0]!;
  return {
    binary: (payload, budget) => void readProtobuf(payload, plan, fullName, budget),
    json: (value) => writeProtobuf(new ByteWriter(), plan, fullName, value),
  };
}

/**
 * Checks a value against a type in Avro's JSON encoding. That encoding names a union's branch, has a character for
 * each byte, and knows no logical types.
 */
function checkAvroJson(type: AvroType, value: unknown, budget: Budget, depth: number): void {
  budget.spend(1, depth);
  const child = (step: string | number, childType: AvroType, content: unknown) => {
    try {
      checkAvroJson(childType, content, budget, depth + 1);
    } catch (error) {
      throw ValueError.within(step, error);
    }
  };
  if (type.kind === "array" && Array.isArray(value)) {
    for (const [at, item] of value.entries()) child(at, type.items, item);
  } else if (type.kind === "map" && isObject(value)) {
    for (const [key, item] of Object.entries(value)) child(key, type.values, item);
  } else if (type.kind === "record" && isObject(value)) {
    budget.spend(type.fields.length);
    const names = new Set(type.fields.map(({ name }) => name));
    const unknown = Object.keys(value).find((name) => !names.has(name));
    if (unknown !== undefined)
      throw new ValueError(`${type.name} has no field ${JSON.stringify(unknown.slice(0, 64))}`);
    for (const field of type.fields)
      if (field.default === undefined || Object.hasOwn(value, field.name))
        child(field.name, field.type, getField(value, field.name));
  } else if (type.kind === "union") {
    budget.spend(type.branches.length);
    const [entry, ...others] =
      value === null ? [["null", null] as const] : isObject(value) ? Object.entries(value) : [];
    const branch = others.length === 0 && type.branches.find((one) => avroTypeName(one) === entry?.[0]);
    if (!branch) throw mismatch("an object whose only key names a branch of the union", value);
    child(entry![0], branch, entry![1]);
  } else if (!isAvroScalar(type, value)) throw mismatch(avroTypeName(type), value);
}

function isAvroScalar(type: AvroType, value: unknown): boolean {
  const isNumber = typeof value === "number" || typeof value === "bigint";
  const isBytes = () => typeof value === "string" && !/[\u0100-\uffff]/.test(value);
  switch (type.kind) {
    case "null":
      return value === null;
    case "boolean":
      return typeof value === "boolean";
    case "int":
    case "long":
      if (isNumber) toInteger(value, type.kind === "int" ? 32 : 64);
      return isNumber;
    case "float":
    case "double":
      return isNumber || value === "NaN" || value === "Infinity" || value === "-Infinity";
    case "string":
      return typeof value === "string";
    case "bytes":
      return isBytes();
    case "fixed":
      return isBytes() && (value as string).length === type.size;
    case "enum":
      return type.symbols.includes(value as string);
    default:
      return false;
  }
}
