// Copies a record to a repartition topic or a topic for late records, with its origin in headers.

import { ClusterError, decodeUtf8Strictly, exactTextOf, type Offset, type TopicId } from "@varve/model";
import { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";

const originHeader = "varve-origin";
const originKeyHeader = "varve-origin-key";

/**
 * Returns the record's key as text.
 * @throws {ClusterError} INVALID_RECORD unless the record has a key, in UTF-8.
 */
export function keyOf({ key }: ConsumerRecord): string {
  const text = key === null ? undefined : exactTextOf(key);
  if (text !== undefined) return text;
  const problem = key === null ? "has no key" : "has a key that is not UTF-8";
  throw new ClusterError(
    "INVALID_RECORD",
    `the record ${problem}; state is kept by text keys, which groupBy can compute`,
  );
}

/**
 * Checks a key for a pipeline's state. `what` and `advice` start and end the error message.
 * @throws {ClusterError} INVALID_RECORD unless `key` is a string that UTF-8 can hold.
 */
export function checkKey(what: string, key: unknown, advice = ""): asserts key is string {
  if (typeof key === "string" && !/\p{Surrogate}/u.test(key)) return;
  const problem = typeof key === "string" ? "has a lone surrogate" : `is ${key === null ? "null" : typeof key}`;
  throw new ClusterError("INVALID_RECORD", `${what} ${problem}; expected a string of Unicode text${advice}`);
}

export function lateCopyOf(raw: ConsumerRecord): ProducerRecord {
  return { key: raw.key, value: raw.value, headers: [...pairsOf(raw), [originHeader, originOf(raw)]] };
}

export function repartitionCopyOf(key: string, { raw, source, placeMs, streamMs }: Original): ProducerRecord {
  const text = [originOf(raw), source, placeMs ?? [], streamMs ?? []].flat().join(" ");
  const origin = [[originHeader, text] as const, [originKeyHeader, raw.key] as const];
  return { key, value: raw.value, headers: [...pairsOf(raw), ...origin] };
}

export interface Original {
  readonly raw: ConsumerRecord;
  /** The input partition that a repartitioned record came from, as `<topic id>-<partition>`. */
  readonly source: string;
  /**
   * The time by which the record advances stream time. Undefined if an SDK up to 0.3.0
   * repartitioned the record.
   */
  readonly placeMs: number | undefined;
  /**
   * The pipeline's stream time just after it read this record from its input. Set only if one instance
   * reads all input partitions in time order.
   */
  readonly streamMs: number | undefined;
}

/**
 * Reconstructs a pipeline's input record from its copy in the repartition topic.
 * @throws {ClusterError} INVALID_RECORD if the pipeline did not write that copy.
 */
export function originalOf(copy: ConsumerRecord): Original {
  // Tracing or a redrive may have added headers behind these two.
  const at = copy.headers.findLastIndex(({ key }) => key === originKeyHeader);
  const origin = copy.headers[at - 1];
  if (origin?.key !== originHeader || origin.value === null)
    throw new ClusterError("INVALID_RECORD", `only its pipeline may write to ${copy.topic}`);
  const [topic, partition, offset, timestamp, source, ...times] = decodeUtf8Strictly(origin.value).split(" ");
  const key = copy.headers[at]!.value;
  const headers = copy.headers.toSpliced(at - 1, 2);
  const raw = new ConsumerRecord(
    topic!,
    Number(partition),
    Number(offset) as Offset,
    Number(timestamp),
    key,
    copy.value,
    headers,
    undefined,
    source?.slice(0, source.lastIndexOf("-")) as TopicId | undefined,
  );
  const [placeMs, streamMs] = times.map(Number);
  return { raw, source: source!, placeMs, streamMs };
}

function originOf({ topic, partition, offset, timestamp }: ConsumerRecord): string {
  return `${topic} ${partition} ${offset} ${timestamp}`;
}

function pairsOf({ headers }: ConsumerRecord): (readonly [string, Uint8Array | null])[] {
  return headers.map(({ key, value }) => [key, value] as const);
}
