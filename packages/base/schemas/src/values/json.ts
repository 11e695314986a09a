// Writes a value as JSON text, and reads it back, with every digit of its integers.

import { toBase64 } from "@varve/model";
import { parseJsonExactly } from "@varve/record";
import { toBytes } from "./scalars.ts";
import { isDate } from "./times.ts";
import { LimitError, type Value, ValueError, valueDepthMax } from "./value.ts";

/**
 * Writes a decoded value as JSON text. Bytes become base64, and NaN and the infinities strings.
 * @throws {ValueError} if it is nested too deeply.
 */
export function valueToJson(value: unknown, depth = 0): string {
  if (typeof value === "bigint") return String(value);
  if (typeof value === "number") return Number.isFinite(value) ? String(value) : `"${value}"`;
  if (typeof value !== "object" || value === null || isDate(value)) return JSON.stringify(value) ?? "null";
  if (ArrayBuffer.isView(value)) return `"${toBase64(toBytes(value))}"`;
  if (depth > 2 * valueDepthMax) throw new LimitError("the value is nested too deeply");
  if (Array.isArray(value)) return `[${value.map((item) => valueToJson(item, depth + 1)).join(",")}]`;
  const members = Object.entries(value).filter(([, member]) => member !== undefined);
  return `{${members.map(([name, member]) => `${JSON.stringify(name)}:${valueToJson(member, depth + 1)}`).join(",")}}`;
}

/**
 * Parses JSON text, and returns large integers as bigints.
 * @throws {ValueError} if the text is not JSON.
 */
export function valueFromJson(text: string): Value {
  try {
    return parseJsonExactly(text) as Value;
  } catch {
    throw new ValueError("the text is not JSON");
  }
}
