// Finds the record of a list that its topic would reject, so that the call can fail before any is sent.

import type { RecordLimits } from "@varve/api";
import { ClusterError, type Compression, type Failure } from "@varve/model";
import { BatchBuilder, batchHeaderBytes } from "@varve/record";
import type { TopicMetadata } from "../../connection/metadata/topic-metadata.ts";
import type { OutgoingRecord } from "./outgoing-record.ts";
import { keylessRecord, oversizedRecord } from "./rejections.ts";

export interface ListCheckOptions {
  /** The producer's limit on a batch before compression. */
  readonly bytesMax: number;
  readonly compression: Compression;
}

export interface RecordFault {
  readonly index: number;
  readonly failure: Failure;
}

/**
 * Returns the first record that cannot be stored, as far as the topic's metadata shows.
 * @param nowMs the monotonic time.
 */
export function findFault(
  records: readonly OutgoingRecord[],
  topic: TopicMetadata,
  nowMs: number,
  options: ListCheckOptions,
): RecordFault | undefined {
  const { name, partitions, recordLimits: limits } = topic;
  const ageMs = nowMs - topic.fetchedAtMs;
  const safeBytes =
    Math.min(options.bytesMax, limits?.batchBytesMax ?? Infinity, limits?.segmentBytes ?? Infinity) - batchHeaderBytes;
  for (let index = 0; index < records.length; index += 1) {
    const record = records[index]!;
    const failure =
      ((record.partition ?? 0) >= partitions.length ? noPartition(name, record.partition) : undefined) ??
      (record.bytesBound > safeBytes ? checkSize(record, limits, options) : undefined) ??
      (limits && checkRules(record, limits, ageMs));
    if (failure !== undefined) return { index, failure };
  }
  return undefined;
}

export function noPartition(topic: string, partition: number | undefined): Failure {
  return { code: "UNKNOWN_TOPIC_OR_PARTITION", message: `topic ${topic} has no partition ${partition}` };
}

/** Encodes the record as a batch of its own, which is the smallest that could hold it. */
function checkSize(
  { timestamp, key, value, headers, format: { codec } }: OutgoingRecord,
  limits: RecordLimits | undefined,
  { bytesMax, compression }: ListCheckOptions,
): Failure | undefined {
  const builder = new BatchBuilder({ bytesTarget: 0, bytesMax }, compression);
  try {
    builder.append(timestamp, key, value, headers);
  } catch (error) {
    if (error instanceof ClusterError) return error;
    throw error;
  }
  if (limits === undefined) return undefined;
  const bytes = Math.min(limits.batchBytesMax, limits.segmentBytes);
  if (builder.sizeBytes <= bytes) return undefined;
  const batch = builder.finish({ codec });
  const setting = batch.length > limits.batchBytesMax ? "max.message.bytes" : "segment.bytes";
  const limit = setting === "segment.bytes" ? limits.segmentBytes : limits.batchBytesMax;
  return batch.length > bytes ? oversizedRecord(batch, { key: setting, bytes: limit }) : undefined;
}

/** @param ageMs how far the broker's clock has advanced since it reported the limits. */
function checkRules({ key, timestamp }: OutgoingRecord, limits: RecordLimits, ageMs: number): Failure | undefined {
  if (key === null && limits.needsKey) return { code: "INVALID_RECORD", message: keylessRecord };
  const isLate = timestamp > limits.timestampMsMax + ageMs;
  if (timestamp === -1 || (!isLate && timestamp >= limits.timestampMsMin + ageMs)) return undefined;
  const [direction, setting] = isLate ? ["ahead of", "after"] : ["behind", "before"];
  const problem = `is further ${direction} the broker's time than message.timestamp.${setting}.max.ms allows`;
  return { code: "INVALID_TIMESTAMP", message: `the record's timestamp ${problem}; timestamps are in milliseconds` };
}
