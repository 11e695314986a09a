// Describes protobuf messages as tables, from which their TypeScript types derive.

interface Scalars {
  readonly string: string;
  readonly bytes: Uint8Array;
  readonly bool: boolean;
  /** The decoded type of a protobuf int32, int64 within ±2^53, or enum. */
  readonly int: number;
  readonly strings: readonly string[];
  readonly ints: readonly number[];
  /** A protobuf map from strings to strings. */
  readonly map: ReadonlyMap<string, string>;
  /** A `Duration` or a `Timestamp`, in milliseconds. */
  readonly time: number | undefined;
  /** The decoded type of a message or string field whose content is of no interest: whether it is present. */
  readonly present: boolean;
}

/** The type of a protobuf field. A schema stands for a message, and a schema in a list for a repeated message. */
export type FieldType = keyof Scalars | Schema | readonly [Schema];

export interface Schema {
  /** A field's number and type. `elementsMax` lowers the size limit of a repeated field or a map. */
  readonly [name: string]: readonly [number: number, type: FieldType, elementsMax?: number];
}

/** A decoded protobuf message, in which absent fields have their defaults. */
export type Decoded<Of extends Schema> = {
  readonly [Name in keyof Of]: Of[Name][1] extends infer Type
    ? Type extends keyof Scalars
      ? Scalars[Type]
      : Type extends readonly [infer Element extends Schema]
        ? readonly Decoded<Element>[]
        : Type extends Schema
          ? Decoded<Type> | undefined
          : never
    : never;
};

export type Encodable<Of extends Schema> = {
  readonly [Name in keyof Of]?:
    | undefined
    | (Of[Name][1] extends infer Type
        ? Type extends keyof Scalars
          ? Scalars[Type]
          : Type extends readonly [infer Element extends Schema]
            ? readonly Encodable<Element>[]
            : Type extends Schema
              ? Encodable<Type>
              : never
        : never);
};

export const wireVarint = 0;
export const wireLength = 2;

export function isRepeatedMessage(type: FieldType): type is readonly [Schema] {
  return Array.isArray(type);
}
