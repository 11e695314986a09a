// Field tables, with the type letters of RabbitMQ, which all clients use instead of the specification's.

import type { HeaderTable, HeaderValue } from "@varve/gateway-exchanges";
import { encodeUtf8 } from "@varve/model";
import { AmqpError } from "./errors.ts";
import { fieldOverheadBytes, tableDepthMax } from "./limits.ts";
import { type Reader, Writer } from "./wire.ts";

const scratch = new Writer();
const floatBytes = new Uint8Array(8);
const floatView = new DataView(floatBytes.buffer);

/** Decodes a field table's entries, up to the reader's end. The result holds no view of the input. */
export function readEntries(reader: Reader, depth: number = 1): HeaderTable {
  const entries: [string, HeaderValue][] = [];
  while (reader.remaining > 0) entries.push([reader.shortString(), readValue(reader, depth)]);
  return entries;
}

export function readValue(reader: Reader, depth: number): HeaderValue {
  const type = String.fromCharCode(reader.uint8());
  if ((type === "F" || type === "A") && depth >= tableDepthMax)
    throw new AmqpError("SYNTAX_ERROR", `tables and arrays are nested more than ${tableDepthMax} deep`);
  switch (type) {
    case "S":
      return readTextOrBytes(reader);
    case "x":
      return new Uint8Array(reader.view(reader.uint32()));
    case "t":
      return reader.uint8() !== 0;
    case "b":
      return BigInt(reader.int8());
    case "B":
      return BigInt(reader.uint8());
    case "s":
    case "U":
      return BigInt(reader.int16());
    case "u":
      return BigInt(reader.uint16());
    case "I":
      return BigInt(reader.int32());
    case "i":
      return BigInt(reader.uint32());
    case "l":
    case "L":
      return (BigInt(reader.int32()) << 32n) | BigInt(reader.uint32());
    case "f":
      floatBytes.set(reader.view(4));
      return floatView.getFloat32(0);
    case "d":
      floatBytes.set(reader.view(8));
      return floatView.getFloat64(0);
    case "D": {
      const scale = reader.uint8();
      return reader.int32() / 10 ** scale;
    }
    case "T":
      return { kind: "timestamp", ms: Math.min(reader.longLong() * 1_000, Number.MAX_SAFE_INTEGER) };
    case "V":
      return null;
    case "F":
      return { kind: "table", entries: readEntries(reader.nested(), depth + 1) };
    case "A": {
      const items: HeaderValue[] = [];
      for (const list = reader.nested(); list.remaining > 0;) items.push(readValue(list, depth + 1));
      return { kind: "list", items };
    }
    default:
      throw new AmqpError("SYNTAX_ERROR", `a table has a field of the unknown type ${type.charCodeAt(0)}`);
  }
}

/** Reads a long string, which may hold any bytes. Returns text if they are UTF-8, and the bytes if not. */
function readTextOrBytes(reader: Reader): string | Uint8Array {
  const length = reader.uint32();
  const text = reader.text(length);
  if (!text.includes("\ufffd")) return text;
  reader.position -= length;
  const bytes = reader.view(length);
  const encoded = encodeUtf8(text);
  return encoded.length === length && encoded.every((byte, at) => byte === bytes[at]) ? text : new Uint8Array(bytes);
}

/** Estimates the heap that the objects of a decoded table take, which can be far more than its encoding. */
export function tableOverheadBytes(table: HeaderTable): number {
  return table.reduce((sum, [, value]) => sum + valueOverheadBytes(value), 0);
}

function valueOverheadBytes(value: HeaderValue): number {
  if (isKind(value, "table")) return fieldOverheadBytes + tableOverheadBytes(value.entries);
  const items = isKind(value, "list") ? value.items : [];
  return items.reduce((sum: number, item) => sum + valueOverheadBytes(item), fieldOverheadBytes);
}

export function writeTable(writer: Writer, table: HeaderTable): void {
  const mark = writer.startSized();
  writeEntries(writer, table);
  writer.endSized(mark);
}

export function writeEntries(writer: Writer, table: HeaderTable): void {
  for (const [name, value] of table) {
    writer.shortString(name);
    writeValue(writer, value);
  }
}

export function encodedBytesOf(entry: HeaderTable[number]): number {
  writeEntries(scratch, [entry]);
  return scratch.take().length;
}

function writeValue(writer: Writer, value: HeaderValue): void {
  const type = (letter: string) => writer.octet(letter.charCodeAt(0));
  if (value === null) type("V");
  else if (typeof value === "string" || value instanceof Uint8Array) {
    type(typeof value === "string" ? "S" : "x");
    writer.longString(value);
  } else if (typeof value === "boolean") {
    type("t");
    writer.octet(Number(value));
  } else if (typeof value === "number") {
    type("d");
    floatView.setFloat64(0, value);
    writer.raw(floatBytes);
  } else if (typeof value === "bigint") {
    if (BigInt.asIntN(64, value) !== value) return writeValue(writer, String(value));
    type("l");
    floatView.setBigInt64(0, value);
    writer.raw(floatBytes);
  } else if (value.kind === "timestamp") {
    type("T");
    writer.longLong(secondsOf(value.ms));
  } else if (value.kind === "table") {
    type("F");
    writeTable(writer, value.entries);
  } else {
    type("A");
    const mark = writer.startSized();
    for (const item of value.items) writeValue(writer, item);
    writer.endSized(mark);
  }
}

/** Converts milliseconds to the seconds of an AMQP timestamp, which is unsigned. */
export function secondsOf(ms: number): number {
  return Math.max(0, Math.floor(ms / 1_000));
}

export function fieldOf(table: HeaderTable, name: string): HeaderValue | undefined {
  return table.find((entry) => entry[0] === name)?.[1];
}

/** Narrows a value to a list or a table. */
export function isKind<Kind extends "list" | "table">(
  value: HeaderValue | undefined,
  kind: Kind,
): value is Extract<HeaderValue, { kind: Kind }> {
  return typeof value === "object" && value !== null && "kind" in value && value.kind === kind;
}
