// Writes values of the AMQP 1.0 type system.

import { encodeUtf8, joinBytes } from "@varve/model";

/**
 * A value to encode in AMQP 1.0. A number becomes a uint, a bigint the narrowest of int, long and ulong, and bytes
 * become binary.
 */
export type Field =
  | undefined
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | Field[]
  | { readonly type: "ubyte" | "byte" | "ushort" | "ulong" | "timestamp" | "double"; readonly value: number }
  | { readonly type: "symbol"; readonly value: string }
  | { readonly type: "symbols"; readonly value: readonly string[] }
  /** An AMQP map, whose `value` alternates keys and values. */
  | { readonly type: "map"; readonly value: readonly Field[] }
  | { readonly type: "encoded"; readonly value: Uint8Array }
  | { readonly type: "described"; readonly code: number; readonly value: Field };

export function symbol(value: string | undefined): Field {
  return value === undefined ? null : { type: "symbol", value };
}

export function symbols(value: readonly string[]): Field {
  return value.length === 0 ? null : { type: "symbols", value };
}

export function typed(type: Extract<Field, { value: number }>["type"], value: number | undefined): Field {
  return value === undefined ? null : { type, value };
}

export function map(keysAndValues: readonly Field[]): Field {
  return { type: "map", value: keysAndValues };
}

export function encoded(value: Uint8Array): Field {
  return { type: "encoded", value };
}

/** Builds an AMQP array of strings. Typed clients distinguish an array from a list. */
export function strings(values: readonly string[]): Field {
  const items = values.map((value) => encodeUtf8(value)).flatMap((bytes) => [uint32Bytes(bytes.length), bytes]);
  const content = joinBytes([uint32Bytes(values.length), Uint8Array.of(0xb1), ...items]);
  return encoded(joinBytes([Uint8Array.of(0xf0), uint32Bytes(content.length), content]));
}

function uint32Bytes(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  writeUint32(bytes, 0, value);
  return bytes;
}

export function described(code: number, value: Field): Field {
  return { type: "described", code, value };
}

/** Builds a described list, such as a performative. Removes the trailing absent fields from `fields`. */
export function composite(code: number, fields: Field[]): Field {
  while (fields.length > 0 && (fields.at(-1) ?? null) === null) fields.pop();
  return described(code, fields);
}

const scratchBytes = 16_384;

class Encoder {
  #bytes = new Uint8Array(scratchBytes);
  #view = new DataView(this.#bytes.buffer);
  #at = 0;

  encode(fields: readonly Field[], offset: number): Uint8Array {
    this.#at = offset;
    for (const field of fields) this.#field(field);
    const result = this.#bytes.slice(0, this.#at);
    if (this.#bytes.length > scratchBytes) this.#use(new Uint8Array(scratchBytes));
    return result;
  }

  #field(field: Field): void {
    // Enough for any value of a fixed width, and for the start of any other.
    this.#reserve(16);
    if (field === undefined || field === null) return this.#u8(0x40);
    if (typeof field === "number") return field === 0 ? this.#u8(0x43) : this.#sized(0x52, 0x70, field);
    if (typeof field === "boolean") return this.#u8(field ? 0x41 : 0x42);
    if (typeof field === "string") return this.#variable(0xa1, encodeUtf8(field));
    if (typeof field === "bigint") return this.#integer(field);
    if (Array.isArray(field)) return field.length === 0 ? this.#u8(0x45) : this.#compound(0xd0, field);
    if (field instanceof Uint8Array) return this.#variable(0xa0, field);
    switch (field.type) {
      case "described":
        this.#u8(0);
        this.#ulong(field.code);
        return this.#field(field.value);
      case "ubyte":
      case "byte":
        this.#u8(field.type === "ubyte" ? 0x50 : 0x51);
        return this.#u8(field.value);
      case "ushort":
        return this.#view.setUint16(this.#fixed(0x60, 2), field.value);
      case "ulong":
        return this.#ulong(field.value);
      case "timestamp":
        return this.#wide(0x83, field.value);
      case "double":
        return this.#view.setFloat64(this.#fixed(0x82, 8), field.value);
      case "symbol":
        return this.#variable(0xa3, encodeUtf8(field.value));
      case "symbols":
        return this.#symbols(field.value);
      case "map":
        return this.#compound(0xd1, field.value);
      case "encoded":
        return this.#append(field.value);
    }
  }

  #integer(value: bigint): void {
    if (BigInt.asIntN(32, value) === value) this.#view.setInt32(this.#fixed(0x71, 4), Number(value));
    else if (BigInt.asIntN(64, value) === value) this.#view.setBigInt64(this.#fixed(0x81, 8), value);
    else if (BigInt.asUintN(64, value) === value) this.#view.setBigUint64(this.#fixed(0x80, 8), value);
    else this.#view.setFloat64(this.#fixed(0x82, 8), Number(value));
  }

  #ulong(value: number): void {
    if (value < 256) this.#bytes[this.#fixed(0x53, 1)] = value;
    else this.#wide(0x80, value);
  }

  #wide(format: number, value: number): void {
    const at = this.#fixed(format, 8);
    this.#view.setInt32(at, Math.floor(value / 2 ** 32));
    this.#view.setUint32(at + 4, value >>> 0);
  }

  #compound(format: number, items: readonly Field[]): void {
    const start = this.#fixed(format, 8);
    for (const item of items) this.#field(item);
    this.#finishCompound(start, items.length);
  }

  #symbols(names: readonly string[]): void {
    const start = this.#fixed(0xf0, 8);
    this.#u8(0xb3);
    for (const name of names) {
      const bytes = encodeUtf8(name);
      this.#reserve(4);
      this.#view.setUint32(this.#at, bytes.length);
      this.#at += 4;
      this.#append(bytes);
    }
    this.#finishCompound(start, names.length);
  }

  #finishCompound(start: number, count: number): void {
    this.#view.setUint32(start, this.#at - start - 4);
    this.#view.setUint32(start + 4, count);
  }

  #variable(shortFormat: number, bytes: Uint8Array): void {
    this.#sized(shortFormat, shortFormat | 0x10, bytes.length);
    this.#append(bytes);
  }

  #sized(shortFormat: number, longFormat: number, value: number): void {
    if (value < 256) this.#bytes[this.#fixed(shortFormat, 1)] = value;
    else this.#view.setUint32(this.#fixed(longFormat, 4), value);
  }

  /** Writes the format code. @returns where the `width` bytes after it start. */
  #fixed(format: number, width: number): number {
    this.#u8(format);
    this.#at += width;
    return this.#at - width;
  }

  #u8(value: number): void {
    this.#bytes[this.#at++] = value;
  }

  #append(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  #reserve(length: number): void {
    if (this.#at + length <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(this.#at + length + scratchBytes, 2 * this.#at));
    larger.set(this.#bytes.subarray(0, this.#at));
    this.#use(larger);
  }

  #use(bytes: Uint8Array<ArrayBuffer>): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

const encoder = new Encoder();

/**
 * Encodes the values one after another into a new buffer.
 * @param offset the bytes to leave at the start, all of which the caller must fill.
 */
export function encode(fields: readonly Field[], offset = 0): Uint8Array {
  return encoder.encode(fields, offset);
}

export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  for (let index = 0; index < 4; index++) bytes[at + index] = value >>> (24 - 8 * index);
}
