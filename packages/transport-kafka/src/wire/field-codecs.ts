// Codecs for primitives and arrays, in the classic and the flexible encoding.

import { uuidFromText, uuidToText } from "@varve/model";
import { ProtocolError } from "./protocol-error.ts";
import type { Reader } from "./reader.ts";
import { type Primitives, zeroUuid } from "./schema.ts";
import { byteLengthOf, type Writer } from "./writer.ts";

export interface Codec<T = unknown> {
  /** The default of a field that declares none. */
  readonly zero: T;
  read(reader: Reader): T;
  write(writer: Writer, value: T): void;
}

export interface Encoding {
  readonly isFlexible: boolean;
  readonly isNullable: boolean;
}

const stringBytesMax = 0x7fff;
/** V8 hashes longer strings by length alone, so many of them would make a Map quadratic. */
const hashedStringBytesMax = 16_000;
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export function primitiveCodec(type: keyof Primitives, encoding: Encoding): Codec {
  switch (type) {
    case "boolean":
      return { zero: false, read: (reader) => reader.int8() !== 0, write: (writer, value) => writer.int8(value ? 1 : 0) };
    case "int8":
      return { zero: 0, read: (reader) => reader.int8(), write: (writer, value: number) => writer.int8(value) };
    case "int16":
      return { zero: 0, read: (reader) => reader.int16(), write: (writer, value: number) => writer.int16(value) };
    case "uint16":
      return { zero: 0, read: (reader) => reader.int16() & 0xffff, write: (writer, value: number) => writer.int16(value) };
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
        read: (reader) => uuidToText(reader.view(16)),
        write: (writer, value: string) => writer.raw(uuidFromText(value)),
      };
    case "string":
      return stringCodec(encoding);
    case "bytes":
      return lengthPrefixed<Uint8Array>(encoding, "int32", {
        zero: new Uint8Array(0),
        read: (reader, length) => new Uint8Array(reader.view(length)),
        write(writer, bytes, writeLength) {
          writeLength(writer, bytes.length);
          writer.raw(bytes);
        },
      });
    case "records":
      return lengthPrefixed<readonly Uint8Array[]>(encoding, "int32", {
        zero: [],
        read: (reader, length) => [reader.view(length)],
        write(writer, chunks, writeLength) {
          writeLength(writer, byteLengthOf(chunks));
          for (const chunk of chunks) writer.raw(chunk);
        },
      });
  }
}

export function stringCodec(encoding: Encoding): Codec<string | null> {
  return lengthPrefixed(encoding, "int16", {
    zero: "",
    read(reader, length) {
      if (length > stringBytesMax) throw reader.error(`a string has ${length} bytes`);
      if (length > hashedStringBytesMax) reader.charge(length >> 2);
      return decoder.decode(reader.view(length));
    },
    write(writer, text, writeLength) {
      const bytes = encoder.encode(text);
      if (bytes.length > stringBytesMax) throw new ProtocolError(`cannot encode a string of ${bytes.length} bytes`);
      writeLength(writer, bytes.length);
      writer.raw(bytes);
    },
  });
}

export function arrayCodec(element: Codec, encoding: Encoding): Codec {
  return lengthPrefixed<readonly unknown[]>(encoding, "int32", {
    zero: [],
    read(reader, length) {
      reader.charge(length);
      const values: unknown[] = [];
      while (values.length < length) values.push(element.read(reader));
      return values;
    },
    write(writer, values, writeLength) {
      writeLength(writer, values.length);
      for (const value of values) element.write(writer, value);
    },
  });
}

interface Content<T> {
  readonly zero: T;
  read(reader: Reader, length: number): T;
  write(writer: Writer, value: T, writeLength: (writer: Writer, length: number) => void): void;
}

/** A negative length means null. In a version that has no null, null is written as empty. */
function lengthPrefixed<T>({ isFlexible, isNullable }: Encoding, classicLength: "int16" | "int32", content: Content<T>): Codec<T | null> {
  const writeLength = (writer: Writer, length: number) => (isFlexible ? writer.unsignedVarint(length + 1) : writer[classicLength](length));
  return {
    zero: content.zero,
    read(reader) {
      const length = isFlexible ? reader.unsignedVarint() - 1 : reader[classicLength]();
      if (length >= 0) return content.read(reader, length);
      if (isNullable) return null;
      throw reader.error("a required field is null");
    },
    write: (writer, value) =>
      value === null && isNullable ? writeLength(writer, -1) : content.write(writer, value ?? content.zero, writeLength),
  };
}
