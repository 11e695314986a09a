// The fields of one version of a struct, and the encoding of its tagged ones.

import { byteLengthOf } from "@varve/runtime";
import type { Codec } from "./field-codecs.ts";
import type { Reader } from "./reader.ts";
import { Writer } from "./writer.ts";

export type Values = Record<string, unknown>;

export interface CompiledField {
  readonly name: string;
  readonly codec: Codec;
}

/** Fields by tag, in ascending order. */
type TaggedFields = ReadonlyMap<number, CompiledField>;

export interface StructLayout {
  /** The default of every field, in the schema's order. It includes the fields that this version lacks. */
  readonly defaults: Values;
  /** The untagged fields of this version, in the schema's order. */
  readonly fields: readonly CompiledField[];
  /** The tagged fields; undefined unless the version is flexible. */
  readonly tagged: TaggedFields | undefined;
}

const noTaggedFields: TaggedFields = new Map();

export function skipTaggedFields(reader: Reader): void {
  readTaggedFields(reader, noTaggedFields, {});
}

/** Reads a struct's tagged fields, and skips unknown tags. Like Kafka, it ignores the declared size of a known tag. */
export function readTaggedFields(reader: Reader, tagged: TaggedFields, values: Values): void {
  const count = reader.unsignedVarint();
  reader.charge(count);
  for (let index = 0; index < count; index += 1) {
    const field = tagged.get(reader.unsignedVarint());
    const size = reader.unsignedVarint();
    if (field === undefined) reader.view(size);
    else values[field.name] = field.codec.read(reader);
  }
}

export function writeTaggedFields(writer: Writer, tagged: TaggedFields, values: Values): void {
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
