// The options of a subscription that SSE and WebSocket share, and the JSON of its records.

import {
  type RecordEncoder,
  type RecordsEvent,
  recordJson,
  type SubscriptionQuery,
  subscriptionTopicsMax,
} from "@varve/gateway";
import { ClusterError, isPartitionOffsets, partitionsOfRange } from "@varve/model";
import { array, type Schema, type StreamOptions, text, type ValueFormat } from "@varve/rest-api";
import { parseKey } from "../records/key-param.ts";
import { parseBound } from "../records/positions.ts";

export const topicsSchema: Schema<readonly string[]> = {
  ...array(text(undefined, { minLength: 1 }), "Names, and patterns in which * matches any characters."),
  minItems: 1,
  maxItems: subscriptionTopicsMax,
};

export const ticketSchema: Schema<string> = text(
  "From POST /v1/session/tickets, for a client that cannot send a header or the cookie.",
);

/**
 * Converts a stream request's parameters to a subscription query.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function queryOf(
  topics: readonly string[],
  partitions: readonly number[] | undefined,
  { from, cursor, key, keyB64, filter, decode, sample }: StreamOptions,
  nowMs: number,
): SubscriptionQuery {
  const place = parseBound("from", from, nowMs);
  const selected = partitionsOfRange(partitions, { from: place });
  if ("problem" in selected) throw new ClusterError("INVALID_REQUEST", selected.problem);
  const start = isPartitionOffsets(place)
    ? { offsets: new Map(selected.partitions!.map((partition) => [partition, place.offsets[partition]!])) }
    : place;
  return { topics, partitions, start, cursor, key: parseKey({ key, keyB64 }), filter, decode, sample };
}

/** The record encoder for each value format. Subscribers share a record's encoding if they use the same function. */
export const encoders: Readonly<Record<ValueFormat, RecordEncoder<string>>> = {
  text: (record, decoded) => oneLine(recordJson(record, { decoded })),
  json: (record, decoded) => oneLine(recordJson(record, { embedsJson: true, decoded })),
};

/**
 * Escapes the characters that JSON strings may hold, but at which Node's readline and Python's splitlines break
 * lines.
 */
export function oneLine(json: string): string {
  return json.replace(
    /[\u0085\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Encodes an event's records as a JSON array on one line. */
export function recordsJson({ records }: RecordsEvent, encoder: RecordEncoder<string>): string {
  return `[${records.map((record) => record.encoded(encoder)).join(",")}]`;
}
