// Compiles one version of a schema into a codec, on first use.

import { arrayCodec, type Codec, type Encoding, fromStepped, primitiveCodec } from "./field-codecs.ts";
import type { Reader } from "./reader.ts";
import { type ApiSchema, type Field, type FieldType, isFlexible, type Struct } from "./schema.ts";
import { byteLengthOf, Writer } from "./writer.ts";

type Values = Record<string, unknown>;

interface CompiledField {
  readonly name: string;
  readonly codec: Codec;
}

/** In ascending order of tags. */
type TaggedFields = ReadonlyMap<number, CompiledField>;

const compiled = new Map<Struct, Codec[]>();
const noTaggedFields: TaggedFields = new Map();

export function messageCodec(api: ApiSchema, part: "request" | "response", version: number): Codec {
  const struct = api[part];
  if (!compiled.has(struct)) compiled.set(struct, []);
  const versions = compiled.get(struct)!;
  versions[version] ??= structCodec(struct, version, isFlexible(api, version));
  return versions[version];
}

export function skipTaggedFields(reader: Reader): void {
  readTaggedFields(reader, noTaggedFields, {});
}

function structCodec(struct: Struct, version: number, flexible: boolean): Codec<Values> {
  const defaults: Values = {};
  const fields: CompiledField[] = [];
  const tagged = new Map<number, CompiledField>();
  for (const [name, declared] of Object.entries(struct)) {
    const field = typeof declared === "string" ? { type: declared } : declared;
    const codec = fieldCodec(field, version, flexible);
    defaults[name] = field.default === undefined ? codec.zero : field.default;
    if (version < (field.since ?? 0) || version > (field.until ?? version)) continue;
    if (field.tag === undefined) fields.push({ name, codec });
    else tagged.set(field.tag, { name, codec });
  }
  if (fields.some(({ codec }) => codec.stepped !== undefined)) {
    return fromStepped(defaults, {
      *read(reader, steps) {
        const values = { ...defaults };
        for (const { name, codec } of fields)
          values[name] = codec.stepped ? yield* codec.stepped.read(reader, steps) : codec.read(reader);
        if (flexible) readTaggedFields(reader, tagged, values);
        return values;
      },
      *write(writer, values, steps) {
        for (const { name, codec } of fields) {
          const value = values[name] === undefined ? defaults[name] : values[name];
          if (codec.stepped) yield* codec.stepped.write(writer, value, steps);
          else codec.write(writer, value);
        }
        if (flexible) writeTaggedFields(writer, tagged, values);
      },
    });
  }
  // Most structs are array elements without arrays of their own, and need no generator.
  return {
    zero: defaults,
    read(reader) {
      const values = { ...defaults };
      for (const { name, codec } of fields) values[name] = codec.read(reader);
      if (flexible) readTaggedFields(reader, tagged, values);
      return values;
    },
    write(writer, values) {
      for (const { name, codec } of fields) {
        const value = values[name];
        codec.write(writer, value === undefined ? defaults[name] : value);
      }
      if (flexible) writeTaggedFields(writer, tagged, values);
    },
  };
}

function fieldCodec(field: Field, version: number, flexible: boolean): Codec {
  const isNullable = field.nullable === true || (field.nullable !== undefined && version >= field.nullable.since);
  const encoding = { isFlexible: flexible, isNullable };
  if ("type" in field) return typeCodec(field.type, version, encoding);
  return arrayCodec(typeCodec(field.arrayOf, version, { ...encoding, isNullable: false }), encoding);
}

function typeCodec(type: FieldType, version: number, encoding: Encoding): Codec {
  if (typeof type === "string") return primitiveCodec(type, encoding);
  const struct = structCodec(type, version, encoding.isFlexible);
  if (!encoding.isNullable) return struct;
  return {
    zero: struct.zero,
    read: (reader) => (reader.int8() < 0 ? null : struct.read(reader)),
    write(writer, values: Values | null) {
      writer.int8(values === null ? -1 : 1);
      if (values !== null) struct.write(writer, values);
    },
  };
}

/** Unknown tags are skipped. Like Kafka, this ignores the declared size of a known tag. */
function readTaggedFields(reader: Reader, tagged: TaggedFields, values: Values): void {
  const count = reader.unsignedVarint();
  reader.charge(count);
  for (let index = 0; index < count; index += 1) {
    const field = tagged.get(reader.unsignedVarint());
    const size = reader.unsignedVarint();
    if (field === undefined) reader.view(size);
    else values[field.name] = field.codec.read(reader);
  }
}

function writeTaggedFields(writer: Writer, tagged: TaggedFields, values: Values): void {
  let count = 0;
  for (const { name } of tagged.values()) if (values[name] !== undefined) count += 1;
  writer.unsignedVarint(count);
  if (count === 0) return;
  for (const [tag, { name, codec }] of tagged) {
    if (values[name] === undefined) continue;
    const content = new Writer();
    codec.write(content, values[name]);
    const chunks = content.finish();
    writer.unsignedVarint(tag);
    writer.unsignedVarint(byteLengthOf(chunks));
    for (const chunk of chunks) writer.raw(chunk);
  }
}
