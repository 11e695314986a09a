// A parsed Avro schema. Named types are shared objects, so a recursive schema is a cyclic graph.

import type { Json, JsonObject } from "../json-text.ts";

export const avroPrimitives = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"] as const;

interface Annotated {
  /**
   * The schema attributes that do not affect the binary encoding: `doc`, `logicalType`, `precision`, `scale` and
   * custom ones.
   */
  readonly attributes: JsonObject;
}

interface Named extends Annotated {
  /** The type's full name, including its namespace. The aliases are full names too. */
  readonly name: string;
  readonly aliases: readonly string[];
}

export interface AvroPrimitive extends Annotated {
  readonly kind: (typeof avroPrimitives)[number];
}

export interface AvroField extends Annotated {
  /** The field's name. It may be "__proto__", so it is unsafe as a plain object's key. */
  readonly name: string;
  readonly aliases: readonly string[];
  readonly type: AvroType;
  /** The field's default value, as written in the schema; undefined if there is none. */
  readonly default: Json | undefined;
}

export interface AvroRecord extends Named {
  readonly kind: "record";
  readonly fields: readonly AvroField[];
}

export interface AvroEnum extends Named {
  readonly kind: "enum";
  readonly symbols: readonly string[];
  readonly default: string | undefined;
}

export interface AvroFixed extends Named {
  readonly kind: "fixed";
  readonly size: number;
}

export interface AvroArray extends Annotated {
  readonly kind: "array";
  readonly items: AvroType;
}

export interface AvroMap extends Annotated {
  readonly kind: "map";
  readonly values: AvroType;
}

export interface AvroUnion {
  readonly kind: "union";
  readonly branches: readonly AvroType[];
}

export type AvroNamed = AvroRecord | AvroEnum | AvroFixed;
export type AvroType = AvroPrimitive | AvroNamed | AvroArray | AvroMap | AvroUnion;

/** The name that tells the branches of a union apart. */
export function avroTypeName(type: AvroType): string {
  return "name" in type ? type.name : type.kind;
}
