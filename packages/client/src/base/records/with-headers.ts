// Adds the SDK's own headers to an application's record.

import { copyOf, headerFields, type ProducerRecord } from "./producer-record.ts";

/**
 * Returns a deep copy of a record with `headers` added, replacing any of the same name.
 * @throws {ClusterError} if the record is invalid.
 */
export function withHeaders(record: ProducerRecord, headers: Readonly<Record<string, string>>): ProducerRecord {
  const copy = copyOf(record);
  const kept = headerFields(copy.headers ?? []).filter(({ key }) => !Object.hasOwn(headers, key));
  return { ...copy, headers: [...kept.map(({ key, value }) => [key, value] as const), ...Object.entries(headers)] };
}
