// Builds JSON schemas that carry the TypeScript type of their values.

declare const valueType: unique symbol;

type Keywords = Readonly<Record<string, unknown>>;
export type Properties = Readonly<Record<string, Schema>>;
type None = Record<never, never>;

/** A plain JSON schema. Spreading it to add keywords keeps `Value`, which exists only as a type. */
export interface Schema<Value = unknown> extends Keywords {
  readonly [valueType]?: Value;
}

/** The type of a schema's values, after validation has filled in the defaults. */
export type Static<S> = S extends { readonly [valueType]?: infer Value } ? Value : unknown;

type Defaulted<P> = { [Name in keyof P]: P[Name] extends { readonly default: unknown } ? Name : never }[keyof P];
type Merged<T> = { readonly [Name in keyof T]: T[Name] };
type ObjectOf<Required, Optional> = Merged<
  { [Name in keyof Required]: Static<Required[Name]> } & { [Name in Defaulted<Optional>]: Static<Optional[Name]> } & {
    [Name in Exclude<keyof Optional, Defaulted<Optional>>]?: Static<Optional[Name]> | undefined;
  }
>;
type Scalar<Value, K> = Schema<K extends { readonly enum: readonly (infer Member)[] } ? Member : Value> & NoInfer<K>;

/**
 * Builds the JSON schema of an object that may have further fields. The given fields are required, except those in
 * `optional`.
 */
export function openObject<Required extends Properties, Optional extends Properties = None>(
  required: Required,
  optional?: Optional,
): Schema<ObjectOf<Required, Optional>> {
  const names = Object.keys(required);
  return { type: "object", properties: { ...required, ...optional }, ...(names.length > 0 && { required: names }) };
}

/** Builds the JSON schema of an object that may have only the given fields. */
export const object: typeof openObject = (required, optional) => ({
  ...openObject(required, optional),
  additionalProperties: false,
});

export function array<Item>(items: Schema<Item>, description?: string): Schema<readonly Item[]> {
  return { type: "array", items, ...(description && { description }) };
}

function scalar<Value>(type: string) {
  return <const K extends Keywords = None>(description?: string, keywords?: K) =>
    ({ type, ...(description && { description }), ...keywords }) as Schema as Scalar<Value, K>;
}

export const text = scalar<string>("string");
export const integer = scalar<number>("integer");
export const number = scalar<number>("number");
export const boolean = scalar<boolean>("boolean");

export function nullable<Value>(schema: Schema<Value>): Schema<Value | null> {
  return { ...schema, type: [schema.type, "null"] };
}

/**
 * Builds a JSON schema that accepts text, or the given object. Unlike with `anyOf`, a validation error names the
 * object's bad field.
 */
export function textOr<Value>(schema: Schema<Value>): Schema<Value | string> {
  return { ...schema, type: ["string", schema.type] };
}

export function anyOf<Options extends readonly Schema[]>(...options: Options): Schema<Static<Options[number]>> {
  return { anyOf: options };
}

/** Types a schema that the other functions cannot build. Nothing checks that it agrees with `Value`. */
export function unchecked<Value>(schema: Keywords): Schema<Value> {
  return schema;
}
