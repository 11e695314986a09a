// Converts the numbers, bytes and text that Avro and Protobuf share, between wire values and what people write.

import { encodeUtf8, exactTextOf, fromBase64, standardBase64Of } from "@varve/model";
import { mismatch, ValueError } from "./value.ts";

export function narrowed(integer: bigint): number | bigint {
  const number = Number(integer);
  return Number.isSafeInteger(number) ? number : integer;
}

/**
 * Converts a number, a bigint or decimal digits to an integer of the given width.
 * @throws {ValueError}
 */
export function toInteger(value: unknown, bits: 32 | 64, isSigned = true): bigint {
  const isDigits = typeof value === "string" && /^-?\d{1,20}$/.test(value);
  if (!isDigits && typeof value !== "bigint" && typeof value !== "number") throw mismatch("an integer", value);
  if (typeof value === "number" && !Number.isSafeInteger(value))
    throw new ValueError(`expected an integer, got ${Number.isInteger(value) ? "a rounded number" : "a fraction"}`);
  const integer = BigInt(value as string | number | bigint);
  if (integer === (isSigned ? BigInt.asIntN(bits, integer) : BigInt.asUintN(bits, integer))) return integer;
  throw new ValueError(`the number does not fit into ${bits} bits${isSigned ? "" : " without a sign"}`);
}

/**
 * Converts a number or its text, which may be NaN or Infinity, to a float.
 * @throws {ValueError}
 */
export function toFloat(value: unknown, bits: 32 | 64): number {
  const isText = typeof value === "string" && /^(?:NaN|-?(?:Infinity|\d+(?:\.\d+)?(?:[eE][+-]?\d+)?))$/.test(value);
  if (!isText && typeof value !== "number" && typeof value !== "bigint") throw mismatch("a number", value);
  const number = Number(value);
  if (bits === 32 && Number.isFinite(number) && !Number.isFinite(Math.fround(number)))
    throw new ValueError("the number is too large for a float");
  return number;
}

/**
 * Returns a number with few digits that rounds to the same 32-bit float, so that a stored 19.9 equals 19.9 in a
 * filter.
 */
export function shortFloat(float: number): number {
  for (let digits = 6; digits <= 9; digits += 1) {
    const short = Number(float.toPrecision(digits));
    if (Math.fround(short) === float) return short;
  }
  return float;
}

/**
 * Converts a boolean, or the text "true" or "false" as in a CSV file, to a boolean.
 * @throws {ValueError}
 */
export function toBoolean(value: unknown): boolean {
  if (typeof value !== "boolean" && value !== "true" && value !== "false") throw mismatch("true or false", value);
  return value === true || value === "true";
}

/**
 * Converts a byte array, or standard or URL-safe base64 text, to bytes.
 * @throws {ValueError}
 */
export function toBytes(value: unknown): Uint8Array {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  if (typeof value !== "string") throw mismatch("bytes in base64", value);
  try {
    return fromBase64(standardBase64Of(value));
  } catch {
    throw new ValueError("expected bytes in base64, got other text");
  }
}

/**
 * Decodes UTF-8.
 * @throws {ValueError} if the bytes are invalid.
 */
export function fromUtf8(bytes: Uint8Array): string {
  const text = exactTextOf(bytes);
  if (text === undefined) throw new ValueError("the text is not UTF-8");
  return text;
}

/**
 * Encodes a string as UTF-8.
 * @throws {ValueError} if the value is not a string.
 */
export function toUtf8(value: unknown): Uint8Array {
  if (typeof value !== "string") throw mismatch("a string", value);
  return encodeUtf8(value);
}
