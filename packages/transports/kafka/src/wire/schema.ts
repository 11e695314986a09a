// The notation of message schemas, and the TypeScript types derived from it.

import type { TopicId } from "@varve/model";

export interface Primitives {
  boolean: boolean;
  int8: number;
  int16: number;
  uint16: number;
  int32: number;
  /** An int64 as a number. It is rounded outside the safe integer range; handlers check before they store one. */
  int64: number;
  float64: number;
  string: string;
  uuid: TopicId;
  /** A byte array. Decoding copies it, so keeping it does not pin the frame. */
  bytes: Uint8Array;
  /** Record batches, never copied. Decoding yields one chunk: a view of the frame. */
  records: readonly Uint8Array[];
}

/** The schema of a struct: its fields, in wire order. */
export interface Struct {
  readonly [name: string]: keyof Primitives | Field;
}

export type FieldType = keyof Primitives | Struct;

export type Field = ({ readonly type: FieldType } | { readonly arrayOf: FieldType }) & {
  /** The first version that has the field. */
  readonly since?: number;
  readonly until?: number;
  readonly nullable?: true | { readonly since: number };
  /** The field's default value. Zero or empty if not given. */
  readonly default?: number | boolean | null;
  /** The tag that makes this a tagged field (KIP-482). */
  readonly tag?: number;
};

/** A range of API versions. Both bounds are inclusive. */
export interface VersionRange {
  readonly min: number;
  readonly max: number;
}

export interface ApiSchema {
  readonly name: string;
  readonly key: number;
  readonly versions: VersionRange;
  /** First version with compact lengths and tagged fields. */
  readonly flexibleSince?: number;
  readonly request: Struct;
  readonly response: Struct;
}

type Value<Type, IsDraft> = Type extends keyof Primitives
  ? Primitives[Type]
  : IsDraft extends true
    ? Draft<Type>
    : Decoded<Type>;

type FieldValue<F, IsDraft> =
  | (F extends { arrayOf: infer Type }
      ? readonly Value<Type, IsDraft>[]
      : Value<F extends { type: infer Type } ? Type : F, IsDraft>)
  | (F extends { nullable: unknown } ? null : never);

/** A decoded struct. Fields that its version lacks hold their defaults. */
export type Decoded<S> = { readonly [Name in keyof S]: FieldValue<S[Name], false> };

/** A struct to encode. Missing fields get their defaults; those that the version lacks are ignored. */
export type Draft<S> = { readonly [Name in keyof S]?: FieldValue<S[Name], true> | undefined };

export type Request<Api extends ApiSchema> = Decoded<Api["request"]>;
export type Response<Api extends ApiSchema> = Draft<Api["response"]>;

/** The all-zero UUID, which stands for "no id". */
export const zeroUuid = "AAAAAAAAAAAAAAAAAAAAAA" as TopicId;

export function isFlexible({ flexibleSince }: ApiSchema, version: number): boolean {
  return flexibleSince !== undefined && version >= flexibleSince;
}
