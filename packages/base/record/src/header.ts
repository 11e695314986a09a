// Reads and writes batch header fields in place, given a buffer and the batch's position in it. The
// single-field readers do not validate (see validate.ts), and round an int64 outside ±(2^53 - 1).

import {
  ClusterError,
  type Codec,
  type Compression,
  codecs,
  readInt16,
  readInt32,
  readInt64,
  readUint32,
  writeInt16,
  writeInt32,
  writeInt64,
} from "@varve/model";
import { crc32c } from "./crc32c.ts";
import * as layout from "./layout.ts";

/** The raw fields of a record batch's header, with -1 for absent values as in Kafka's format. */
export interface BatchHeader {
  /** The batch's byte position in its buffer. */
  readonly at: number;
  /** The size of the whole batch, including its header. */
  readonly sizeBytes: number;
  readonly baseOffset: number;
  /** The batch's last offset: `baseOffset + lastOffsetDelta`. */
  readonly lastOffset: number;
  readonly leaderEpoch: number;
  readonly magic: number;
  readonly crc: number;
  /** The batch's attribute bits, as a sign-extended int16. */
  readonly attributes: number;
  readonly lastOffsetDelta: number;
  readonly baseTimestamp: number;
  readonly maxTimestamp: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly recordCount: number;
}

/**
 * Decodes the header of the record batch at `at`.
 * @param bytes holds at least the 61 bytes of the header from `at`.
 * @throws {ClusterError} CORRUPT_MESSAGE when fewer are there or the magic is not 2; INVALID_RECORD when an
 * offset, time or producer id lies outside ±(2^53 - 1).
 */
export function readBatchHeader(bytes: Uint8Array, at = 0): BatchHeader {
  if (bytes.length - at < layout.batchHeaderBytes) {
    throw new ClusterError(
      "CORRUPT_MESSAGE",
      `a batch header has ${layout.batchHeaderBytes} bytes, ${bytes.length - at} are left at byte ${at}`,
    );
  }
  const magic = magicOf(bytes, at);
  if (magic !== layout.magicValue) {
    throw new ClusterError("CORRUPT_MESSAGE", `the batch at byte ${at} has magic ${magic}, not ${layout.magicValue}`);
  }
  const header: BatchHeader = {
    at,
    sizeBytes: batchSize(bytes, at),
    baseOffset: baseOffsetOf(bytes, at),
    lastOffset: lastOffsetOf(bytes, at),
    leaderEpoch: leaderEpochOf(bytes, at),
    magic,
    crc: crcOf(bytes, at),
    attributes: attributesOf(bytes, at),
    lastOffsetDelta: lastOffsetDeltaOf(bytes, at),
    baseTimestamp: baseTimestampOf(bytes, at),
    maxTimestamp: maxTimestampOf(bytes, at),
    producerId: producerIdOf(bytes, at),
    producerEpoch: producerEpochOf(bytes, at),
    baseSequence: baseSequenceOf(bytes, at),
    recordCount: recordCountOf(bytes, at),
  };
  const unsafe = firstUnsafeField(header);
  if (unsafe !== undefined)
    throw new ClusterError("INVALID_RECORD", `the batch at byte ${at} has a ${unsafe} outside ±(2^53 - 1)`);
  return header;
}

function firstUnsafeField(header: BatchHeader): string | undefined {
  if (!Number.isSafeInteger(header.baseOffset)) return "baseOffset";
  if (!Number.isSafeInteger(header.lastOffset)) return "last offset";
  if (!Number.isSafeInteger(header.baseTimestamp)) return "baseTimestamp";
  if (!Number.isSafeInteger(header.maxTimestamp)) return "maxTimestamp";
  return Number.isSafeInteger(header.producerId) ? undefined : "producerId";
}

/** Reads the batch's total size, `batchLength + 12`. It is not validated, and may be negative or exceed the buffer. */
export function batchSize(bytes: Uint8Array, at: number): number {
  return readInt32(bytes, at + layout.batchLengthAt) + layout.batchLengthOffsetBytes;
}

export function magicOf(bytes: Uint8Array, at: number): number {
  return (bytes[at + layout.magicAt]! << 24) >> 24;
}

export function baseOffsetOf(bytes: Uint8Array, at: number): number {
  return readInt64(bytes, at + layout.baseOffsetAt);
}

export function lastOffsetDeltaOf(bytes: Uint8Array, at: number): number {
  return readInt32(bytes, at + layout.lastOffsetDeltaAt);
}

export function lastOffsetOf(bytes: Uint8Array, at: number): number {
  return baseOffsetOf(bytes, at) + lastOffsetDeltaOf(bytes, at);
}

/** Reads the batch's leader epoch, which is -1 until a leader has appended the batch. */
export function leaderEpochOf(bytes: Uint8Array, at: number): number {
  return readInt32(bytes, at + layout.partitionLeaderEpochAt);
}

export function crcOf(bytes: Uint8Array, at: number): number {
  return readUint32(bytes, at + layout.crcAt);
}

export function attributesOf(bytes: Uint8Array, at: number): number {
  return readInt16(bytes, at + layout.attributesAt);
}

/** The first record's timestamp, or the delete horizon if that attribute is set. */
export function baseTimestampOf(bytes: Uint8Array, at: number): number {
  return readInt64(bytes, at + layout.baseTimestampAt);
}

export function maxTimestampOf(bytes: Uint8Array, at: number): number {
  return readInt64(bytes, at + layout.maxTimestampAt);
}

export function producerIdOf(bytes: Uint8Array, at: number): number {
  return readInt64(bytes, at + layout.producerIdAt);
}

export function producerEpochOf(bytes: Uint8Array, at: number): number {
  return readInt16(bytes, at + layout.producerEpochAt);
}

export function baseSequenceOf(bytes: Uint8Array, at: number): number {
  return readInt32(bytes, at + layout.baseSequenceAt);
}

export function recordCountOf(bytes: Uint8Array, at: number): number {
  return readInt32(bytes, at + layout.recordCountAt);
}

/**
 * Returns the compression codec that a batch's attributes name.
 * @throws {ClusterError} UNSUPPORTED_COMPRESSION_TYPE for the unassigned ids 5 to 7.
 */
export function codecOf(attributes: number): Codec {
  const codec = codecs[attributes & layout.codecMask];
  if (codec !== undefined) return codec;
  throw new ClusterError(
    "UNSUPPORTED_COMPRESSION_TYPE",
    `codec ${attributes & layout.codecMask} is not one of ${codecs.join(", ")}`,
  );
}

/** Whether a batch uses LogAppendTime. Its `maxTimestamp` is then the append time, and applies to every record. */
export function isLogAppendTime(attributes: number): boolean {
  return (attributes & layout.logAppendTimeBit) !== 0;
}

export function isTransactional(attributes: number): boolean {
  return (attributes & layout.transactionalBit) !== 0;
}

/** Whether a batch is a control batch, such as a transaction marker. */
export function isControl(attributes: number): boolean {
  return (attributes & layout.controlBit) !== 0;
}

/** Whether a batch holds only the copies of a redrive, which Kafka's and Pulsar's consumers must not get. */
export function isRedriven(attributes: number): boolean {
  return (attributes & layout.redrivenBit) !== 0;
}

/**
 * Whether a batch has a delete horizon. Its `baseTimestamp` is then the time from which compaction may drop its
 * tombstones.
 */
export function hasDeleteHorizon(attributes: number): boolean {
  return (attributes & layout.deleteHorizonBit) !== 0;
}

/** Writes the base offset and leader epoch that the leader assigns to a batch. The checksum does not cover them. */
export function stampBatch(bytes: Uint8Array, at: number, baseOffset: number, leaderEpoch: number): void {
  writeInt64(bytes, at + layout.baseOffsetAt, baseOffset);
  writeInt32(bytes, at + layout.partitionLeaderEpochAt, leaderEpoch);
}

/** Sets `maxTimestamp` and the LogAppendTime bit, and recomputes the checksum. */
export function stampLogAppendTime(bytes: Uint8Array, at: number, timeMs: number, compression: Compression): void {
  writeInt16(bytes, at + layout.attributesAt, attributesOf(bytes, at) | layout.logAppendTimeBit);
  stampMaxTimestamp(bytes, at, timeMs, compression);
}

/** Sets the batch's `maxTimestamp`, and recomputes its checksum. */
export function stampMaxTimestamp(bytes: Uint8Array, at: number, timeMs: number, compression: Compression): void {
  writeInt64(bytes, at + layout.maxTimestampAt, timeMs);
  stampChecksum(bytes, at, compression);
}

/** The header fields of an idempotent producer. */
export interface BatchProducer {
  /** The producer id, at least 0. */
  readonly id: number;
  /** The producer epoch, 0 to 2^15 - 1. */
  readonly epoch: number;
  /** Sequence of the first record, 0 to 2^31 - 1. */
  readonly baseSequence: number;
}

/** Writes a new producer id, epoch and sequence into a finished batch, and recomputes its checksum. */
export function stampProducer(bytes: Uint8Array, at: number, producer: BatchProducer, compression: Compression): void {
  writeProducer(bytes, at, producer);
  stampChecksum(bytes, at, compression);
}

/** Writes the producer fields without updating the checksum. */
export function writeProducer(bytes: Uint8Array, at: number, producer: BatchProducer | undefined): void {
  writeInt64(bytes, at + layout.producerIdAt, producer?.id ?? layout.none);
  writeInt16(bytes, at + layout.producerEpochAt, producer?.epoch ?? layout.none);
  writeInt32(bytes, at + layout.baseSequenceAt, producer?.baseSequence ?? layout.none);
}

/** Computes the checksum of a batch whose length is set, and writes it. */
export function stampChecksum(bytes: Uint8Array, at: number, compression: Compression): void {
  writeInt32(
    bytes,
    at + layout.crcAt,
    crc32c(bytes, at + layout.checksummedAt, at + batchSize(bytes, at), compression),
  );
}

/** Whether the CRC of the batch at `at` matches its content. `bytes` must contain the whole batch. */
export function hasValidChecksum(bytes: Uint8Array, at: number, compression: Compression): boolean {
  return crc32c(bytes, at + layout.checksummedAt, at + batchSize(bytes, at), compression) === crcOf(bytes, at);
}
