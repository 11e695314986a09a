// A typed header value as a record's text, with a letter for its type. Format: docs/formats/amqp-messages.md.

import { decodeUtf8Strictly, fromBase64, toBase64 } from "@varve/model";
import type { HeaderValue } from "./message.ts";

export type Field = string | Uint8Array | null;

/** The deepest nesting of lists and tables in a stored header. It exceeds what the protocols accept. */
const depthMax = 64;

export function typeOf(value: HeaderValue): string {
  if (typeof value === "string" || value === null) return "s";
  if (typeof value === "bigint") return "i";
  if (typeof value === "number") return "f";
  if (typeof value === "boolean") return "b";
  if (value instanceof Uint8Array) return "y";
  return value.kind === "timestamp" ? "t" : value.kind === "list" ? "l" : "m";
}

export function fieldOf(value: HeaderValue): Field {
  if (typeof value === "string" || value === null || value instanceof Uint8Array) return value;
  // Selectors tell a floating-point value by its form.
  if (typeof value === "number") return /^-?\d+$/.test(String(value)) ? `${value}.0` : String(value);
  if (typeof value !== "object" || value.kind === "timestamp")
    return String(typeof value === "object" ? value.ms : value);
  return JSON.stringify(jsonOf(value));
}

/**
 * Decodes a record header into a typed value. Bytes that do not fit their type, as from another producer, are text
 * if they are UTF-8.
 */
export function headerValueOf(bytes: Uint8Array | null, type: string | undefined): HeaderValue {
  if (bytes === null || type === "y") return bytes;
  try {
    const text = decodeUtf8Strictly(bytes);
    return (type === "l" || type === "m" ? nestedOf(text) : scalarOf(text, type)) ?? text;
  } catch {
    return bytes;
  }
}

function scalarOf(text: string, type: string | undefined): HeaderValue | undefined {
  if (type === "i") return /^-?\d{1,20}$/.test(text) ? BigInt(text) : undefined;
  if (type === "f") return Number(text);
  if (type === "b") return text === "true";
  if (type === "t") return /^-?\d{1,20}$/.test(text) ? { kind: "timestamp", ms: Number(text) } : undefined;
  return undefined;
}

/**
 * Converts a header value to its stored JSON. Strings, booleans, null and lists are themselves. Any other value is
 * an object whose one key is its type.
 */
function jsonOf(value: HeaderValue): unknown {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return value;
  if (value instanceof Uint8Array) return { y: toBase64(value) };
  if (typeof value !== "object" || value.kind === "timestamp") return { [typeOf(value)]: fieldOf(value) };
  if (value.kind === "list") return value.items.map(jsonOf);
  return { m: value.entries.map(([name, item]) => [name, jsonOf(item)]) };
}

function nestedOf(text: string): HeaderValue | undefined {
  try {
    return fromJson(JSON.parse(text), 1);
  } catch {
    return undefined;
  }
}

/**
 * Converts stored JSON back to a header value.
 * @throws if `jsonOf` could not have written it.
 */
function fromJson(json: unknown, depth: number): HeaderValue {
  if (depth > depthMax) throw new RangeError("too deep");
  if (typeof json === "string" || typeof json === "boolean" || json === null) return json;
  if (Array.isArray(json)) return { kind: "list", items: json.map((item) => fromJson(item, depth + 1)) };
  const [type, content] = Object.entries(json as object)[0]!;
  if (type === "y") return fromBase64(content);
  if (type !== "m") return scalarOf(String(content), type) ?? String(content);
  const pairs = content as [unknown, unknown][];
  return { kind: "table", entries: pairs.map(([name, item]) => [String(name), fromJson(item, depth + 1)]) };
}
