// Reads values of the AMQP 1.0 type system (part 1 of the specification), bounded in depth and number.

import { ByteReader, exactTextOf } from "@varve/model";
import { decodeError } from "../errors.ts";
import { valueDepthMax, valuesMax } from "../limits.ts";
import { codeOfSymbol } from "./descriptors.ts";

export interface Described {
  readonly kind: "described";
  /** The descriptor's numeric code, or -1 if the descriptor is an unknown symbol. */
  readonly code: number;
  readonly value: Value;
}

export type Entries = readonly (readonly [key: Value, value: Value])[];

/**
 * A decoded AMQP 1.0 value. A number is an integer of up to 32 bits, and a bigint one of 64. Symbols and
 * characters are strings, arrays are lists, and decimals are their bytes. Bytes are views of the input.
 */
export type Value =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | Value[]
  | Described
  | { readonly kind: "float"; readonly value: number }
  | { readonly kind: "timestamp"; readonly ms: number }
  | { readonly kind: "uuid"; readonly bytes: Uint8Array }
  | { readonly kind: "map"; readonly entries: Entries };

type Tagged = Extract<Value, { kind: string }>;

export function isKind<Kind extends Tagged["kind"]>(
  value: Value | undefined,
  kind: Kind,
): value is Extract<Tagged, { kind: Kind }> {
  return typeof value === "object" && value !== null && (value as Tagged).kind === kind;
}

const scratchBytes = new Uint8Array(8);
const scratch = new DataView(scratchBytes.buffer);
/** The sizes in bytes of the fixed-width types (format codes 0x40 to 0x9f), ordered by the code's upper four bits. */
const fixedWidths = [0, 1, 2, 4, 8, 16];

/** Decodes AMQP 1.0 values. Every method throws an `AmqpError` with `amqp:decode-error` for bad input. */
export class Decoder extends ByteReader {
  #valuesLeft = valuesMax;

  error(problem: string): Error {
    return decodeError(problem);
  }

  protected override truncated(): Error {
    return decodeError("a value is truncated");
  }

  value(depth = 0): Value {
    const format = this.uint8();
    if (format !== 0) return this.#valueOf(format, depth);
    const code = this.#code(deeper(depth));
    return { kind: "described", code, value: this.value(depth + 1) };
  }

  /** Reads the start of a described value. @returns its code. */
  descriptor(): number {
    if (this.uint8() !== 0) throw decodeError("expected a described type");
    return this.#code(1);
  }

  /**
   * Skips one value by its size, without decoding it.
   * @returns where its content starts, after any size field.
   */
  skip(depth = 0): number {
    this.#countValue();
    const format = this.uint8();
    if (format === 0) {
      this.#code(deeper(depth));
      return this.skip(depth + 1);
    }
    if (format < 0x40) throw unknownFormat(format);
    return this.advance(format < 0xa0 ? fixedWidths[(format >> 4) - 4]! : this.#size(format));
  }

  /**
   * Reads a list or map, which must be valid, and returns its items still encoded. Returns no items for any other
   * value.
   */
  encodedItems(): Uint8Array[] {
    const format = this.uint8();
    if (format < 0xc0 || format >= 0xe0) return [];
    this.#size(format);
    const items = [];
    for (let left = this.#size(format); left > 0; left--) {
      const start = this.position;
      this.skip();
      items.push(this.source.subarray(start, this.position));
    }
    return items;
  }

  #code(depth: number): number {
    if (this.source[this.position] === 0x53) return this.uint16() & 0xff;
    const descriptor = this.value(depth);
    if (typeof descriptor === "string") return codeOfSymbol(descriptor);
    return typeof descriptor === "bigint" ? Number(descriptor) : -1;
  }

  #valueOf(format: number, depth: number): Value {
    this.#countValue();
    switch (format) {
      case 0x40:
        return null;
      case 0x41:
        return true;
      case 0x42:
        return false;
      case 0x43:
        return 0;
      case 0x44:
        return 0n;
      case 0x45:
        return [];
      case 0x50:
      case 0x52:
        return this.uint8();
      case 0x51:
      case 0x54:
        return this.int8();
      case 0x53:
        return BigInt(this.uint8());
      case 0x55:
        return BigInt(this.int8());
      case 0x56:
        return this.uint8() !== 0;
      case 0x60:
        return this.uint16();
      case 0x61:
        return this.int16();
      case 0x70:
        return this.uint32();
      case 0x71:
        return this.int32();
      case 0x72:
        return { kind: "float", value: this.#scratch(4).getFloat32(0) };
      case 0x73: {
        const codePoint = this.uint32();
        if (codePoint > 0x10ffff) throw decodeError("a char is not a Unicode code point");
        return String.fromCodePoint(codePoint);
      }
      case 0x80:
        return this.#scratch(8).getBigUint64(0);
      case 0x81:
        return this.#scratch(8).getBigInt64(0);
      case 0x82:
        return { kind: "float", value: this.#scratch(8).getFloat64(0) };
      case 0x83:
        return { kind: "timestamp", ms: this.int64() };
      case 0x74:
      case 0x84:
      case 0x94:
        return this.view(fixedWidths[(format >> 4) - 4]!);
      case 0x98:
        return { kind: "uuid", bytes: this.view(16) };
      case 0xa0:
      case 0xb0:
        return this.view(this.#size(format));
      case 0xa1:
      case 0xa3:
      case 0xb1:
      case 0xb3: {
        const text = exactTextOf(this.view(this.#size(format)));
        if (text === undefined) throw decodeError("a string is not UTF-8");
        return text;
      }
      case 0xc0:
      case 0xd0:
      case 0xe0:
      case 0xf0:
        return this.#items(format, deeper(depth));
      case 0xc1:
      case 0xd1:
        return { kind: "map", entries: pairsOf(this.#items(format, deeper(depth))) };
      default:
        throw unknownFormat(format);
    }
  }

  #items(format: number, depth: number): Value[] {
    const outerEnd = this.limit;
    const start = this.advance(this.#size(format));
    this.limit = this.position;
    this.position = start;
    const count = this.#size(format);
    const items: Value[] = [];
    if (format < 0xe0) while (items.length < count) items.push(this.value(depth));
    else if (count > 0) {
      const first = this.uint8();
      const code = first === 0 ? this.#code(depth) : undefined;
      const itemFormat = first === 0 ? this.uint8() : first;
      while (items.length < count) {
        const value = this.#valueOf(itemFormat, depth);
        items.push(code === undefined ? value : { kind: "described", code, value });
      }
    }
    this.position = this.limit;
    this.limit = outerEnd;
    return items;
  }

  #countValue(): void {
    this.#valuesLeft -= 1;
    if (this.#valuesLeft < 0) throw decodeError(`a frame or message has more than ${valuesMax} values`);
  }

  #size(format: number): number {
    return (format & 0x10) === 0 ? this.uint8() : this.uint32();
  }

  #scratch(width: number): DataView {
    const start = this.advance(width);
    for (let index = 0; index < width; index++) scratchBytes[index] = this.source[start + index]!;
    return scratch;
  }
}

function deeper(depth: number): number {
  if (depth >= valueDepthMax) throw decodeError(`values are nested more than ${valueDepthMax} deep`);
  return depth + 1;
}

function unknownFormat(format: number): Error {
  return decodeError(`0x${format.toString(16)} is not a format code`);
}

function pairsOf(items: readonly Value[]): Entries {
  if (items.length % 2 !== 0) throw decodeError("a map has a key without a value");
  const entries: [Value, Value][] = [];
  for (let at = 0; at < items.length; at += 2) entries.push([items[at]!, items[at + 1]!]);
  return entries;
}
