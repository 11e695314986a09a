// Builds a record's idempotency key, which stays the same across redeliveries, redrives and copies of its cluster.
// Design: docs/decisions/0055-mirrors.md.

import { decodeUtf8, encodeUtf8 } from "@varve/model";
import { murmur2 } from "./murmur2.ts";
import type { LogRecord } from "./read-records.ts";
import { scopeOf } from "./redrive-mark.ts";

type Content = Pick<LogRecord, "key" | "value" | "headers">;

/** Where and with what timestamp a record was first stored in its topic. */
export interface RecordOrigin {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
}

/**
 * The header that says where a redriven dead letter was first stored. It stays on the record through further dead
 * letters and redrives. Applications forward headers, so its value starts with the topic id and a hash of the
 * record, and means nothing on any other record.
 */
const originHeader = "varve.queue.origin";
/**
 * The header with the id of the PostgreSQL outbox row that a record was sent from. It identifies the record if the
 * outbox sends the row again after data loss.
 */
const rowIdHeader = "varve.outbox.id";
/** The header by which a repair gives a record a new idempotency key. It is added on delivery, with the repair's id. */
export const repairHeader = "varve.repair";

/**
 * Builds a record's idempotency key. The key is the same for a record and its redriven copies. It differs for a
 * record that reuses the offset after data loss, since that has another timestamp or content. The leader epoch
 * would not do, since a queue delivers jobs in batches with its current epoch.
 */
export function idempotencyKeyOf(record: Content & RecordOrigin, topicId: string): string {
  const scope = scopeOf(record, topicId);
  const hashOf = (text: string) => (murmur2(encodeUtf8(text)) >>> 0).toString(16).padStart(8, "0");
  const repairId = record.headers.findLast(({ key }) => key === repairHeader)?.value;
  const suffix = repairId ? `:${hashOf(decodeUtf8(repairId))}` : "";
  const rowId = record.headers.find(({ key }) => key === rowIdHeader)?.value;
  if (rowId?.length === 36) return `${topicId}:${decodeUtf8(rowId)}:${hashOf(scope)}${suffix}`;
  const { partition, offset, timestamp } = redrivenOriginOf(record, scope) ?? record;
  return `${topicId}:${partition}:${offset}:${hashOf(`${scope} ${timestamp}`)}${suffix}`;
}

/**
 * Builds the header by which a redriven dead letter keeps the idempotency key of the record that failed.
 * @returns no header if the letter has one already, since that record was itself a redriven copy.
 */
export function originHeaders(letter: Content, topicId: string, origin: RecordOrigin): [string, string][] {
  const scope = scopeOf(letter, topicId);
  if (redrivenOriginOf(letter, scope) !== undefined) return [];
  return [[originHeader, `${scope} ${origin.partition} ${origin.offset} ${origin.timestamp}`]];
}

/** Returns where the original of a redriven copy was stored. Undefined if the record does not say so for this topic. */
export function redrivenFrom(record: Content, topicId: string): RecordOrigin | undefined {
  const hasOrigin = record.headers.some(({ key }) => key === originHeader);
  return hasOrigin ? redrivenOriginOf(record, scopeOf(record, topicId)) : undefined;
}

function redrivenOriginOf({ headers }: Content, scope: string): RecordOrigin | undefined {
  for (const { key, value } of headers) {
    if (key !== originHeader || value === null) continue;
    const match = /^(\S+) (\d{1,10}) (\d{1,16}) (-?\d{1,16})$/.exec(decodeUtf8(value));
    if (match?.[1] === scope)
      return { partition: Number(match[2]), offset: Number(match[3]), timestamp: Number(match[4]) };
  }
  return undefined;
}
