// The record that applications send, with its validation and conversion for the batch builder.

import { ClusterError } from "@varve/model";
import type { HeaderField, HeaderList, RecordField } from "@varve/record";
import { describeValue } from "../errors/describe-value.ts";
import type { JobOptions } from "./job-options.ts";

/** Headers as an object, or as pairs if a key repeats. Order is preserved. */
export type HeadersInput =
  readonly (readonly [key: string, value: RecordField])[] | Readonly<Record<string, RecordField>>;

export interface ProducerRecord {
  /** The record's key. Records with the same key go to the same partition, in send order. */
  readonly key?: RecordField | undefined;
  /** The record's value. Text is sent as UTF-8. `null` deletes the key from a compacted topic. */
  readonly value: RecordField;
  readonly headers?: HeadersInput | undefined;
  /** The record's timestamp, in milliseconds since the Unix epoch. Defaults to the current time. */
  readonly timestamp?: number | undefined;
  /**
   * The partition to write to. By default chosen by the key's hash. Records without a key are
   * spread across partitions.
   */
  readonly partition?: number | undefined;
  /**
   * This record's delay, priority and other options for queues. Each overrides the same option of
   * the call. `post` ignores them.
   */
  readonly jobOptions?: JobOptions | undefined;
}

/**
 * Checks that a value is a record object.
 * @throws {ClusterError} INVALID_RECORD if an untyped caller passed something else, such as the bare value.
 */
export function checkIsRecord(record: unknown): void {
  if (typeof record === "object" && record !== null && !Array.isArray(record) && !(record instanceof Uint8Array))
    return;
  const call = 'pass the topic and then one object, as in send("orders", { value: "text" })';
  throw new ClusterError("INVALID_RECORD", `the record is ${describeValue(record)}; ${call}`);
}

/**
 * Validates a record's key and value.
 * @throws {ClusterError} INVALID_RECORD unless key and value are each a string, bytes or null.
 */
export function checkFields(key: unknown, value: unknown): void {
  if (!isField(key)) throw badField("key", key);
  if (!isField(value)) throw badField("value", value);
}

/**
 * Validates a record's partition and timestamp.
 * @throws {ClusterError} INVALID_REQUEST for a bad partition, INVALID_TIMESTAMP for a bad timestamp.
 */
export function checkNumbers({ partition, timestamp }: ProducerRecord): void {
  if (partition !== undefined && !(Number.isSafeInteger(partition) && partition >= 0)) {
    throw new ClusterError(
      "INVALID_REQUEST",
      `partition is ${describeValue(partition)}; it must be a whole number, 0 or more`,
    );
  }
  if (!Number.isSafeInteger(timestamp ?? 0)) {
    const expected = "a whole number of milliseconds, as from Date.now()";
    throw new ClusterError("INVALID_TIMESTAMP", `timestamp is ${describeValue(timestamp)}; it must be ${expected}`);
  }
}

/** Makes the validation error of a list's record name that record. */
export function namingRecord(error: unknown, index: number, count: number): unknown {
  if (count === 1 || !(error instanceof ClusterError)) return error;
  return new ClusterError(error.code, `record ${index} of the list: ${error.message}`, { cause: error });
}

/**
 * Deep-copies a record that has to wait, since the caller may reuse its buffers.
 * @throws {ClusterError} as `checkFields`.
 */
export function copyOf(record: ProducerRecord): ProducerRecord {
  checkIsRecord(record);
  const { headers, key = null, value, jobOptions } = record;
  checkFields(key, value);
  const copied = headers && headerFields(headers).map((header) => [header.key, ownField(header.value)] as const);
  const copy = { ...record, key: ownField(key), value: ownField(value), headers: copied };
  const isObject = typeof jobOptions === "object" && jobOptions !== null && !Array.isArray(jobOptions);
  return isObject ? { ...copy, jobOptions: { ...jobOptions } } : copy;
}

/** Copies a key or value that is bytes. */
export function ownField(field: RecordField): RecordField {
  return field instanceof Uint8Array ? new Uint8Array(field) : field;
}

/**
 * Converts a record's headers to a list of key and value objects.
 * @throws {ClusterError} INVALID_RECORD for a value that is not a string, bytes or null.
 */
export function headerFields(headers: HeadersInput): readonly HeaderField[] {
  const pairs: Iterable<readonly [string, RecordField]> = isPairs(headers) ? headers : Object.entries(headers);
  const fields: HeaderField[] = [];
  for (const pair of pairs) {
    // Untyped callers may pass objects instead of pairs.
    if (!Array.isArray(pair) && !isConsumedHeader(pair)) throw badField("header", pair);
    const [key, value] = Array.isArray(pair) ? pair : [pair.key, pair.value];
    if (typeof key !== "string") throw badField("header's key", key);
    if (!isField(value)) throw badField(`header "${key}"`, value);
    fields.push({ key, value });
  }
  return fields;
}

/** Validates a record's headers, and returns them as a list. Valid pairs are returned without a copy. */
export function checkedHeaders(headers: HeadersInput): HeaderList {
  if (!isPairs(headers)) return headerFields(headers);
  for (const pair of headers)
    if (!Array.isArray(pair) || typeof pair[0] !== "string" || !isField(pair[1])) return headerFields(headers);
  return headers;
}

/**
 * Whether a header has the `{ key, value }` form of a consumed record's headers. That form is accepted because an
 * application may send a consumed record again unchanged, and tracing may add headers to it.
 */
function isConsumedHeader(header: unknown): header is HeaderField {
  return (header as HeaderField | null | undefined)?.value instanceof Uint8Array;
}

function isPairs(headers: HeadersInput): headers is readonly (readonly [string, RecordField])[] {
  return Array.isArray(headers);
}

function isField(field: unknown): field is RecordField {
  return typeof field === "string" || field === null || field instanceof Uint8Array;
}

function badField(what: string, field: unknown): ClusterError {
  const shape = typeof field === "object" ? "an object" : typeof field;
  return new ClusterError(
    "INVALID_RECORD",
    `a record's ${what} is ${shape}; expected a string, a Uint8Array or null (use JSON.stringify for objects)`,
  );
}
