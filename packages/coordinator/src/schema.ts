// Declarative codecs for the keys and values of Kafka's internal topics. Keys use the classic
// encoding; values use the flexible one, with compact lengths and tagged fields (KIP-482).

import { ClusterError, type TopicId, uuidFromText, uuidToText } from "@varve/model";
import { ByteReader, ByteWriter } from "./bytes.ts";

export interface Schema<T> {
  write(writer: ByteWriter, value: T): void;
  read(reader: ByteReader): T;
}

interface Tagged<T> extends Schema<T | undefined> {
  readonly tag: number;
}

type Fields<T> = { readonly [Name in keyof T]: Schema<T[Name]> };

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

function int(size: number): Schema<number> {
  return { write: (writer, value) => writer.int(value, size), read: (reader) => reader.int(size) };
}

export const int8: Schema<number> = int(1);
export const int32: Schema<number> = int(4);

export const int64: Schema<bigint> = {
  write(writer, value) {
    writer.int(Number(value >> 32n), 4);
    writer.int(Number(value & 0xffff_ffffn), 4);
  },
  read: (reader) => (BigInt(reader.int(4)) << 32n) | BigInt(reader.int(4) >>> 0),
};

/** An int64 that is a safe integer. */
export const long: Schema<number> = {
  write: (writer, value) => int64.write(writer, BigInt(value)),
  read: (reader) => Number(int64.read(reader)),
};

export const topicId: Schema<TopicId> = {
  write: (writer, value) => writer.raw(uuidFromText(value)),
  read: (reader) => uuidToText(reader.raw(16)) as TopicId,
};

/** A string with an int16 length. */
export const keyString: Schema<string> = {
  write(writer, value) {
    const bytes = encoder.encode(value);
    writer.int(bytes.length, 2);
    writer.raw(bytes);
  },
  read: (reader) => decoder.decode(reader.raw(reader.int(2))),
};

export const string: Schema<string> = {
  write(writer, value) {
    const bytes = encoder.encode(value);
    writer.unsignedVarint(bytes.length + 1);
    writer.raw(bytes);
  },
  read: (reader) => decoder.decode(reader.raw(reader.unsignedVarint() - 1)),
};

export const nullableString: Schema<string | null> = {
  write: (writer, value) => (value === null ? writer.unsignedVarint(0) : string.write(writer, value)),
  read(reader) {
    const length = reader.unsignedVarint() - 1;
    return length < 0 ? null : decoder.decode(reader.raw(length));
  },
};

/** Reading copies the bytes, so that they do not pin the buffer of a whole batch. */
export const blob: Schema<Uint8Array> = {
  write(writer, value) {
    writer.unsignedVarint(value.length + 1);
    writer.raw(value);
  },
  read: (reader) => new Uint8Array(reader.raw(reader.unsignedVarint() - 1)),
};

/** An array with an int32 length. Reading rejects more than `lengthMax` elements. */
export function keyArray<T>(element: Schema<T>, lengthMax: number): Schema<readonly T[]> {
  return {
    write(writer, values) {
      writer.int(values.length, 4);
      for (const value of values) element.write(writer, value);
    },
    read(reader) {
      const length = reader.int(4);
      if (length < 0 || length > lengthMax) throw new ClusterError("INVALID_RECORD", `a stored record has an array of length ${length}`);
      const values: T[] = [];
      while (values.length < length) values.push(element.read(reader));
      return values;
    },
  };
}

export function array<T>(element: Schema<T>): Schema<readonly T[]> {
  return {
    write(writer, values) {
      writer.unsignedVarint(values.length + 1);
      for (const value of values) element.write(writer, value);
    },
    read(reader) {
      const values: T[] = [];
      for (let left = reader.unsignedVarint() - 1; left > 0; left -= 1) values.push(element.read(reader));
      return values;
    },
  };
}

/** An optional field of a `struct`. Declare tags in ascending order. */
export function tagged<T>(tag: number, schema: Schema<T>): Tagged<T> {
  return { ...schema, tag };
}

/** Fields in declaration order, without a tagged section. */
export function keyStruct<T>(fields: Fields<T>): Schema<T> {
  const names = (Object.keys(fields) as (keyof T)[]).filter((name) => !("tag" in fields[name]));
  return {
    write(writer, value) {
      for (const name of names) fields[name].write(writer, value[name]);
    },
    read(reader) {
      const value = {} as T;
      for (const name of names) value[name] = fields[name].read(reader);
      return value;
    },
  };
}

/** Fields in declaration order, then the tagged ones. Reading skips unknown tags. */
export function struct<T>(fields: Fields<T>): Schema<T> {
  const required = keyStruct(fields);
  const tags = new Map<number, keyof T>();
  for (const [name, field] of Object.entries<Schema<unknown> | Tagged<unknown>>(fields)) {
    if ("tag" in field) tags.set(field.tag, name as keyof T);
  }
  return {
    write(writer, value) {
      required.write(writer, value);
      const present = [...tags].filter(([, name]) => value[name] !== undefined);
      writer.unsignedVarint(present.length);
      for (const [tag, name] of present) {
        const field = new ByteWriter();
        fields[name].write(field, value[name]);
        writer.unsignedVarint(tag);
        const encoded = field.toBytes();
        writer.unsignedVarint(encoded.length);
        writer.raw(encoded);
      }
    },
    read(reader) {
      const value = required.read(reader);
      for (let left = reader.unsignedVarint(); left > 0; left -= 1) {
        const name = tags.get(reader.unsignedVarint());
        const bytes = reader.raw(reader.unsignedVarint());
        if (name !== undefined) value[name] = fields[name].read(new ByteReader(bytes));
      }
      return value;
    },
  };
}

/** @param prefix the record type of a key, or the version of a value. */
export function encode<T>(prefix: number, schema: Schema<T>, value: T): Uint8Array {
  const writer = new ByteWriter();
  writer.int(prefix, 2);
  schema.write(writer, value);
  return writer.toBytes();
}

/** @throws {ClusterError} INVALID_RECORD */
export function prefixOf(bytes: Uint8Array): number {
  return new ByteReader(bytes).int(2);
}

/** Decodes what follows the prefix. @throws {ClusterError} INVALID_RECORD */
export function decode<T>(schema: Schema<T>, bytes: Uint8Array): T {
  return schema.read(new ByteReader(bytes.subarray(2)));
}
