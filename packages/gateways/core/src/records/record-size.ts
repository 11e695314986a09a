// What a record counts against a byte rate.

import type { ConsumerRecord, ProducerRecord, RecordField } from "@varve/client";

/** The approximate size of a record's framing in a batch, which is counted so that empty records are not free. */
const recordFramingBytes = 8;
const headerFramingBytes = 2;
const encoder = new TextEncoder();
const nonAscii = /[\u0080-\uffff]/;

/**
 * The size of a record, for quotas and memory limits.
 * @param measure measures a field, and may estimate text where speed matters more.
 */
export function producedBytes({ key, value, headers }: ProducerRecord, measure: typeof bytesOf = bytesOf): number {
  let bytes = recordFramingBytes + measure(key) + measure(value);
  if (headers === undefined) return bytes;
  const pairs: readonly (readonly [string, RecordField])[] = Array.isArray(headers) ? headers : Object.entries(headers);
  for (const [name, field] of pairs) bytes += headerFramingBytes + measure(name) + measure(field);
  return bytes;
}

export function consumedBytes({ key, value, headers }: ConsumerRecord): number {
  let bytes = recordFramingBytes + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += headerFramingBytes + header.key.length + (header.value?.length ?? 0);
  return bytes;
}

export function lengthOf(field: RecordField | undefined): number {
  return field?.length ?? 0;
}

function bytesOf(field: RecordField | undefined): number {
  return lengthOf(typeof field === "string" && nonAscii.test(field) ? encoder.encode(field) : field);
}
