// Encodes a record batch in one pass, without allocating per record. Records are appended to a
// growing buffer, and the header is filled in last.

import {
  ClusterError,
  type Codec,
  type Compression,
  codecs,
  invariant,
  writeInt16,
  writeInt32,
  writeInt64,
} from "@varve/model";
import { type BatchProducer, stampBatch, stampChecksum, writeProducer } from "./header.ts";
import * as layout from "./layout.ts";
import { ScratchBuffer, utf8BytesPerUnitMax } from "./text.ts";
import { varintSize, varlongSize, writeVarint, writeVarlong } from "./varint.ts";

/** A key or value. Strings are encoded as UTF-8. */
export type RecordField = Uint8Array | string | null;

/** One header of a record to be written. Keys may repeat; their order is kept. */
export interface HeaderField {
  readonly key: string;
  readonly value: RecordField;
}

/** A record's headers, each as an object or as a pair. */
export type HeaderList = readonly (HeaderField | readonly [key: string, value: RecordField])[];

export interface BatchLimits {
  /** A non-empty batch does not grow past this size (uncompressed, including the header). */
  readonly bytesTarget: number;
  /** The hard limit, which also applies to a batch of one record. At least `bytesTarget`. */
  readonly bytesMax: number;
}

export interface FinishOptions {
  /**
   * The codec that compresses the batch; default `none`. The batch stays uncompressed if that does not make it
   * smaller.
   */
  readonly codec?: Codec;
  /** The idempotent producer's id, epoch and sequence to write in the header. Default: none. */
  readonly producer?: BatchProducer | undefined;
  /** Whether the batch is part of a transaction, which requires `producer`. Default: false. */
  readonly isTransactional?: boolean;
  /** Whether the batch holds only the copies of a redrive. Default: false. */
  readonly isRedriven?: boolean;
}

/** The source of a builder's buffers, including those of its finished batches. */
export interface BufferAllocator {
  /** Allocates `length` bytes with arbitrary content. */
  take(length: number): Uint8Array;
  /** Receives a buffer that the builder has outgrown. */
  release(bytes: Uint8Array): void;
}

const plainAllocator: BufferAllocator = { take: (length) => new Uint8Array(length), release: () => {} };

/** The largest initial size of a batch's buffer, which then doubles as needed. */
const initialBytesMax = 65_536;
/** Up to this many bytes, copying in a loop is faster than `Uint8Array.set`. */
const loopCopyBytesMax = 16;
const varintBytesMax = 5;
const varlongBytesMax = 8;
const noBytes: Uint8Array = new Uint8Array(0);
const noHeaders: readonly HeaderField[] = [];

/**
 * Holds a record's strings as UTF-8 until their sizes are known. All builders share it, so its content is valid
 * only within one `append`.
 */
const scratch = new ScratchBuffer();

export class BatchBuilder {
  readonly #limits: BatchLimits;
  readonly #compression: Compression;
  readonly #allocator: BufferAllocator;
  #bytes = noBytes;
  #at: number = layout.recordsAt;
  #recordCount = 0;
  #baseTimestamp = 0;
  #maxTimestamp = 0;

  constructor(limits: BatchLimits, compression: Compression, allocator: BufferAllocator = plainAllocator) {
    this.#allocator = allocator;
    this.#limits = limits;
    this.#compression = compression;
  }

  get recordCount(): number {
    return this.#recordCount;
  }

  /** Size of the batch so far, header included, before compression. */
  get sizeBytes(): number {
    return this.#at;
  }

  /** Size of the buffer that holds the batch. */
  get capacityBytes(): number {
    return this.#bytes.length;
  }

  /**
   * Offers the builder a buffer for its next batch. Nothing else may use the buffer.
   * @returns false if the builder already has one.
   */
  provide(bytes: Uint8Array): boolean {
    if (this.#bytes.length > 0) return false;
    this.#bytes = bytes;
    return true;
  }

  /** Returns an empty builder's buffer to its allocator. */
  releaseBuffer(): void {
    invariant(this.#recordCount === 0, "the buffer of an unfinished batch was released");
    this.#allocator.release(this.#bytes);
    this.#bytes = noBytes;
  }

  /** Grows the buffer ahead of the records, which saves copying them later. */
  reserve(bytes: number): void {
    if (bytes > this.#bytes.length) this.#grow(bytes);
  }

  /**
   * Copies a record into the batch. On failure the batch is unchanged.
   * @param timestampMs a safe integer, or -1 for none.
   * @returns false if a non-empty batch would exceed `bytesTarget`, or the timestamp delta is not a
   * safe integer.
   * @throws {ClusterError} MESSAGE_TOO_LARGE if a first record exceeds `bytesMax`;
   * INVALID_TIMESTAMP.
   */
  append(timestampMs: number, key: RecordField, value: RecordField, headers: HeaderList = noHeaders): boolean {
    if (!this.#takesTimestamp(timestampMs)) return false;
    if (!this.#fits(this.#at + fieldUnits(key) + fieldUnits(value))) return false;

    scratch.clear();
    const keyLength = stageField(key);
    const valueLength = stageField(value);
    const textBytes = scratch.at;
    if (headers.length > 0) stageHeaders(headers);
    const headersBytes = headers.length > 0 ? scratch.at - textBytes : 1;

    let at = this.#addRecord(timestampMs, fieldBytes(keyLength) + fieldBytes(valueLength) + headersBytes);
    if (at < 0) return false;
    const bytes = this.#bytes;
    at = writeField(bytes, at, key, keyLength, 0);
    at = writeField(bytes, at, value, valueLength, typeof key === "string" ? keyLength : 0);
    if (headers.length > 0) bytes.set(scratch.viewFrom(textBytes), at);
    else bytes[at] = 0;
    return true;
  }

  /** Like `append`, but copies a record whose key, value and headers are already encoded. */
  appendEncoded(timestampMs: number, content: Uint8Array): boolean {
    const at = this.#takesTimestamp(timestampMs) ? this.#addRecord(timestampMs, content.length) : -1;
    if (at >= 0) this.#bytes.set(content, at);
    return at >= 0;
  }

  /**
   * Completes the batch; the builder is empty afterwards and ready for the next one.
   *
   * @returns the batch with its checksum, base offset 0 and leader epoch -1. The caller owns the bytes.
   * @throws {InvariantError} when the batch holds no record, or is transactional without a producer.
   */
  finish(options: FinishOptions = {}): Uint8Array {
    const { codec = "none", producer, isTransactional = false, isRedriven = false } = options;
    invariant(this.#recordCount > 0, "a batch without a record cannot be finished");
    invariant(!isTransactional || producer !== undefined, "a transactional batch needs a producer");
    const compressed = codec === "none" ? undefined : this.#compressRecords(codec);
    const batch = compressed ?? this.#takeRecords();
    const codecBits = compressed === undefined ? 0 : codecs.indexOf(codec);

    stampBatch(batch, 0, 0, layout.none);
    writeInt32(batch, layout.batchLengthAt, batch.length - layout.batchLengthOffsetBytes);
    batch[layout.magicAt] = layout.magicValue;
    const flags = (isTransactional ? layout.transactionalBit : 0) | (isRedriven ? layout.redrivenBit : 0);
    writeInt16(batch, layout.attributesAt, codecBits | flags);
    writeInt32(batch, layout.lastOffsetDeltaAt, this.#recordCount - 1);
    writeInt64(batch, layout.baseTimestampAt, this.#baseTimestamp);
    writeInt64(batch, layout.maxTimestampAt, this.#maxTimestamp);
    writeProducer(batch, 0, producer);
    writeInt32(batch, layout.recordCountAt, this.#recordCount);
    stampChecksum(batch, 0, this.#compression);
    this.#at = layout.recordsAt;
    this.#recordCount = 0;
    return batch;
  }

  /**
   * Whether the timestamp's delta from the batch's first timestamp is a safe integer.
   * @throws {ClusterError} INVALID_TIMESTAMP if the timestamp itself is not.
   */
  #takesTimestamp(timestampMs: number): boolean {
    if (!Number.isSafeInteger(timestampMs)) throw this.#badTimestamp(timestampMs);
    return this.#recordCount === 0 || Number.isSafeInteger(timestampMs - this.#baseTimestamp);
  }

  /** Adds a record without its key, value and headers. @returns where to write them, or -1 if it does not fit. */
  #addRecord(timestampMs: number, contentBytes: number): number {
    const isFirst = this.#recordCount === 0;
    const delta = isFirst ? 0 : timestampMs - this.#baseTimestamp;
    const length = 1 + varlongSize(delta) + varintSize(this.#recordCount) + contentBytes;
    const end = this.#at + varintSize(length) + length;
    if (!this.#fits(end)) return -1;
    if (end > this.#bytes.length) this.#grow(end);
    const bytes = this.#bytes;
    let at = writeVarint(bytes, this.#at, length);
    bytes[at++] = 0;
    at = writeVarlong(bytes, at, delta);
    at = writeVarint(bytes, at, this.#recordCount);
    this.#at = end;
    this.#recordCount += 1;
    if (isFirst) this.#baseTimestamp = timestampMs;
    if (isFirst || timestampMs > this.#maxTimestamp) this.#maxTimestamp = timestampMs;
    return at;
  }

  /**
   * Whether the batch may grow to `end` bytes.
   * @throws {ClusterError} MESSAGE_TOO_LARGE for an oversized first record.
   */
  #fits(end: number): boolean {
    if (this.#recordCount > 0) return end <= this.#limits.bytesTarget;
    if (end <= this.#limits.bytesMax) return true;
    const what = `the record would make its batch ${end} bytes or more; the limit is ${this.#limits.bytesMax} (the producer's batchBytesMax)`;
    throw new ClusterError("MESSAGE_TOO_LARGE", what);
  }

  #badTimestamp(timestampMs: number): ClusterError {
    return new ClusterError(
      "INVALID_TIMESTAMP",
      `timestamp is ${timestampMs}; it must be an integer within ±(2^53 - 1) ms`,
    );
  }

  #grow(neededBytes: number): void {
    const { bytesTarget } = this.#limits;
    const doubled = Math.min(2 * this.#bytes.length || initialBytesMax, bytesTarget);
    const grown = this.#allocator.take(Math.max(doubled, neededBytes));
    if (this.#recordCount > 0) grown.set(this.#bytes.subarray(0, this.#at));
    this.#allocator.release(this.#bytes);
    this.#bytes = grown;
  }

  /**
   * Compresses the batch's records.
   * @returns a new buffer with space for the header, and the compressed records; undefined if they do not shrink.
   */
  #compressRecords(codec: Exclude<Codec, "none">): Uint8Array | undefined {
    const records = this.#bytes.subarray(layout.recordsAt, this.#at);
    const payload = this.#compression.compress(codec, records);
    if (payload.length >= records.length) return undefined;
    const batch = this.#allocator.take(layout.recordsAt + payload.length);
    batch.set(payload, layout.recordsAt);
    return batch;
  }

  /**
   * Returns the uncompressed batch's bytes. Hands over the builder's buffer if it is at least half full; otherwise
   * returns a copy, and keeps the buffer for reuse.
   */
  #takeRecords(): Uint8Array {
    const batch = this.#bytes.subarray(0, this.#at);
    if (batch.length * 2 < this.#bytes.length) {
      const copied = this.#allocator.take(batch.length);
      copied.set(batch);
      return copied;
    }
    this.#bytes = noBytes;
    return batch;
  }
}

/** An upper bound on a record's encoded size. Strings count three bytes per UTF-16 code unit. */
export function recordBytesBound(key: RecordField, value: RecordField, headers: HeaderList = noHeaders): number {
  let bound =
    varintBytesMax + 1 + varlongBytesMax + varintBytesMax + fieldBound(key) + fieldBound(value) + varintBytesMax;
  for (let at = 0; at < headers.length; at += 1)
    bound += fieldBound(keyOf(headers[at]!)) + fieldBound(fieldOf(headers[at]!));
  return bound;
}

function keyOf(header: HeaderList[number]): string {
  return "key" in header ? header.key : header[0];
}

function fieldOf(header: HeaderList[number]): RecordField {
  return "key" in header ? header.value : header[1];
}

function fieldBound(field: RecordField): number {
  return varintBytesMax + (typeof field === "string" ? field.length * utf8BytesPerUnitMax : fieldUnits(field));
}

/** Returns the size in bytes of a record's key or value; for a string, a lower bound. */
function fieldUnits(field: RecordField): number {
  return field === null ? 0 : field.length;
}

/** Returns the encoded size of a key or value of `length` bytes, with its length prefix. A length of -1 means null. */
function fieldBytes(length: number): number {
  return length < 0 ? 1 : varintSize(length) + length;
}

/**
 * Encodes a string field into the scratch buffer.
 * @returns any field's byte length, or -1 for null.
 */
function stageField(field: RecordField): number {
  if (field === null) return -1;
  return typeof field === "string" ? scratch.putText(field) : field.length;
}

/** Encodes the headers section into the scratch buffer. */
function stageHeaders(headers: HeaderList): void {
  stageVarint(headers.length);
  for (const header of headers) {
    stageHeaderPart(keyOf(header));
    stageHeaderPart(fieldOf(header));
  }
}

function stageVarint(value: number): void {
  scratch.reserve(varintBytesMax);
  scratch.at = writeVarint(scratch.bytes, scratch.at, value);
}

function stageHeaderPart(field: RecordField): void {
  if (field === null) {
    stageVarint(-1);
    return;
  }
  if (typeof field !== "string") {
    stageVarint(field.length);
    scratch.reserve(field.length);
    scratch.bytes.set(field, scratch.at);
    scratch.at += field.length;
    return;
  }
  // The byte length is known only after encoding. Size the prefix for ASCII, and move the text if
  // it needs more.
  const lengthAt = scratch.at;
  const guess = varintSize(field.length);
  scratch.reserve(varintBytesMax + field.length * utf8BytesPerUnitMax);
  scratch.at += guess;
  const written = scratch.putText(field);
  const textAt = lengthAt + varintSize(written);
  if (textAt !== lengthAt + guess) scratch.bytes.copyWithin(textAt, lengthAt + guess, lengthAt + guess + written);
  writeVarint(scratch.bytes, lengthAt, written);
  scratch.at = textAt + written;
}

/**
 * Writes a length-prefixed field, taking a string from the scratch buffer.
 * @returns the next position.
 */
function writeField(into: Uint8Array, at: number, field: RecordField, length: number, stagedAt: number): number {
  const next = writeVarint(into, at, length);
  if (length <= 0) return next;
  if (typeof field === "string") copy(into, next, scratch.bytes, stagedAt, stagedAt + length);
  else if (field !== null) copy(into, next, field, 0, length);
  return next + length;
}

function copy(into: Uint8Array, at: number, from: Uint8Array, start: number, end: number): void {
  const length = end - start;
  if (length <= loopCopyBytesMax) {
    for (let index = 0; index < length; index++) into[at + index] = from[start + index]!;
  } else {
    into.set(length === from.length ? from : from.subarray(start, end), at);
  }
}
