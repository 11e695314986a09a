// Copies a request's W3C trace context into its records, so that their handlers continue the caller's
// trace. Source: W3C Trace Context, section 3.

import type { ProducerRecord } from "@varve/client";

export type TraceHeaders = readonly (readonly [name: string, value: string])[];

/**
 * Matches a W3C `traceparent`: version, trace id, parent id and flags. Version ff and ids of zeros are invalid; a
 * later version may add fields.
 */
const traceparentPattern = /^(?!ff)([0-9a-f]{2})(-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2})(-.*)?$/;
/**
 * Matches a `tracestate` that is passed on: printable ASCII, up to the length that the W3C standard asks for. Each
 * record repeats it.
 */
const tracestatePattern = /^[\x20-\x7e]{1,512}$/;

/**
 * Validates a request's W3C trace headers.
 * @returns undefined if `traceparent` is absent or malformed.
 */
export function parseTraceContext(traceparent: unknown, tracestate?: unknown): TraceHeaders | undefined {
  if (typeof traceparent !== "string") return undefined;
  const [, version, fields, laterFields] = traceparentPattern.exec(traceparent) ?? [];
  if (fields === undefined || (version === "00" && laterFields !== undefined)) return undefined;
  const parent = ["traceparent", `00${fields}`] as const;
  const hasState = typeof tracestate === "string" && tracestatePattern.test(tracestate);
  return hasState ? [parent, ["tracestate", tracestate]] : [parent];
}

/**
 * Copies a record with the request's trace headers added.
 * @returns undefined if it has a `traceparent` of its own.
 */
export function withTrace(record: ProducerRecord, trace: TraceHeaders): ProducerRecord | undefined {
  if (record.headers === undefined) return { ...record, headers: trace };
  const own = Array.isArray(record.headers) ? record.headers : Object.entries(record.headers);
  const has = (name: string) => own.some(([key]) => key === name);
  return has("traceparent") ? undefined : { ...record, headers: [...own, ...trace.filter(([name]) => !has(name))] };
}
