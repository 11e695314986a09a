// The HTTP headers that describe a record to a URL.

import type { ConsumerRecord, TopicId } from "@varve/client";
import { successorEpochMin } from "@varve/client/tooling";
import { encodeUtf8, tryParseJson, withoutBom } from "@varve/model";
import { redrivenFrom } from "@varve/record";
import type { Context } from "../context.ts";
import { logBounds } from "../range.ts";
import { readRecord } from "../reader.ts";

/**
 * Builds the HTTP headers for a record's POST. Record headers are prefixed and percent-encoded, so a record cannot
 * set or inject a real one.
 */
export async function recordHeaders(context: Context, record: ConsumerRecord, sourceId: TopicId): Promise<Headers> {
  const { topic, partition, offset, timestamp, key, value } = record;
  const headers = new Headers({
    "content-type":
      tryParseJson(withoutBom(record.text())) === undefined ? "application/octet-stream" : "application/json",
    "idempotency-key": await idempotencyKey(context, record, sourceId),
    "varve-topic": topic,
    "varve-partition": String(partition),
    "varve-offset": String(offset),
    "varve-timestamp": String(timestamp),
  });
  if (key !== null) headers.set("varve-key", percentEncode(key));
  if (value === null) headers.set("varve-tombstone", "true");
  for (const header of record.headers) {
    headers.append(`varve-header-${percentEncode(encodeUtf8(header.key))}`, percentEncode(header.value ?? []));
  }
  return headers;
}

/** Builds the idempotency key of a record's POST. A redriven copy has the key of its original. */
async function idempotencyKey(context: Context, record: ConsumerRecord, topicId: TopicId): Promise<string> {
  const origin = redrivenFrom(record, topicId);
  const { partition, offset, timestamp } = origin ?? record;
  const place = `${topicId}:${partition}:${offset}`;
  // A record written after a mirror failover or a restore may have a lost record's offset, so its key adds the epoch.
  const keyIn = (leaderEpoch = 0) => (leaderEpoch < successorEpochMin ? place : `${place}:${leaderEpoch}`);
  if (origin === undefined || keyIn(record.leaderEpoch) === place) return keyIn(record.leaderEpoch);
  // The original may be from before the failover, and only its batch has its epoch.
  const [start] = await logBounds(context, record.topic, "earliest", [partition]);
  const [end] = await logBounds(context, record.topic, "latest", [partition]);
  const log = { topic: record.topic, topicId, isolation: "read-uncommitted" } as const;
  const original = start! <= offset && offset < end! ? await readRecord(context, log, origin) : undefined;
  return original?.timestamp === timestamp ? keyIn(original.leaderEpoch) : `${place}:t${timestamp}`;
}

function percentEncode(bytes: Iterable<number>): string {
  return Array.from(bytes, (byte) => {
    const character = String.fromCharCode(byte);
    return /[\w.~-]/.test(character) ? character : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  }).join("");
}
