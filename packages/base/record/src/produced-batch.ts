// Validates a client's batch against its topic's settings. Records are parsed only if the topic has
// rules for them, or if the codec's framing does not prove that they fit the size limit.

import {
  type Compression,
  codecs,
  DecompressionError,
  type ErrorReason,
  type Failure,
  failureOf,
  isTransactionalProducerId,
  type Steps,
} from "@varve/model";
import { decompressedBytesMax, recordsBytesBound } from "./decompressed-size.ts";
import * as header from "./header.ts";
import * as layout from "./layout.ts";
import { murmur2, partitionForHash } from "./murmur2.ts";
import { RecordReader } from "./record-reader.ts";
import { checkFrame, hasSafeTimes, hex, invalid, wrongChecksum } from "./validate.ts";

/** A topic's limits on produced batches. */
export interface ProduceBounds {
  /** The topic's `max.message.bytes`. */
  readonly batchBytesMax: number;
  /** The topic's `segment.bytes`. */
  readonly segmentBytesMax: number;
  /** `message.timestamp.type`. LogAppendTime replaces the producer's timestamps, so no bounds apply. */
  readonly timestampType: "CreateTime" | "LogAppendTime";
  /** The topic's `message.timestamp.before.max.ms`: how far a record's timestamp may lie in the past. */
  readonly timestampBeforeMaxMs: number;
  /** The topic's `message.timestamp.after.max.ms`: how far a record's timestamp may lie in the future. */
  readonly timestampAfterMaxMs: number;
  /** Set for a topic with `key.index`, whose keys must each be in the partition where a lookup expects it. */
  readonly placement?: { readonly partition: number; readonly partitionCount: number };
}

const tooLargeDecompressed: Failure = {
  code: "MESSAGE_TOO_LARGE",
  message: `the batch decompresses to more than the limit of ${decompressedBytesMax} bytes; send fewer or smaller records in each batch`,
};

/**
 * Checks what a client sends for one partition in one request. A compressed batch must also pass
 * `checkCompressedRecords`.
 *
 * @param bytes exactly one batch.
 * @returns undefined when a leader may stamp and store the bytes as they are.
 * Source: Kafka's LogValidator, and stricter; the differences are listed in test/produced-batch.test.ts.
 */
export function checkProducedBatch(
  bytes: Uint8Array,
  bounds: ProduceBounds,
  nowMs: number,
  compression: Compression,
): Failure | undefined {
  if (bytes.length === 0) return invalid("one batch is expected for each partition of a request, there is none");
  const frame = checkFrame(bytes, 0, "INVALID_RECORD");
  if (frame !== undefined) return frame;
  const sizeBytes = header.batchSize(bytes, 0);
  if (sizeBytes > bounds.batchBytesMax)
    return tooLarge("MESSAGE_TOO_LARGE", sizeBytes, bounds.batchBytesMax, "max.message.bytes");
  if (sizeBytes > bounds.segmentBytesMax)
    return tooLarge("RECORD_LIST_TOO_LARGE", sizeBytes, bounds.segmentBytesMax, "segment.bytes");
  if (!header.hasValidChecksum(bytes, 0, compression)) return wrongChecksum(bytes, 0);
  if (sizeBytes !== bytes.length) {
    return invalid(
      `one batch is expected for each partition of a request; its ${sizeBytes} bytes are followed by ${bytes.length - sizeBytes} more`,
    );
  }
  const rule = isCompressed(bytes) ? undefined : topicRule(bounds, nowMs);
  return (
    checkAttributes(header.attributesOf(bytes, 0)) ??
    checkOffsets(bytes) ??
    checkProducer(bytes) ??
    checkTimes(bytes, bounds, nowMs) ??
    (rule && checkUncompressed(bytes, compression, rule))
  );
}

/**
 * Starts the checks of a produced batch that require decompressing its records.
 * @param bytes has passed `checkProducedBatch`.
 * @param needsKeys whether the topic is compacted.
 * @returns undefined if the batch can be stored without decompressing it.
 */
export function checkCompressedRecords(
  bytes: Uint8Array,
  bounds: ProduceBounds,
  needsKeys: boolean,
  nowMs: number,
  compression: Compression,
): Steps<Failure | undefined> | undefined {
  if (!isCompressed(bytes)) return undefined;
  const rule = topicRule(bounds, nowMs);
  if (!needsKeys && rule === undefined && fitsUnopened(bytes, compression)) return undefined;
  return checkRecords(bytes, compression, (reader) => rule?.(reader) ?? (needsKeys ? keyRule(reader) : undefined));
}

/**
 * Checks that every record of an uncompressed batch parses and has a key. Its checksum is trusted.
 * A compressed batch passes, since `checkCompressedRecords` checks it in steps.
 */
export function checkKeys(batch: Uint8Array, compression: Compression): Failure | undefined {
  return isCompressed(batch) ? undefined : checkUncompressed(batch, compression, keyRule);
}

/** Checks the reader's current record, and returns a failure if the topic must reject it. */
type RecordRule = (reader: RecordReader) => Failure | undefined;

/** Checks that the records parse, fit `decompressedBytesMax` and follow `rule`. The checksum is trusted. */
export function* checkRecords(
  bytes: Uint8Array,
  compression: Compression,
  rule: RecordRule,
): Steps<Failure | undefined> {
  const reader = new RecordReader(compression);
  let failure: Failure | undefined;
  try {
    reader.open(bytes, 0, { verify: false });
    const scan = reader.scan(() => {
      failure = rule(reader);
      return failure !== undefined;
    });
    while (scan.next().done !== true && reader.decompressedBytes <= decompressedBytesMax) yield;
    return reader.decompressedBytes > decompressedBytesMax ? tooLargeDecompressed : failure;
  } catch (error) {
    const { cause } = error as Error;
    const isTooLarge =
      reader.decompressedBytes > decompressedBytesMax ||
      (cause instanceof DecompressionError && cause.kind === "too-large");
    return isTooLarge ? tooLargeDecompressed : failureOf(error);
  } finally {
    reader.close();
  }
}

/** Checks in one step that an uncompressed batch's records parse, fit `decompressedBytesMax` and follow `rule`. */
function checkUncompressed(bytes: Uint8Array, compression: Compression, rule: RecordRule): Failure | undefined {
  const reader = new RecordReader(compression);
  let failure: Failure | undefined;
  try {
    reader.open(bytes, 0, { verify: false });
    if (reader.decompressedBytes > decompressedBytesMax) return tooLargeDecompressed;
    while (failure === undefined && reader.next()) failure = rule(reader);
    return failure;
  } catch (error) {
    return failureOf(error);
  }
}

function isCompressed(bytes: Uint8Array): boolean {
  return (header.attributesOf(bytes, 0) & layout.codecMask) !== 0;
}

/**
 * Whether the codec's framing proves, without decompression, that the records fit the size limit. False also if
 * the framing is corrupt, or too small for the record count.
 */
function fitsUnopened(bytes: Uint8Array, compression: Compression): boolean {
  const bound = recordsBytesBound(bytes, 0, compression);
  return bound <= decompressedBytesMax && header.recordCountOf(bytes, 0) * layout.recordBytesMin <= bound;
}

function keyRule(reader: RecordReader): Failure | undefined {
  if (reader.hasKey) return undefined;
  const record = `record ${reader.offset + 1} of ${reader.recordCount}`;
  const message = `${record} in the batch has no key; a topic with cleanup.policy=compact requires one`;
  return { code: "INVALID_RECORD", message, details: { reason: "cleanup.policy" } };
}

/** Returns a check of each record against the topic's bounds, if they have any for single records. */
function topicRule(bounds: ProduceBounds, nowMs: number): RecordRule | undefined {
  const ruleOfTimes = timeRule(bounds, nowMs);
  if (bounds.placement === undefined) return ruleOfTimes;
  const { partition, partitionCount } = bounds.placement;
  return (reader) => {
    const { window, keyAt, keyLength } = reader;
    const own = keyLength < 0 ? partition : partitionForHash(murmur2(window, keyAt, keyAt + keyLength), partitionCount);
    if (own === partition) return ruleOfTimes?.(reader);
    const problem = `the key of record ${reader.offset + 1} of ${reader.recordCount} belongs in partition ${own}, not ${partition}`;
    const advice = "name no partition, and with librdkafka set partitioner=murmur2_random";
    const message = `${problem}; a topic with key.index places keys as Kafka's Java client does, so ${advice}`;
    return { code: "INVALID_RECORD", message, details: { reason: "key.index" } };
  };
}

/**
 * Returns a check of each record's timestamp, if the topic bounds the age of records. Checking the batch's header
 * is not enough, since it does not hold the oldest timestamp.
 */
function timeRule(bounds: ProduceBounds, nowMs: number): RecordRule | undefined {
  if (bounds.timestampType === "LogAppendTime" || bounds.timestampBeforeMaxMs >= Number.MAX_SAFE_INTEGER)
    return undefined;
  return ({ timestamp }) => checkTime("record timestamp", timestamp, bounds, nowMs);
}

function checkAttributes(attributes: number): Failure | undefined {
  if ((attributes & layout.unknownAttributeBits) !== 0) {
    return invalid(`attributes 0x${hex(attributes & 0xffff)} set unknown bits`);
  }
  if (header.isControl(attributes)) return invalid("clients may not send a control batch");
  if (header.hasDeleteHorizon(attributes)) return invalid("clients may not set the delete-horizon bit");
  if (header.isLogAppendTime(attributes)) {
    return { code: "INVALID_TIMESTAMP", message: "clients may not set the LogAppendTime bit" };
  }
  const codec = attributes & layout.codecMask;
  if (codec >= codecs.length) {
    return {
      code: "UNSUPPORTED_COMPRESSION_TYPE",
      message: `codec ${codec} is not one of 0 to ${codecs.length - 1} (${codecs.join(", ")})`,
    };
  }
  return undefined;
}

function checkOffsets(bytes: Uint8Array): Failure | undefined {
  const baseOffset = header.baseOffsetOf(bytes, 0);
  if (baseOffset !== 0)
    return invalid(`baseOffset is ${baseOffset}; a producer sends 0, the leader assigns the offsets`);
  const recordCount = header.recordCountOf(bytes, 0);
  if (recordCount < 1) return invalid(`recordCount is ${recordCount}; a batch holds at least one record`);
  const lastOffsetDelta = header.lastOffsetDeltaOf(bytes, 0);
  if (lastOffsetDelta !== recordCount - 1) {
    return invalid(`lastOffsetDelta is ${lastOffsetDelta}, recordCount ${recordCount}: it must be one less`);
  }
  return checkCount(bytes, recordCount);
}

/**
 * Rejects a batch that claims more records than its size allows. Each record takes an offset, so an inflated count
 * would waste offsets and force segment rolls.
 */
function checkCount(bytes: Uint8Array, recordCount: number): Failure | undefined {
  const sectionBytes = bytes.length - layout.recordsAt;
  const recordsBytesMax = isCompressed(bytes) ? decompressedBytesMax : sectionBytes;
  if (recordCount * layout.recordBytesMin <= recordsBytesMax) return undefined;
  const where = isCompressed(bytes) ? `${recordsBytesMax} decompressed bytes` : `${sectionBytes} bytes`;
  return invalid(
    `recordCount is ${recordCount}; ${where} hold ${Math.floor(recordsBytesMax / layout.recordBytesMin)} records at most`,
  );
}

function checkProducer(bytes: Uint8Array): Failure | undefined {
  const id = header.producerIdOf(bytes, 0);
  if (header.isTransactional(header.attributesOf(bytes, 0))) {
    if (!isTransactionalProducerId(id))
      return invalid(`the batch is transactional, but no transaction coordinator issued producerId ${id}`);
  } else if (isTransactionalProducerId(id)) {
    return invalid(`producerId ${id} belongs to a transactional id, so its batches must set the transactional bit`);
  }
  // Without a producer id, epoch and sequence are ignored. Common clients leave them at 0.
  if (id === layout.none) return undefined;
  if (!Number.isSafeInteger(id) || id < 0) return invalid(`producerId is ${id}; it must be -1 or 0 to 2^53 - 1`);
  const epoch = header.producerEpochOf(bytes, 0);
  if (epoch < 0) return invalid(`producerEpoch is ${epoch} with producerId ${id}; it must be at least 0`);
  const sequence = header.baseSequenceOf(bytes, 0);
  return sequence < 0 ? invalid(`baseSequence is ${sequence} with producerId ${id}; it must be at least 0`) : undefined;
}

function checkTimes(bytes: Uint8Array, bounds: ProduceBounds, nowMs: number): Failure | undefined {
  if (!hasSafeTimes(bytes, 0)) return badTime("a timestamp is outside ±(2^53 - 1) ms");
  if (bounds.timestampType === "LogAppendTime") return undefined;
  return checkTime("maxTimestamp", header.maxTimestampOf(bytes, 0), bounds, nowMs);
}

function checkTime(field: string, time: number, bounds: ProduceBounds, nowMs: number): Failure | undefined {
  if (time === layout.none) return undefined;
  if (time > nowMs + bounds.timestampAfterMaxMs) {
    const details = { reason: "message.timestamp.after.max.ms", limit: bounds.timestampAfterMaxMs, nowMs } as const;
    return { ...badTime(`${field} ${time} is more than ${details.limit} ms ahead of ${nowMs}`), details };
  }
  if (time < nowMs - bounds.timestampBeforeMaxMs) {
    const details = { reason: "message.timestamp.before.max.ms", limit: bounds.timestampBeforeMaxMs, nowMs } as const;
    return { ...badTime(`${field} ${time} is more than ${details.limit} ms behind ${nowMs}`), details };
  }
  return undefined;
}

function badTime(message: string): Failure {
  return { code: "INVALID_TIMESTAMP", message };
}

function tooLarge(
  code: "MESSAGE_TOO_LARGE" | "RECORD_LIST_TOO_LARGE",
  sizeBytes: number,
  limit: number,
  reason: ErrorReason,
): Failure {
  return { code, message: `the batch has ${sizeBytes} bytes; ${reason} is ${limit}`, details: { reason, limit } };
}
