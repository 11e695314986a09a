// Encodes a protobuf message by its schema. It writes from the end to the start, so that the length of a
// nested message is known when its prefix is due.

import { encodeUtf8, getOrInsert } from "@varve/model";
import { type Encodable, type FieldType, isRepeatedMessage, type Schema, wireLength, wireVarint } from "./schema.ts";

type Values = Readonly<Record<string, unknown>>;

const mapEntry = { key: [1, "string"], value: [2, "string"] } as const;
const time = { seconds: [1, "int"], nanos: [2, "int"] } as const;
const varintBytesMax = 10;
const reversedFields = new WeakMap<Schema, readonly (readonly [string, Schema[string]])[]>();

/**
 * Encodes a protobuf message, without the scalars that have their default. Integers and times must not be
 * negative.
 * @param bytesHint the expected size, which saves growing the buffer.
 */
export function encode<Of extends Schema>(schema: Of, message: Encodable<Of>, bytesHint = 256): Uint8Array {
  const writer = new BackwardWriter(bytesHint);
  writer.fields(schema, message);
  return writer.written;
}

class BackwardWriter {
  #bytes: Uint8Array;
  #start: number;

  constructor(capacity: number) {
    this.#bytes = new Uint8Array(capacity);
    this.#start = capacity;
  }

  get written(): Uint8Array {
    return this.#bytes.subarray(this.#start);
  }

  fields(schema: Schema, values: Values): void {
    const fields = getOrInsert(reversedFields, schema, () => Object.entries(schema).reverse());
    for (const [name, [number, type]] of fields) {
      const value = values[name];
      if (value !== undefined) this.#field(number, type, value);
    }
  }

  get #length(): number {
    return this.#bytes.length - this.#start;
  }

  #field(number: number, type: FieldType, value: unknown): void {
    if (type === "string") {
      if (value !== "") this.#text(number, value as string);
    } else if (type === "bytes") {
      if ((value as Uint8Array).length > 0) this.#delimited(number, value as Uint8Array);
    } else if (type === "bool" || type === "int") {
      if (value) this.#integer(number, Number(value));
    } else if (type === "time") {
      const ms = value as number;
      this.#nested(number, time, { seconds: Math.floor(ms / 1_000), nanos: Math.floor((ms % 1_000) * 1_000_000) });
    } else if (type === "present") {
      if (value) this.#prefix(number, 0);
    } else if (type === "strings") {
      for (const text of (value as readonly string[]).toReversed()) this.#text(number, text);
    } else if (type === "ints") {
      for (const integer of (value as readonly number[]).toReversed()) this.#integer(number, integer);
    } else if (type === "map") {
      for (const [key, text] of [...(value as ReadonlyMap<string, string>)].reverse())
        this.#nested(number, mapEntry, { key, value: text });
    } else if (isRepeatedMessage(type)) {
      for (const element of (value as readonly Values[]).toReversed()) this.#nested(number, type[0], element);
    } else {
      this.#nested(number, type, value as Values);
    }
  }

  #nested(number: number, schema: Schema, values: Values): void {
    const before = this.#length;
    this.fields(schema, values);
    this.#prefix(number, this.#length - before);
  }

  /** Writes a string field. Most text is short and ASCII, which a loop writes faster than `TextEncoder`. */
  #text(number: number, text: string): void {
    this.#reserve(text.length);
    const start = this.#start - text.length;
    for (let at = 0; at < text.length; at += 1) {
      const code = text.charCodeAt(at);
      if (code > 127) return this.#delimited(number, encodeUtf8(text));
      this.#bytes[start + at] = code;
    }
    this.#start = start;
    this.#prefix(number, text.length);
  }

  #delimited(number: number, bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#start -= bytes.length;
    this.#bytes.set(bytes, this.#start);
    this.#prefix(number, bytes.length);
  }

  #integer(number: number, value: number): void {
    this.#varint(value);
    this.#varint(number * 8 + wireVarint);
  }

  #prefix(number: number, length: number): void {
    this.#varint(length);
    this.#varint(number * 8 + wireLength);
  }

  #varint(value: number): void {
    this.#reserve(varintBytesMax);
    let size = 1;
    for (let rest = value; rest > 127; rest = Math.floor(rest / 128)) size += 1;
    this.#start -= size;
    for (let at = 0, rest = value; at < size; at += 1, rest = Math.floor(rest / 128))
      this.#bytes[this.#start + at] = (rest % 128) | (at + 1 < size ? 128 : 0);
  }

  #reserve(bytes: number): void {
    if (bytes <= this.#start) return;
    const { written } = this;
    this.#bytes = new Uint8Array(2 * this.#bytes.length + bytes);
    this.#start = this.#bytes.length - written.length;
    this.#bytes.set(written, this.#start);
  }
}
