// Adds the SDK's own headers to an application's record.

import { copyOf, headerFields, type ProducerRecord } from "./producer-record.ts";

/** @returns a deep copy, in which `headers` replace any of the same name. @throws as `copyOf`. */
export function withHeaders(record: ProducerRecord, headers: Readonly<Record<string, string>>): ProducerRecord {
  const copy = copyOf(record);
  const kept = headerFields(copy.headers ?? []).filter(({ key }) => !Object.hasOwn(headers, key));
  return { ...copy, headers: [...kept.map(({ key, value }) => [key, value] as const), ...Object.entries(headers)] };
}
