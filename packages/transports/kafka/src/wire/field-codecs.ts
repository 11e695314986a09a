// Codecs for primitives and arrays, in the classic and the flexible encoding.

import { decodeUtf8, encodeUtf8, type Steps, type TopicId, TopicIds } from "@varve/model";
import { byteLengthOf } from "@varve/runtime";
import type { StepCounter } from "../steps.ts";
import { ProtocolError } from "./protocol-error.ts";
import type { Reader } from "./reader.ts";
import { type Primitives, zeroUuid } from "./schema.ts";
import type { Writer } from "./writer.ts";

export interface Codec<T = unknown> {
  /** The default of a field that declares none. */
  readonly zero: T;
  read(reader: Reader): T;
  write(writer: Writer, value: T): void;
  /** A codec that works in steps. Set if a value can hold an array, and so be large. */
  readonly stepped?: SteppedCodec<T>;
}

export interface SteppedCodec<T> {
  read(reader: Reader, steps: StepCounter): Steps<T>;
  write(writer: Writer, value: T, steps: StepCounter): Steps<void>;
}

export interface Encoding {
  readonly isFlexible: boolean;
  readonly isNullable: boolean;
}

const stringBytesMax = 0x7fff;
/**
 * The longest string that V8 hashes by content. Longer ones are hashed by length alone, so many of them would make
 * a Map quadratic.
 */
const hashedStringBytesMax = 16_000;
/** Up to this length, a loop converts ASCII faster than a call into the runtime does. */
const shortStringLengthMax = 64;
const topicIds = new TopicIds();

export function primitiveCodec(type: keyof Primitives, encoding: Encoding): Codec {
  switch (type) {
    case "boolean":
      return {
        zero: false,
        read: (reader) => reader.int8() !== 0,
        write: (writer, value) => writer.int8(value ? 1 : 0),
      };
    case "int8":
      return { zero: 0, read: (reader) => reader.int8(), write: (writer, value: number) => writer.int8(value) };
    case "int16":
      return { zero: 0, read: (reader) => reader.int16(), write: (writer, value: number) => writer.int16(value) };
    case "uint16":
      return {
        zero: 0,
        read: (reader) => reader.int16() & 0xffff,
        write: (writer, value: number) => writer.int16(value),
      };
    case "int32":
      return { zero: 0, read: (reader) => reader.int32(), write: (writer, value: number) => writer.int32(value) };
    case "int64":
      return { zero: 0, read: (reader) => reader.int64(), write: (writer, value: number) => writer.int64(value) };
    case "float64":
      return {
        zero: 0,
        read: (reader) => new DataView(new Uint8Array(reader.view(8)).buffer).getFloat64(0),
        write(writer, value: number) {
          const bytes = new Uint8Array(8);
          new DataView(bytes.buffer).setFloat64(0, value);
          writer.raw(bytes);
        },
      };
    case "uuid":
      return {
        zero: zeroUuid,
        read: (reader) => topicIds.text(reader.view(16)),
        write: (writer, value: TopicId) => writer.raw(topicIds.bytes(value)),
      };
    case "string":
      return stringCodec(encoding);
    case "bytes":
      return lengthPrefixed<Uint8Array>(encoding, "int32", {
        zero: new Uint8Array(0),
        read: (reader, length) => new Uint8Array(reader.view(length)),
        write(writer, bytes, writePrefix) {
          writePrefix(writer, bytes.length);
          writer.raw(bytes);
        },
      });
    case "records":
      return lengthPrefixed<readonly Uint8Array[]>(encoding, "int32", {
        zero: [],
        read: (reader, length) => [reader.view(length)],
        write(writer, chunks, writePrefix) {
          writePrefix(writer, byteLengthOf(chunks));
          for (const chunk of chunks) writer.raw(chunk);
        },
      });
  }
}

export function stringCodec(encoding: Encoding): Codec<string | null> {
  /** The last short string that was read. A topic's name or a client id mostly repeats. */
  let last = "";
  return lengthPrefixed(encoding, "int16", {
    zero: "",
    read(reader, length) {
      if (length > stringBytesMax) throw reader.error(`a string has ${length} bytes`);
      if (length > hashedStringBytesMax) reader.charge(length >> 2);
      if (length === last.length && reader.skipAscii(last)) return last;
      const text = decodeUtf8(reader.view(length));
      if (length <= shortStringLengthMax) last = text;
      return text;
    },
    write(writer, text, writePrefix) {
      if (text.length <= shortStringLengthMax && isAscii(text)) {
        writePrefix(writer, text.length);
        for (let at = 0; at < text.length; at += 1) writer.int8(text.charCodeAt(at));
        return;
      }
      const bytes = encodeUtf8(text);
      if (bytes.length > stringBytesMax) throw new ProtocolError(`cannot encode a string of ${bytes.length} bytes`);
      writePrefix(writer, bytes.length);
      writer.raw(bytes);
    },
  });
}

function isAscii(text: string): boolean {
  for (let at = 0; at < text.length; at += 1) if (text.charCodeAt(at) > 0x7f) return false;
  return true;
}

export function arrayCodec(element: Codec, encoding: Encoding): Codec<readonly unknown[] | null> {
  return {
    zero: [],
    read(reader) {
      const length = readLength(reader, encoding, "int32");
      if (length === null) return null;
      reader.charge(length);
      const values: unknown[] = [];
      while (values.length < length) values.push(element.read(reader));
      return values;
    },
    write(writer, values) {
      writeArrayLength(writer, encoding, values);
      if (values !== null && writer.charge(values.length)) for (const value of values) element.write(writer, value);
    },
    stepped: steppedArrayCodec(element, encoding),
  };
}

function writeArrayLength(writer: Writer, encoding: Encoding, values: readonly unknown[] | null): void {
  writeLength(writer, encoding, "int32", values?.length ?? (encoding.isNullable ? -1 : 0));
}

function steppedArrayCodec(element: Codec, encoding: Encoding): SteppedCodec<readonly unknown[] | null> {
  const { stepped } = element;
  return {
    *read(reader, steps) {
      const length = readLength(reader, encoding, "int32");
      if (length === null) return null;
      reader.charge(length);
      const values: unknown[] = [];
      while (values.length < length) {
        if (steps.isDue()) yield;
        values.push(stepped === undefined ? element.read(reader) : yield* stepped.read(reader, steps));
      }
      return values;
    },
    *write(writer, values, steps) {
      writeArrayLength(writer, encoding, values);
      for (const value of values ?? []) {
        if (steps.isDue()) yield;
        if (stepped === undefined) element.write(writer, value);
        else yield* stepped.write(writer, value, steps);
      }
    },
  };
}

interface Content<T> {
  readonly zero: T;
  read(reader: Reader, length: number): T;
  write(writer: Writer, value: T, writePrefix: (writer: Writer, length: number) => void): void;
}

type ClassicLength = "int16" | "int32";

/** Reads the length of a string, byte array or array. A negative length means null. */
function readLength(reader: Reader, { isFlexible, isNullable }: Encoding, classicLength: ClassicLength): number | null {
  const length = isFlexible ? reader.unsignedVarint() - 1 : reader[classicLength]();
  if (length >= 0) return length;
  if (isNullable) return null;
  throw reader.error("a required field is null");
}

function writeLength(writer: Writer, { isFlexible }: Encoding, classicLength: ClassicLength, length: number): void {
  if (isFlexible) writer.unsignedVarint(length + 1);
  else writer[classicLength](length);
}

/** Builds the codec of a value with a length prefix. In a version that has no null, null is written as empty. */
function lengthPrefixed<T>(encoding: Encoding, classicLength: ClassicLength, content: Content<T>): Codec<T | null> {
  const writePrefix = (writer: Writer, length: number) => writeLength(writer, encoding, classicLength, length);
  return {
    zero: content.zero,
    read(reader) {
      const length = readLength(reader, encoding, classicLength);
      return length === null ? null : content.read(reader, length);
    },
    write: (writer, value) =>
      value === null && encoding.isNullable
        ? writePrefix(writer, -1)
        : content.write(writer, value ?? content.zero, writePrefix),
  };
}
