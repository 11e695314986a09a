// Declarative codecs for the keys and values of Kafka's internal topics. Keys use the classic
// encoding; values use the flexible one, with compact lengths and tagged fields (KIP-482).

import { ByteReader, ByteWriter, ClusterError, decodeUtf8, encodeUtf8, type TopicId, uuidToText } from "@varve/model";

export interface Schema<T> {
  write(writer: ByteWriter, value: T): void;
  read(reader: ByteReader): T;
}

interface Tagged<T> extends Schema<T | undefined> {
  readonly tag: number;
}

type Fields<T> = { readonly [Name in keyof T]: Schema<T[Name]> };

const nonAscii = /[\u0080-\uffff]/;
/** The buffer into which all calls of `encode` write. */
const output = new ByteWriter(8_192);

class StoredReader extends ByteReader {
  error(problem: string): ClusterError {
    return new ClusterError("INVALID_RECORD", `a stored record is malformed at byte ${this.position}: ${problem}`);
  }
}

export const int8: Schema<number> = { write: (writer, value) => writer.int8(value), read: (reader) => reader.int8() };
export const boolean: Schema<boolean> = {
  write: (writer, value) => writer.int8(Number(value)),
  read: (reader) => reader.int8() === 1,
};
export const int32: Schema<number> = {
  write: (writer, value) => writer.int32(value),
  read: (reader) => reader.int32(),
};

export const int64: Schema<bigint> = {
  write: (writer, value) => writer.int64(value),
  read: (reader) => (BigInt(reader.int32()) << 32n) | BigInt(reader.uint32()),
};

/** An int64 that is a safe integer. */
export const long: Schema<number> = {
  write: (writer, value) => writer.long(value),
  read: (reader) => reader.int64(),
};

export const topicId: Schema<TopicId> = {
  write: (writer, value) => writer.uuid(value),
  read: (reader) => uuidToText(reader.view(16)) as TopicId,
};

/** A string with an int16 length. */
export const keyString: Schema<string> = {
  write(writer, value) {
    const bytes = nonAscii.test(value) ? encodeUtf8(value) : undefined;
    writer.int16((bytes ?? value).length);
    if (bytes !== undefined) writer.raw(bytes);
    else for (let at = 0; at < value.length; at++) writer.int8(value.charCodeAt(at));
  },
  read: (reader) => decodeUtf8(reader.view(reader.int16())),
};

export const string: Schema<string> = {
  write(writer, value) {
    const bytes = encodeUtf8(value);
    writer.unsignedVarint(bytes.length + 1);
    writer.raw(bytes);
  },
  read: (reader) => decodeUtf8(reader.view(reader.unsignedVarint() - 1)),
};

export const nullableString: Schema<string | null> = {
  write: (writer, value) => (value === null ? writer.unsignedVarint(0) : string.write(writer, value)),
  read(reader) {
    const length = reader.unsignedVarint() - 1;
    return length < 0 ? null : decodeUtf8(reader.view(length));
  },
};

/** A byte string. Reading copies the bytes, so that they do not pin the buffer of a whole batch. */
export const blob: Schema<Uint8Array> = {
  write(writer, value) {
    writer.unsignedVarint(value.length + 1);
    writer.raw(value);
  },
  read: (reader) => new Uint8Array(reader.view(reader.unsignedVarint() - 1)),
};

/** An array with an int32 length. Reading rejects more than `lengthMax` elements. */
export function keyArray<T>(element: Schema<T>, lengthMax: number): Schema<readonly T[]> {
  return {
    write(writer, values) {
      writer.int32(values.length);
      for (const value of values) element.write(writer, value);
    },
    read(reader) {
      const length = reader.int32();
      if (length < 0 || length > lengthMax) throw reader.error(`an array has the length ${length}`);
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

/** A structure of fields in declaration order, without a tagged section, as in a record's key. */
export function keyStruct<T>(fields: Fields<T>): Schema<T> {
  const names = (Object.keys(fields) as (keyof T)[]).filter((name) => !("tag" in fields[name]));
  return {
    write(writer, value) {
      for (let at = 0; at < names.length; at++) fields[names[at]!].write(writer, value[names[at]!]);
    },
    read(reader) {
      const value = {} as T;
      for (const name of names) value[name] = fields[name].read(reader);
      return value;
    },
  };
}

/** A structure of fields in declaration order, followed by the tagged ones. Reading skips unknown tags. */
export function struct<T>(fields: Fields<T>): Schema<T> {
  const required = keyStruct(fields);
  const tags = new Map<number, keyof T>();
  for (const [name, field] of Object.entries<Schema<unknown> | Tagged<unknown>>(fields)) {
    if ("tag" in field) tags.set(field.tag, name as keyof T);
  }
  return {
    write(writer, value) {
      required.write(writer, value);
      if (tags.size === 0) return writer.unsignedVarint(0);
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
        const bytes = reader.view(reader.unsignedVarint());
        if (name !== undefined) value[name] = fields[name].read(new StoredReader(bytes));
      }
      return value;
    },
  };
}

/**
 * Encodes a record's key or value.
 * @param prefix the record type of a key, or the version of a value.
 * @returns a view of a shared buffer. Copy it to keep it for long.
 */
export function encode<T>(prefix: number, schema: Schema<T>, value: T): Uint8Array {
  output.restart();
  output.int16(prefix);
  schema.write(output, value);
  return output.view();
}

/**
 * Reads the record type of a key, or the version of a value.
 * @throws {ClusterError} INVALID_RECORD
 */
export function prefixOf(bytes: Uint8Array): number {
  return new StoredReader(bytes).int16();
}

/**
 * Decodes a record's key or value after its type or version.
 * @throws {ClusterError} INVALID_RECORD
 */
export function decode<T>(schema: Schema<T>, bytes: Uint8Array): T {
  return schema.read(new StoredReader(bytes.subarray(2)));
}
