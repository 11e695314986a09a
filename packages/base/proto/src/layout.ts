// Reads and writes the fields of a message, as its table describes them.

import { ClusterError, plainView } from "@varve/model";
import protobuf from "protobufjs/minimal.js";
import { type Scalar, scalars, wireTypes } from "./scalars.ts";
import type { Field, Table } from "./table.ts";

export type Reader = protobuf.Reader;
export type Writer = protobuf.Writer;

/** A field of a {@link Layout}. */
export class FieldLayout {
  readonly index: number;
  readonly isList: boolean;
  readonly scalar: Scalar;
  readonly #tag: number;
  readonly #isPacked: boolean;

  constructor({ number, type, label }: Field, index: number) {
    this.index = index;
    this.isList = label === "repeated" || label === "map";
    this.scalar = typeof type === "string" ? scalars[type] : nestedMessage;
    this.#isPacked = this.isList && this.scalar.wireType !== wireTypes.delimited;
    this.#tag = number * 8 + (this.#isPacked ? wireTypes.delimited : this.scalar.wireType);
  }

  /** Adds one occurrence of the field to `slots`. A list of numbers may come packed or not. */
  read(reader: Reader, wireType: number, slots: unknown[]): void {
    const { scalar, index } = this;
    const isPacked = this.#isPacked && wireType === wireTypes.delimited;
    if (!isPacked && wireType !== scalar.wireType)
      throw new Error(`field ${this.#tag >>> 3} has wire type ${wireType}`);
    if (!this.isList) {
      slots[index] = scalar.read(reader);
      return;
    }
    slots[index] ??= [];
    const list = slots[index] as unknown[];
    if (!isPacked) return void list.push(scalar.read(reader));
    const length = reader.uint32();
    const end = reader.pos + length;
    while (reader.pos < end) list.push(scalar.read(reader));
    if (reader.pos > end) throw new Error(`field ${this.#tag >>> 3} ends inside a number`);
  }

  /**
   * Writes the field, unless `value` is null, undefined or an empty list.
   * @param writeElement writes a scalar, or the fields of a nested message.
   */
  write(writer: Writer, value: unknown, writeElement: Scalar["write"]): void {
    if (value === undefined || value === null) return;
    if (!this.isList) return this.#writeOne(writer, value, writeElement);
    if (!this.#isPacked)
      for (const element of value as Iterable<unknown>) this.#writeOne(writer, element, writeElement);
    else if ((value as readonly unknown[]).length > 0) {
      writer.uint32(this.#tag).fork();
      for (const element of value as readonly unknown[]) writeElement(writer, element);
      writer.ldelim();
    }
  }

  #writeOne(writer: Writer, element: unknown, writeElement: Scalar["write"]): void {
    writer.uint32(this.#tag);
    if (this.scalar !== nestedMessage) return void writeElement(writer, element);
    writeElement(writer.fork(), element);
    writer.ldelim();
  }
}

/** Stands in for a nested message in a scan: `read` skips it, and returns its position for {@link enter}. */
const nestedMessage: Scalar = {
  wireType: wireTypes.delimited,
  initial: undefined,
  read(reader) {
    const position = reader.pos;
    reader.skip(reader.uint32());
    return position;
  },
  write: () => undefined,
};

/** Where the fields of one message are on the wire. */
export class Layout {
  readonly fields: readonly FieldLayout[];
  readonly #byNumber: FieldLayout[] = [];

  constructor(fields: readonly Field[]) {
    this.fields = fields.map((field, index) => new FieldLayout(field, index));
    for (const [index, { number }] of fields.entries()) this.#byNumber[number] = this.fields[index]!;
  }

  /**
   * Reads up to the reader's end, and skips unknown fields. Nested messages are only located, so that the caller
   * can reject too long a list before its elements take any memory.
   * @returns a slot for each field: its value, its elements, or undefined if it is unset.
   */
  scan(reader: Reader): unknown[] {
    const slots = new Array<unknown>(this.fields.length);
    while (reader.pos < reader.len) {
      const tag = reader.uint32();
      const field = this.#byNumber[tag >>> 3];
      if (field === undefined) reader.skipType(tag & 7);
      else field.read(reader, tag & 7, slots);
    }
    if (reader.pos > reader.len) throw new Error("the message ends inside a number");
    return slots;
  }
}

/** Confines the reader to the nested message that a scan has located. */
export function enter(reader: Reader, position: unknown): Reader {
  reader.pos = position as number;
  reader.len = reader.buf.length;
  const length = reader.uint32();
  reader.len = reader.pos + length;
  return reader;
}

/** Converts between the fields of one message and an object. */
export interface Coder<Context> {
  read(reader: Reader, context: Context): unknown;
  write(writer: Writer, value: unknown): void;
}

/** Returns a function that compiles each table once, on its first use. */
export function compileOnce<Context>(
  compile: (message: ReturnType<Table>) => Coder<Context>,
): (table: Table) => Coder<Context> {
  const coders = new Map<Table, Coder<Context>>();
  return (table) => coders.get(table) ?? coders.set(table, compile(table())).get(table)!;
}

export function encodeWith<Context>(coder: Coder<Context>, value: unknown): Uint8Array {
  const writer = protobuf.Writer.create();
  coder.write(writer, value);
  return writer.finish();
}

/** @throws {ClusterError} INVALID_REQUEST for a malformed message. */
export function decodeWith<Context>(coder: Coder<Context>, table: Table, bytes: Uint8Array, context: Context): unknown {
  try {
    // `Reader.create` would accept truncated strings in a Buffer, whose views also have a `slice` that does not copy.
    return coder.read(new protobuf.Reader(plainView(bytes)), context);
  } catch (error) {
    if (error instanceof ClusterError) throw error;
    throw new ClusterError("INVALID_REQUEST", `not a ${table().name}: ${(error as Error).message}`, { cause: error });
  }
}
