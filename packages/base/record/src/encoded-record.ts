// Reads the parts of one encoded record. It checks nothing: a `RecordReader` must have accepted the record.

import { readName } from "./text.ts";
import { type Cursor, readVarint, readVarlong } from "./varint.ts";

export interface RecordHeader {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/** A record's key, value and headers. The bytes are views into the source buffer. */
export interface RecordContent {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

const noHeaders: readonly RecordHeader[] = [];

/** A view of the encoded key, value and headers of the record at `at`. They do not depend on its batch. */
export function encodedContentAt(bytes: Uint8Array, at: number): Uint8Array {
  const cursor = { bytes, at, end: bytes.length };
  const length = readVarint(cursor);
  const end = cursor.at + length;
  cursor.at += 1; // attributes
  readVarlong(cursor); // timestamp delta
  readVarint(cursor); // offset delta
  return bytes.subarray(cursor.at, end);
}

/**
 * Decodes a record's key, value and headers.
 * @param headersMax a record with more headers is returned without any.
 */
export function decodeContent(encoded: Uint8Array, headersMax: number): RecordContent {
  const cursor = { bytes: encoded, at: 0, end: encoded.length };
  const key = readField(cursor);
  const value = readField(cursor);
  const count = readVarint(cursor);
  return { key, value, headers: count > headersMax ? noHeaders : readHeaders(cursor, count, undefined) };
}

/**
 * Decodes `count` record headers at the cursor.
 * @param only if set, the ASCII names to return. Other headers are skipped without an allocation.
 */
export function readHeaders(
  cursor: Cursor,
  count: number,
  only: readonly string[] | undefined,
): readonly RecordHeader[] {
  const { bytes } = cursor;
  let headers: RecordHeader[] | undefined;
  for (let index = 0; index < count; index++) {
    const keyLength = readVarint(cursor);
    const keyAt = cursor.at;
    cursor.at += keyLength;
    const key = only === undefined ? readName(bytes, keyAt, cursor.at) : findName(only, bytes, keyAt, keyLength);
    if (key === undefined) {
      const valueLength = readVarint(cursor);
      cursor.at += Math.max(0, valueLength);
    } else {
      headers ??= [];
      headers.push({ key, value: readField(cursor) });
    }
  }
  return headers ?? noHeaders;
}

function readField(cursor: Cursor): Uint8Array | null {
  const length = readVarint(cursor);
  if (length < 0) return null;
  cursor.at += length;
  return cursor.bytes.subarray(cursor.at - length, cursor.at);
}

function findName(names: readonly string[], bytes: Uint8Array, from: number, length: number): string | undefined {
  for (let index = 0; index < names.length; index++) {
    const name = names[index]!;
    if (name.length !== length) continue;
    // Names tend to share a prefix.
    let at = length - 1;
    while (at >= 0 && name.charCodeAt(at) === bytes[from + at]) at--;
    if (at < 0) return name;
  }
  return undefined;
}
