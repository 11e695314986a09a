// What a caller gives to be sent, and its shape as the batch builder takes it.

import { ClusterError } from "@varve/model";
import type { HeaderField, RecordField } from "@varve/record";
import { describeValue } from "../describe-value.ts";

/** Headers in their order: as pairs, which may repeat a key, or as an object. */
export type HeadersInput = readonly (readonly [key: string, value: RecordField])[] | Readonly<Record<string, RecordField>>;

export interface ProducerRecord {
  /** Records of one key go to one partition, in the order in which they were sent. */
  readonly key?: RecordField | undefined;
  /** Text is sent as UTF-8. `null` deletes the key from a compacted topic. */
  readonly value: RecordField;
  readonly headers?: HeadersInput | undefined;
  /** Milliseconds since the Unix epoch; now, when it is not given. */
  readonly timestamp?: number | undefined;
  /** Chosen by key when it is not given, or evenly where there is no key. */
  readonly partition?: number | undefined;
}

/** @throws {ClusterError} INVALID_RECORD where a key or value is neither text nor bytes nor null. */
export function checkFields(key: unknown, value: unknown): void {
  if (!isField(key)) throw badField("key", key);
  if (!isField(value)) throw badField("value", value);
}

/** @throws {ClusterError} INVALID_REQUEST for a bad partition, INVALID_TIMESTAMP for a bad timestamp. */
export function checkNumbers({ partition, timestamp }: ProducerRecord): void {
  if (partition !== undefined && !(Number.isSafeInteger(partition) && partition >= 0)) {
    throw new ClusterError("INVALID_REQUEST", `partition is ${describeValue(partition)}; it must be a whole number, 0 or more`);
  }
  if (!Number.isSafeInteger(timestamp ?? 0)) {
    const expected = "a whole number of milliseconds, as from Date.now()";
    throw new ClusterError("INVALID_TIMESTAMP", `timestamp is ${describeValue(timestamp)}; it must be ${expected}`);
  }
}

/**
 * The record as it is now, for one that cannot be put into a batch yet: its buffers are the caller's, who may use them again.
 * @throws {ClusterError} as `checkFields`.
 */
export function copyOf(record: ProducerRecord): ProducerRecord {
  const { headers, key = null, value } = record;
  checkFields(key, value);
  const copied = headers && headerFields(headers).map((header) => [header.key, ownField(header.value)] as const);
  return { ...record, key: ownField(key), value: ownField(value), headers: copied };
}

function ownField(field: RecordField): RecordField {
  return field instanceof Uint8Array ? new Uint8Array(field) : field;
}

/** @throws {ClusterError} as `checkFields`. */
export function headerFields(headers: HeadersInput): readonly HeaderField[] {
  const pairs: Iterable<readonly [string, RecordField]> = isPairs(headers) ? headers : Object.entries(headers);
  const fields: HeaderField[] = [];
  for (const pair of pairs) {
    // Whoever writes in plain JavaScript may hand over objects.
    if (!Array.isArray(pair)) throw badField("header", pair);
    const [key, value] = pair as readonly [string, RecordField];
    if (typeof key !== "string") throw badField("header's key", key);
    if (!isField(value)) throw badField(`header "${key}"`, value);
    fields.push({ key, value });
  }
  return fields;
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
    `a record's ${what} is ${shape}; it is text, a Uint8Array or null (JSON.stringify makes text of an object)`,
  );
}
