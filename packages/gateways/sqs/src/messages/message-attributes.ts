// The attributes of a message: AWS's rules for them, their digest, and the choice of those to return.

import { encodeUtf8, exactTextOf, toBase64, toHex } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { invalidValue, quoted, SqsError } from "../errors.ts";
import { sqsAttributePrefixesMax, sqsMessageAttributesMax } from "../limits.ts";
import { isAllowedText, tryFromBase64 } from "../wire/bytes.ts";
import type { Output } from "../wire/codec.ts";
import type { Input } from "../wire/input.ts";

export interface MessageAttribute {
  readonly name: string;
  /** The attribute's data type: String, Number or Binary, optionally followed by a dot and a label. */
  readonly type: string;
  /** The attribute's value, which is UTF-8 unless the type is binary. */
  readonly value: Uint8Array;
}

const lengthMax = 256;
const nameForm = /^[\p{L}\p{Nd}_-]+(?:\.[\p{L}\p{Nd}_-]+)*$/u;
/**
 * Matches the attribute names that clients may not use. `varve.` is reserved because headers with it control
 * delivery.
 */
const reservedName = /^(?:aws|amazon|varve)\./i;
const typeForm = /^(?:String|Number|Binary)(?:\..+)?$/;
const numberForm = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;

export const isAttributeName = (name: string): boolean =>
  name.length <= lengthMax && nameForm.test(name) && !reservedName.test(name);

export const isAttributeType = (type: string): boolean =>
  type.length <= lengthMax && typeForm.test(type) && isAllowedText(type);

export const isBinaryType = (type: string): boolean => type.startsWith("Binary");

/**
 * Parses and validates a message's attributes.
 * @throws {SqsError}
 */
export function parseMessageAttributes(
  given: ReadonlyMap<string, Input>,
  countMax: number = sqsMessageAttributesMax,
): MessageAttribute[] {
  if (given.size > countMax)
    throw invalidValue(`a message may have ${countMax} attributes, and this one has ${given.size}`);
  return Array.from(given, ([name, input]) => {
    if (!isAttributeName(name)) {
      const rule = `1 to ${lengthMax} letters, digits, hyphens, underscores and single inner dots`;
      throw invalidValue(`attribute ${quoted(name)} needs a name of ${rule}, not under AWS., Amazon. or varve.`);
    }
    const type = input.text("DataType") ?? "";
    if (!isAttributeType(type)) throw invalidValue(`the type of attribute ${name} must be String, Number or Binary`);
    return { name, type, value: parseValue(name, type, input) };
  });
}

function parseValue(name: string, type: string, input: Input): Uint8Array {
  const member = isBinaryType(type) ? "BinaryValue" : "StringValue";
  const text = input.text(member) ?? "";
  if (!isAllowedText(text))
    throw new SqsError("InvalidMessageContents", `attribute ${name} has a character that SQS does not allow`);
  if (type.startsWith("Number") && (text.length > lengthMax || !numberForm.test(text)))
    throw invalidValue(`the value of attribute ${name} is not a number`);
  const value = isBinaryType(type) ? tryFromBase64(text) : encodeUtf8(text);
  if (value === undefined || value.length === 0)
    throw invalidValue(`attribute ${name} of type ${type} needs a valid ${member} that is not empty`);
  return value;
}

/** The bytes that attributes count towards the size of a message. */
export function attributeBytes(attributes: readonly MessageAttribute[]): number {
  return attributes.reduce((sum, { name, type, value }) => sum + encodeUtf8(name + type).length + value.length, 0);
}

/** Computes the MD5 of a message's attributes, which SDKs verify. Undefined without attributes. */
export function attributesDigest(hashing: Hashing, attributes: readonly MessageAttribute[]): string | undefined {
  if (attributes.length === 0) return undefined;
  // Three lengths and a byte for the kind of value.
  const bytes = new Uint8Array(attributeBytes(attributes) + 13 * attributes.length);
  const view = new DataView(bytes.buffer);
  let at = 0;
  const write = (field: Uint8Array) => {
    view.setUint32(at, field.length);
    bytes.set(field, at + 4);
    at += 4 + field.length;
  };
  for (const { name, type, value } of attributes.toSorted((one, other) => (one.name < other.name ? -1 : 1))) {
    write(encodeUtf8(name));
    write(encodeUtf8(type));
    bytes[at++] = isBinaryType(type) ? 2 : 1;
    write(value);
  }
  return toHex(hashing.hash("md5", bytes));
}

export type Selector = (name: string) => boolean;

/**
 * Compiles the attribute names that a receive asks for.
 * @param patterns names, "All", or prefixes followed by ".*".
 * @returns undefined without patterns.
 * @throws {SqsError}
 */
export function selectorOf(patterns: readonly string[]): Selector | undefined {
  if (patterns.length === 0) return undefined;
  const names = new Set(patterns);
  if (names.has("All") || names.has("*")) return () => true;
  const prefixes = patterns.filter((pattern) => pattern.endsWith(".*")).map((pattern) => pattern.slice(0, -2));
  if (prefixes.length > sqsAttributePrefixesMax)
    throw invalidValue(`a receive may select attributes by at most ${sqsAttributePrefixesMax} prefixes`);
  return (name) => names.has(name) || prefixes.some((prefix) => name.startsWith(prefix));
}

export function attributesOutput(attributes: readonly MessageAttribute[]): Output | undefined {
  if (attributes.length === 0) return undefined;
  return Object.fromEntries(
    attributes.map(({ name, type, value }) => [
      name,
      isBinaryType(type)
        ? { BinaryValue: toBase64(value), DataType: type }
        : { StringValue: exactTextOf(value), DataType: type },
    ]),
  );
}
