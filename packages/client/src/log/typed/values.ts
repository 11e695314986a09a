// Encodes and decodes one value. A schema's input is stored, and readers get its output, so a
// transform applies once. Both directions stay synchronous unless the schema or codec is not.

import { toFailure } from "@varve/model";
import type { RecordField } from "@varve/record";
import type { MaybePromise } from "../../base/async/maybe-promise.ts";
import { andThen, isThenable } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import { parseUntypedJson, stringifyExactly } from "../../base/records/exact-json.ts";
import { keysOf, Rejection } from "./errors.ts";
import { validateExactly, withNumbers } from "./exact-numbers.ts";
import { fromJson, type JsonChange, type JsonText, toJson } from "./json.ts";
import type { SchemaIssue, StandardSchema } from "./standard-schema.ts";
import { lacksFields, WatchedValue } from "./unknown-fields.ts";

export interface CodecContext {
  readonly topic: string;
}

/**
 * Turns values into bytes and back. It never sees `null`, which is a tombstone. An error marks the
 * value as invalid, unless it has `retriable: true`, as it should when a registry is unreachable.
 */
export interface ValueCodec<Value = unknown> {
  /** Serializes a value. @param value the schema's input, which has passed validation. */
  encode(value: Value, context: CodecContext): Uint8Array | string | PromiseLike<Uint8Array | string>;
  /** Deserializes a value, which the topic's schema then validates. May return a promise. */
  decode(bytes: Uint8Array, context: CodecContext): unknown;
}

export interface ValueFormat {
  readonly name: string;
  readonly schema: StandardSchema;
  /** The codec of the values. Undefined for JSON. */
  readonly codec: ValueCodec<never> | undefined;
  /**
   * For the data or result of a `varve.queue` job: how error messages name the value, as in "the result of job
   * resize".
   */
  readonly jobPart?: string;
}

/** Stands in where the application has given no schema. */
export const anySchema: StandardSchema = {
  "~standard": { version: 1, vendor: "varve", validate: (value) => ({ value }) },
};

/**
 * Wraps a codec so that its `encode` and `decode` are told that the value belongs to `topic`. Job results use a
 * different name from job data, so that a schema registry keeps their schemas apart.
 */
export function withTopic(codec: ValueCodec, topic: string): ValueCodec {
  return { encode: (value) => codec.encode(value, { topic }), decode: (bytes) => codec.decode(bytes, { topic }) };
}

/** A decoded value, or why it was rejected. The value is boxed, since it may itself have a `then` property. */
export type Decoded = { readonly value: unknown } | Rejection;

/**
 * Validates a value and encodes it, or returns a `Rejection`.
 * @throws only a retriable error of the schema or codec.
 */
export function encodeValue(format: ValueFormat, value: unknown): MaybePromise<RecordField | Rejection> {
  const { schema, codec, name, jobPart } = format;
  if (value === null) return andThen(validateNull(schema, jobPart), (checked) => orRejection(checked, null));
  if (codec !== undefined) {
    const encode = (known: unknown) => guarded("codec", () => codec.encode(known as never, { topic: name }), toField);
    return andThen(validate(schema, value), (checked) => {
      if (checked instanceof Rejection) return checked;
      return lacksFields(checked.value, value) ? withKnownFields(schema, value, encode) : encode(value);
    });
  }
  // The text comes first, since a validator may change its argument.
  const json = toJson(value, !isStandIn(schema));
  if (json instanceof Rejection) return json;
  const checked = validate(schema, value);
  return checked instanceof Promise
    ? checked.then((settled) => textToStore(schema, value, json, settled))
    : textToStore(schema, value, json, checked);
}

/**
 * Decodes stored bytes and validates the value, or returns a `Rejection`.
 * @throws only a retriable error of the schema or codec.
 */
export function decodeValue(
  { schema, codec, name, jobPart }: ValueFormat,
  bytes: Uint8Array | null,
): MaybePromise<Decoded> {
  if (bytes === null) return validateNull(schema, jobPart);
  if (codec === undefined) return parseAndValidate(schema, bytes);
  const decoded = guarded(
    "codec",
    () => codec.decode(bytes, { topic: name }),
    (value) => ({ value }),
  );
  return andThen(decoded, (settled) => (settled instanceof Rejection ? settled : validate(schema, settled.value)));
}

/** Whether this is one of the SDK's own schemas, which stand in where the application has given none. */
function isStandIn(schema: StandardSchema): boolean {
  return schema["~standard"].vendor === "varve";
}

function parseAndValidate(schema: StandardSchema, stored: Uint8Array): MaybePromise<Decoded> {
  const value = fromJson(stored, isStandIn(schema) ? parseUntypedJson : undefined);
  return value instanceof Rejection ? value : validateExactly(value, (parsed) => validate(schema, parsed));
}

function textToStore(
  schema: StandardSchema,
  value: unknown,
  { text, changes }: JsonText,
  checked: Decoded,
): MaybePromise<string | Rejection> {
  if (checked instanceof Rejection) return checked;
  const knownText = (input: unknown, output: unknown, parse: () => unknown) =>
    lacksFields(output, input) ? withKnownFields(schema, parse(), stringifyExactly) : text;
  if (changes.length === 0) return knownText(value, checked.value, () => JSON.parse(text));
  // JSON has changed the value, so it is read as a consumer would read it.
  const stored = fromJson(text);
  if (stored instanceof Rejection) return blameChanges(stored, changes);
  let numbers: readonly SchemaIssue[] = [];
  const reading = validateExactly(
    stored,
    (parsed) => validate(schema, parsed),
    (issues) => {
      numbers = issues;
    },
  );
  const parseAgain = () => withNumbers(fromJson(text), numbers) ?? fromJson(text);
  return andThen(reading, (read) =>
    read instanceof Rejection ? blameChanges(read, changes) : knownText(stored, read.value, parseAgain),
  );
}

/** Encodes a valid value without the fields that the schema strips. */
function withKnownFields<T>(
  schema: StandardSchema,
  value: unknown,
  encode: (known: unknown) => MaybePromise<T>,
): MaybePromise<T> {
  const watched = new WatchedValue(value);
  return andThen(validate(schema, watched.proxy), (checked) =>
    encode(checked instanceof Rejection ? value : watched.withoutUnseen(checked.value)),
  );
}

/**
 * For a value that fails its schema only after a JSON round trip: builds the rejection, which names the changes by
 * JSON that the validation issues point at.
 */
function blameChanges(read: Rejection, changes: readonly JsonChange[]): Rejection {
  const [first] = read.issues;
  const path = keysOf(first?.path);
  const blamed = changes.filter((change) => change.path.every((key, at) => key === path[at]));
  const effect = `which readers would reject (${first && read.unquoted(first)})`;
  const issues = blamed.length > 0 ? blamed : changes;
  return new Rejection(issues.map(({ path, message }) => ({ path, message: `${message}, ${effect}` })));
}

function validate(schema: StandardSchema, value: unknown): MaybePromise<Decoded> {
  return guarded(
    "schema",
    () => schema["~standard"].validate(value),
    (result) => (result.issues ? new Rejection(result.issues, undefined, value) : result),
  );
}

function validateNull(schema: StandardSchema, jobPart: string | undefined): MaybePromise<Decoded> {
  const message =
    jobPart === undefined
      ? "missing (null, a tombstone), but the schema is not nullable"
      : `missing, but the schema is not nullable; if ${jobPart} is optional, accept null, as with .nullish()`;
  return andThen(validate(schema, null), (checked) =>
    checked instanceof Rejection ? new Rejection([{ message }], checked.cause) : checked,
  );
}

/** Calls the application's code, and turns what it throws into a `Rejection`. */
function guarded<T, U>(
  who: string,
  call: () => T | PromiseLike<T>,
  finish: (result: T) => U,
): MaybePromise<U | Rejection> {
  try {
    const result = call();
    if (!isThenable(result)) return finish(result);
    return Promise.resolve(result)
      .then((settled) => finish(settled as T))
      .catch((error: unknown) => thrownBy(who, error));
  } catch (error) {
    return thrownBy(who, error);
  }
}

function thrownBy(who: string, error: unknown): Rejection {
  if ((error as { retriable?: unknown } | undefined)?.retriable === true) throw error;
  return new Rejection([{ message: `the ${who} threw: ${toFailure(error).message}` }], error);
}

function toField(encoded: unknown): RecordField | Rejection {
  if (typeof encoded === "string") return encoded;
  // A copy, since a codec may reuse its buffer while the record waits for its turn.
  if (ArrayBuffer.isView(encoded))
    return new Uint8Array(encoded.buffer, encoded.byteOffset, encoded.byteLength).slice();
  return new Rejection([
    { message: `the codec returned ${describeValue(encoded)}; expected a Uint8Array or a string` },
  ]);
}

function orRejection<T>(checked: Decoded, field: T): T | Rejection {
  return checked instanceof Rejection ? checked : field;
}
