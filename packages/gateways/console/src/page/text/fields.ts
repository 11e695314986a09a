// Renders a record's key, value or header as text or as a hex dump.

import type { Field } from "@varve/rest-api";

export function bytesOf(field: NonNullable<Field>): Uint8Array {
  return typeof field === "string"
    ? new TextEncoder().encode(field)
    : Uint8Array.from(atob(field.b64), (char) => char.charCodeAt(0));
}

/** Replaces control characters, and those that reorder text, with escapes. Keeps tabs and line ends. */
export function visible(text: string): string {
  return text.replace(
    /(?![\t\n]|\r\n)[\p{Cc}\p{Bidi_Control}]/gu,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Decodes a key or value as text. Bytes that are not UTF-8 become U+FFFD. */
export function textOf(field: NonNullable<Field>): string {
  return typeof field === "string" ? field : new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytesOf(field));
}

/** Whether hex shows a key or value better than text. Small integers and Avro are often valid UTF-8. */
export function isBinary(field: NonNullable<Field>): boolean {
  if (typeof field !== "string") return true;
  return field.length <= 8 ? /(?![\t\n\r])\p{Cc}/u.test(field) : field.slice(0, previewLength).includes("\0");
}

/** The number in a binary field of four or eight bytes, as Kafka's integer serializers write it. */
export function integerOf(field: NonNullable<Field>): string | undefined {
  if (!isBinary(field) || (typeof field === "string" ? field : field.b64).length > 12) return undefined;
  const view = new DataView(bytesOf(field).buffer);
  if (view.byteLength === 4) return `int32 ${view.getInt32(0)}`;
  return view.byteLength === 8 ? `int64 ${view.getBigInt64(0)}` : undefined;
}

const previewLength = 240;

/** Returns the start of a record's key or value as text, for a table cell. */
export function preview(field: NonNullable<Field>): string {
  if (typeof field !== "string") return hex(bytesOf({ b64: field.b64.slice(0, previewLength / 2) }));
  return isBinary(field) ? hex(bytesOf(field.slice(0, previewLength / 3))) : visible(field.slice(0, previewLength));
}

function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");
}

export function hexDump(bytes: Uint8Array): string {
  const width = 8;
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += width) {
    const row = bytes.subarray(at, at + width);
    const ascii = String.fromCharCode(...row.map((byte) => (byte >= 32 && byte < 127 ? byte : 46)));
    lines.push(`${at.toString(16).padStart(4, "0")}  ${hex(row).padEnd(3 * width)} ${ascii}`);
  }
  return lines.join("\n");
}
