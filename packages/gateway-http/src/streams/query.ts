// The options of a subscription that SSE and WebSocket share, and the JSON of its records.

import type { ConsumerRecord } from "@varve/client";
import { type RecordEncoder, type RecordsEvent, recordJson, type SubscriptionQuery, subscriptionTopicsMax } from "@varve/gateway";
import { parseStart } from "../records/positions.ts";
import { array, int32Max, integer, type Schema, text } from "../schemas.ts";

export interface StreamOptions {
  readonly from: string;
  readonly cursor?: string | undefined;
  readonly filter?: string;
  readonly values: "text" | "json";
  readonly sample?: number;
}

export const topicsSchema: Schema = {
  ...array(text(undefined, { minLength: 1 }), "Names, and patterns in which * matches any characters."),
  minItems: 1,
  maxItems: subscriptionTopicsMax,
};

export const partitionsSchema: Schema = {
  ...array(integer(undefined, { minimum: 0, maximum: int32Max }), "Only with one named topic. Default: all."),
  minItems: 1,
};

export const ticketSchema: Schema = text("From POST /v1/session/tickets, for a client that cannot send a header or the cookie.");

export const optionSchemas: Readonly<Record<keyof StreamOptions, Schema>> = {
  from: text("end (only new records), start, a time such as -2h, an offset, or offsets such as 0:17,2:40.", { default: "end" }),
  cursor: text("From an earlier event, or from a page of the one named topic. It replaces `from` and the partitions."),
  filter: text("A CEL expression over key, value, text, headers, partition, offset and timestamp."),
  values: text("json embeds values that are JSON objects or arrays.", { enum: ["text", "json"], default: "text" }),
  sample: integer("At most this many records per second. When more arrive, the stream skips ahead and reports the gap.", { minimum: 1 }),
};

/** @throws {ClusterError} INVALID_REQUEST */
export function queryOf(
  topics: readonly string[],
  partitions: readonly number[] | undefined,
  { from, cursor, filter, sample }: StreamOptions,
  nowMs: number,
): SubscriptionQuery {
  // Without a cursor, `parseStart` returns none.
  const start = parseStart({ from, partition: partitions }, nowMs) as SubscriptionQuery["start"];
  return { topics, partitions, start, cursor, filter, sample };
}

/** Subscribers share a record's encoding if they use the same function. */
export const encoders: Readonly<Record<StreamOptions["values"], RecordEncoder<string>>> = {
  text: (record: ConsumerRecord) => oneLine(recordJson(record)),
  json: (record: ConsumerRecord) => oneLine(recordJson(record, { embedsJson: true })),
};

/** JSON strings may hold these characters, but Node's readline and Python's splitlines break lines at them. */
function oneLine(json: string): string {
  return json.replace(/[\u0085\u2028\u2029]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** A JSON array on one line. */
export function recordsJson({ records }: RecordsEvent, encoder: RecordEncoder<string>): string {
  return `[${records.map((record) => record.encoded(encoder)).join(",")}]`;
}
