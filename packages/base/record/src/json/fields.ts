// Converts the JSON source of a key, a value or headers to what is stored. See docs/reference/input.md.
// All functions take valid JSON, and throw a `ClusterError` with the code INVALID_RECORD.

import { ClusterError, fromBase64, standardBase64Of } from "@varve/model";
import { compact, excerpt, membersOf, partsOf, unquote } from "./source.ts";

type Field = string | Uint8Array | null;

/**
 * Converts JSON text to a record key. Spacing and escapes are normalized, so that they cannot move a structured
 * key to another partition.
 */
export function toKey(source: string): Field {
  if (source[0] === '"') return toField(source);
  const unescaped = source.replaceAll(/(?:\\u[\da-f]{4})+|\\./gi, (escaped) =>
    JSON.stringify(JSON.parse(`"${escaped}"`)).slice(1, -1),
  );
  return toField(compact(unescaped));
}

/**
 * Converts JSON text to a stored key or value: a string gives its text, `{"b64": …}` its bytes, `null` null, and
 * any other JSON its source.
 */
export function toField(source: string): Field {
  if (source === "null") return null;
  if (source[0] === '"') return toText(source);
  const parts = /^\{\s*"b64"\s*:\s*"/.test(source) ? partsOf(source) : [];
  return parts.length === 2 ? parseBase64(unquote(parts[1]!)) : source;
}

export function toHeaders(source: string): readonly (readonly [name: string, value: Field])[] {
  if (source === "null") return [];
  if (source[0] === "{") return membersOf(source).map(([name, value]) => [name, toField(value)]);
  return (source[0] === "[" ? partsOf(source) : [source]).map((pair) => {
    const parts = pair[0] === "[" ? partsOf(pair) : headerObjectParts(pair);
    if (parts.length === 2 && parts[0]![0] === '"') return [toText(parts[0]!), toField(parts[1]!)];
    throw new ClusterError(
      "INVALID_RECORD",
      'headers are pairs, as in [["tenant","a"]] or [{"key":"tenant","value":"a"}], or an object',
    );
  });
}

/**
 * Returns the name and value of a header written as `{"key":…,"value":…}` or `{"name":…,"value":…}`. Empty for
 * other JSON.
 */
function headerObjectParts(source: string): readonly string[] {
  const members = membersOf(source);
  const name = members.find(([member]) => member === "key" || member === "name");
  const value = members.find(([member]) => member === "value");
  return members.length === 2 && name !== undefined && value !== undefined ? [name[1], value[1]] : [];
}

function toText(source: string): string {
  const text = unquote(source);
  if (text.isWellFormed()) return text;
  throw new ClusterError("INVALID_RECORD", `${excerpt(text)} has half of a surrogate pair, which UTF-8 cannot store`);
}

/** Decodes standard or URL-safe base64, with or without padding and line ends. */
function parseBase64(encoded: string): Uint8Array {
  const digits = encoded.replaceAll(/[\r\n]/g, "").replace(/==?$/, "");
  if (/[^\w+/-]/.test(digits) || digits.length % 4 === 1)
    throw new ClusterError("INVALID_RECORD", `${excerpt(encoded)} is not base64`);
  return fromBase64(standardBase64Of(digits));
}
