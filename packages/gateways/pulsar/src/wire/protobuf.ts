// A proto2 codec that is driven by field tables. It skips unknown fields, and decodes bytes as views.

import { FrameError } from "@varve/listener";
import { decodeUtf8, encodeUtf8 } from "@varve/model";
import { slabs } from "@varve/runtime";

/** A 64-bit integer. It is a bigint only if a number cannot hold it, so equal values are identical. */
export type Long = number | bigint;

interface Scalars {
  /** An integer field as a number, which is rounded beyond 2^53. */
  int: number;
  long: Long;
  bool: boolean;
  string: string;
  bytes: Uint8Array;
}

type FieldType = keyof Scalars | MessageType<object>;
type Field = readonly [number: number, type: FieldType, rule?: "required" | "repeated"];
type Fields = Readonly<Record<string, Field>>;
type ValueOf<Type> = Type extends keyof Scalars ? Scalars[Type] : Decoded<Type>;
type Shape<Table extends Fields> = {
  -readonly [Name in keyof Table as Table[Name][2] extends "required" ? Name : never]: ValueOf<Table[Name][1]>;
} & {
  -readonly [Name in keyof Table as Table[Name][2] extends "required" ? never : Name]?:
    | (Table[Name][2] extends "repeated" ? ValueOf<Table[Name][1]>[] : ValueOf<Table[Name][1]>)
    | undefined;
};

interface NamedField {
  readonly name: string;
  readonly type: FieldType;
  readonly tag: number;
  readonly isRepeated: boolean;
}

export interface MessageType<Value> {
  readonly byNumber: readonly (NamedField | undefined)[];
  readonly byName: ReadonlyMap<string, NamedField>;
  readonly required: readonly string[];
  /** Never set. It only carries the message's TypeScript type. */
  readonly value?: Value;
}

export type Decoded<Type> = Type extends MessageType<infer Value> ? Value : never;

const [varintWire, fixed64Wire, lengthWire, fixed32Wire] = [0, 1, 2, 5];
const varintBytesMax = 10;
/** The longest varint that a number sums exactly: seven bytes hold 49 bits. */
const exactVarintBytes = 7;

export function message<const Table extends Fields>(fields: Table): MessageType<Shape<Table>> {
  const byNumber: (NamedField | undefined)[] = [];
  const byName = new Map<string, NamedField>();
  for (const [name, [number, type, rule]] of Object.entries(fields)) {
    const wire = type === "int" || type === "long" || type === "bool" ? varintWire : lengthWire;
    const field = { name, type, tag: number * 8 + wire, isRepeated: rule === "repeated" };
    byNumber[number] = field;
    byName.set(name, field);
  }
  return { byNumber, byName, required: Object.keys(fields).filter((name) => fields[name]![2] === "required") };
}

interface Cursor {
  readonly bytes: Uint8Array;
  at: number;
}

/**
 * Decodes a protobuf message.
 * @throws {FrameError}
 */
export function decode<Value>(
  type: MessageType<Value>,
  bytes: Uint8Array,
  from = 0,
  end: number = bytes.length,
): Value {
  return readMessage(type, { bytes, at: from }, end) as Value;
}

function readMessage(type: MessageType<unknown>, cursor: Cursor, end: number): unknown {
  const value: Record<string, unknown> = {};
  while (cursor.at < end) {
    const tag = Number(readVarint(cursor, end));
    const field = type.byNumber[tag >>> 3];
    if (field === undefined) skipField(cursor, tag & 7, end);
    else if (field.tag !== tag) throw new FrameError(`the field ${field.name} has the wrong wire type`);
    else if (!field.isRepeated) value[field.name] = readField(field.type, cursor, end);
    else {
      value[field.name] ??= [];
      (value[field.name] as unknown[]).push(readField(field.type, cursor, end));
    }
  }
  for (const name of type.required) if (value[name] === undefined) throw new FrameError(`the field ${name} is missing`);
  return value;
}

function readField(type: FieldType, cursor: Cursor, end: number): unknown {
  const varint = readVarint(cursor, end);
  if (type === "long") return varint;
  if (type === "int") return Number(varint);
  if (type === "bool") return varint !== 0;
  const from = cursor.at;
  const to = endOfField(cursor, Number(varint), end);
  if (typeof type !== "string") return readMessage(type, cursor, to);
  cursor.at = to;
  return type === "bytes" ? cursor.bytes.subarray(from, to) : decodeUtf8(cursor.bytes.subarray(from, to));
}

function skipField(cursor: Cursor, wire: number, end: number): void {
  if (wire === varintWire) readVarint(cursor, end);
  else if (wire === lengthWire) cursor.at = endOfField(cursor, Number(readVarint(cursor, end)), end);
  else if (wire === fixed64Wire || wire === fixed32Wire)
    cursor.at = endOfField(cursor, wire === fixed64Wire ? 8 : 4, end);
  else throw new FrameError(`a field has the unknown wire type ${wire}`);
}

function endOfField({ at }: Cursor, length: number, end: number): number {
  if (length < 0 || length > end - at) throw new FrameError("a field is longer than its message");
  return at + length;
}

function readVarint(cursor: Cursor, end: number): Long {
  const { bytes, at: from } = cursor;
  let value = 0;
  for (let scale = 1; cursor.at < end && cursor.at - from < varintBytesMax; scale *= 128) {
    const byte = bytes[cursor.at++]!;
    value += (byte & 127) * scale;
    if (byte >= 128) continue;
    if (cursor.at - from <= exactVarintBytes) return value;
    const wide = bytes.subarray(from, cursor.at).reduceRight((sum, next) => (sum << 7n) | BigInt(next & 127), 0n);
    const signed = BigInt.asIntN(64, wide);
    return Number.isSafeInteger(Number(signed)) ? Number(signed) : signed;
  }
  throw new FrameError("a varint is truncated or too long");
}

/** Appends to a buffer that grows. Bytes that `take` has returned never change. */
export class Writer {
  bytes: Uint8Array = new Uint8Array(0);
  #start = 0;
  #at = 0;
  readonly #bufferBytesMin: number;

  /**
   * Creates a writer.
   * @param bufferBytesMin small results share a buffer of this size.
   */
  constructor(bufferBytesMin: number) {
    this.#bufferBytesMin = bufferBytesMin;
  }

  /** The number of bytes written since the last `take`. */
  get length(): number {
    return this.#at - this.#start;
  }

  /** The index in `bytes` of a position that `length` gave. Valid until the next write. */
  indexOf(position: number): number {
    return this.#start + position;
  }

  take(): Uint8Array {
    const taken = this.bytes.subarray(this.#start, this.#at);
    this.#start = this.#at;
    return taken;
  }

  /** Returns a copy of the bytes written since the last `take`, and reuses the buffer. The caller releases the copy. */
  takeCopy(): Uint8Array {
    const taken = slabs.take(this.length);
    taken.set(this.bytes.subarray(this.#start, this.#at));
    this.#at = this.#start;
    return taken;
  }

  reserve(count: number): void {
    if (this.#at + count <= this.bytes.length) return;
    const { length } = this;
    const grown = new Uint8Array(Math.max(this.#bufferBytesMin, 2 * length + count));
    grown.set(this.bytes.subarray(this.#start, this.#at));
    [this.bytes, this.#start, this.#at] = [grown, 0, length];
  }

  /** Leaves space for `setUint`. @returns its position. */
  skip(count: number): number {
    this.reserve(count);
    this.#at += count;
    return this.length - count;
  }

  /** Writes a big-endian integer at a position from `skip`. */
  setUint(position: number, byteCount: 2 | 4, value: number): void {
    const at = this.#start + position;
    for (let index = 0; index < byteCount; index += 1) this.bytes[at + index] = value >>> (8 * (byteCount - 1 - index));
  }

  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.bytes.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** Writes the message after its size in four bytes. */
  sized<Value>(type: MessageType<Value>, value: NoInfer<Value>): void {
    const position = this.skip(4);
    this.message(type, value);
    this.setUint(position, 4, this.length - position - 4);
  }

  /** Writes a protobuf message. Ignores properties that are undefined or not in its schema. */
  message<Value>(type: MessageType<Value>, value: NoInfer<Value>): void {
    for (const name in value) {
      const content = value[name];
      const field = content === undefined ? undefined : type.byName.get(name);
      if (field === undefined) continue;
      if (field.isRepeated) for (const item of content as unknown[]) this.#field(field, item);
      else this.#field(field, content);
    }
  }

  #field({ tag, type }: NamedField, content: unknown): void {
    this.reserve(2 * varintBytesMax);
    this.#varint(tag);
    if (type === "int" || type === "long") this.#varint(content as Long);
    else if (type === "bool") this.#varint(content ? 1 : 0);
    else if (typeof type !== "string") this.#nested(type, content as object);
    else {
      const bytes = type === "string" ? encodeUtf8(content as string) : (content as Uint8Array);
      this.#varint(bytes.length);
      this.raw(bytes);
    }
  }

  /** Writes a nested message. It leaves one byte for the length, and moves the content if that needs more. */
  #nested(type: MessageType<object>, value: object): void {
    const position = this.skip(1);
    this.message(type, value);
    const length = this.length - position - 1;
    if (length < 128) {
      this.bytes[this.#start + position] = length;
      return;
    }
    const content = this.bytes.slice(this.#at - length, this.#at);
    this.#at -= length + 1;
    this.#varint(length);
    this.raw(content);
  }

  #varint(value: Long): void {
    const { bytes } = this;
    if (typeof value === "number" && value >= 0) {
      let rest = value;
      for (; rest >= 128; rest = Math.floor(rest / 128)) bytes[this.#at++] = (rest & 127) | 128;
      bytes[this.#at++] = rest;
      return;
    }
    let rest = BigInt.asUintN(64, BigInt(value));
    for (; rest >= 128n; rest >>= 7n) bytes[this.#at++] = Number(rest & 127n) | 128;
    bytes[this.#at++] = Number(rest);
  }
}
