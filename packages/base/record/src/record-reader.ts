// A cursor over a batch's records that allocates no record objects. Input is untrusted: counts and
// lengths are bounds-checked, and a large batch is decompressed piece by piece.

import { ClusterError, type Compression, DecompressionError, type Steps } from "@varve/model";
import { decompressRecords, WindowedRecords, wholeBatchBytesMax } from "./decompressed-records.ts";
import { decompressedBytesMax } from "./decompressed-size.ts";
import { type RecordHeader, readHeaders } from "./encoded-record.ts";
import * as header from "./header.ts";
import { recordBytesMin, recordsAt } from "./layout.ts";
import { checkStoredBatch } from "./validate.ts";
import { readVarint, readVarlong, VarintError } from "./varint.ts";

export type { RecordHeader };

export interface OpenOptions {
  /**
   * Whether to verify the batch's checksum; default true. Pass false only if the batch has passed
   * `checkStoredBatch`.
   */
  readonly verify?: boolean;
}

/** Thrown for a record that is larger than `decompressedBytesMax`. The reader can continue with the next record. */
export class OversizedRecordError extends ClusterError {
  readonly offset: number;

  constructor(offset: number, sizeBytes: number) {
    super(
      "INVALID_RECORD",
      `the record at offset ${offset} decompresses to ${sizeBytes} bytes; the limit is ${decompressedBytesMax}`,
    );
    this.offset = offset;
  }
}

const noBytes = new Uint8Array(0);
/** The smallest size of a record header: one byte each for the key length and the value length. */
const recordHeaderBytesMin = 2;

export class RecordReader {
  /** The current record's offset. Like its other fields, valid once `next` has returned true. */
  offset = 0;
  /**
   * The current record's timestamp in Unix milliseconds, or -1 for none. With LogAppendTime, it is the batch's
   * append time.
   */
  timestamp = 0;
  readonly #compression: Compression;
  readonly #onBuffer: ((bytes: Uint8Array) => void) | undefined;
  /** Decompresses the open batch piece by piece, if it is large. The cursor then holds one piece, of whole records. */
  #windows: WindowedRecords | undefined;
  #decompressedBytes = 0;
  readonly #cursor = { bytes: noBytes as Uint8Array, at: 0, end: 0 };
  /**
   * The cached `ArrayBuffer` of the bytes being read, from which `#view` creates views. Undefined until first
   * needed.
   */
  #buffer: ArrayBufferLike | undefined;
  #recordAt = 0;
  #fieldsAt = 0;
  #keyAt = 0;
  #keyLength = -1;
  #valueAt = 0;
  #valueLength = -1;
  #headersAt = 0;
  #headerCount = 0;
  #recordCount = 0;
  #read = 0;
  #baseOffset = 0;
  #lastOffset = 0;
  #baseTimestamp = 0;
  /** Whether the open batch uses LogAppendTime. Every record then has `#baseTimestamp`, which is the append time. */
  #isLogAppendTime = false;

  /**
   * Creates a reader with no batch open.
   * @param onBuffer called with the bytes that the next records will be views of.
   */
  constructor(compression: Compression, onBuffer?: (bytes: Uint8Array) => void) {
    this.#onBuffer = onBuffer;
    this.#compression = compression;
  }

  /** The size of the open batch's records, as far as they have been decompressed. */
  get decompressedBytes(): number {
    return this.#decompressedBytes;
  }

  /** How many records the open batch holds. */
  get recordCount(): number {
    return this.#recordCount;
  }

  get hasKey(): boolean {
    return this.#keyLength >= 0;
  }

  /** A view of the current record's key. */
  get key(): Uint8Array | null {
    return this.#keyLength < 0 ? null : this.#view(this.#keyAt, this.#keyLength);
  }

  /** The position of the current record's key in `window`, the buffer of uncompressed records. */
  get keyAt(): number {
    return this.#keyAt;
  }

  /** The length of the current record's key in bytes, or -1 for a null key. */
  get keyLength(): number {
    return this.#keyLength;
  }

  /** A view of the current record's value. */
  get value(): Uint8Array | null {
    return this.#valueLength < 0 ? null : this.#view(this.#valueAt, this.#valueLength);
  }

  /** The length of the current record's value in bytes, or -1 for a null value. */
  get valueLength(): number {
    return this.#valueLength;
  }

  /** Whether the current record's value is null. */
  get isTombstone(): boolean {
    return this.#valueLength < 0;
  }

  /** A view of the current record's offset delta, key, value and headers, as encoded. */
  get encodedFields(): Uint8Array {
    return this.#cursor.bytes.subarray(this.#fieldsAt, this.#cursor.end);
  }

  /**
   * The buffer of uncompressed records that holds the current one. Any view of a key or value keeps all of it
   * alive.
   */
  get window(): Uint8Array {
    return this.#cursor.bytes;
  }

  /** The position at which the current record starts in `window`, the buffer of uncompressed records. */
  get recordAt(): number {
    return this.#recordAt;
  }

  /** The position at which the current record ends in `window`, the buffer of uncompressed records. */
  get recordEnd(): number {
    return this.#cursor.end;
  }

  get headerCount(): number {
    return this.#headerCount;
  }

  /**
   * The current record's headers, decoded at every call; the values are views.
   * @param only ASCII names. Other headers are skipped without an allocation.
   */
  headers(only?: readonly string[]): readonly RecordHeader[] {
    const cursor = this.#cursor;
    const { at } = cursor;
    cursor.at = this.#headersAt;
    const headers = readHeaders(cursor, this.#headerCount, only);
    cursor.at = at;
    return headers;
  }

  /**
   * Positions the reader before the first record of the batch at `at`. A compacted batch may be
   * empty.
   * @param bytes may extend past the batch, and must not change during reading.
   * @throws {ClusterError} CORRUPT_MESSAGE, INVALID_RECORD, UNSUPPORTED_FOR_MESSAGE_FORMAT or
   * UNSUPPORTED_COMPRESSION_TYPE if the batch is corrupt, has an impossible record count or does
   * not decompress. The reader is then empty.
   */
  open(bytes: Uint8Array, at = 0, options: OpenOptions = {}): void {
    this.close();
    if (options.verify !== false) {
      const failure = checkStoredBatch(bytes, at, this.#compression);
      if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
    }
    const attributes = header.attributesOf(bytes, at);
    this.#baseOffset = header.baseOffsetOf(bytes, at);
    this.#lastOffset = header.lastOffsetOf(bytes, at);
    this.#isLogAppendTime = header.isLogAppendTime(attributes);
    this.#baseTimestamp = this.#isLogAppendTime ? header.maxTimestampOf(bytes, at) : header.baseTimestampOf(bytes, at);
    const recordCount = header.recordCountOf(bytes, at);
    const section = bytes.subarray(at + recordsAt, at + header.batchSize(bytes, at));
    const records = this.#decompress(section, attributes, recordCount);
    const bytesMax = records?.length ?? Number.POSITIVE_INFINITY;
    const size = records === undefined ? `more than ${wholeBatchBytesMax}` : records.length;
    if (recordCount < 0 || recordCount * recordBytesMin > bytesMax)
      throw this.#invalid(`it claims ${recordCount} records in ${size} bytes`);
    if (recordCount === 0 && bytesMax > 0) throw this.#invalid(`it claims no record in ${size} bytes`);
    this.#setBytes(records ?? noBytes);
    if (records !== undefined) this.#onBuffer?.(records);
    this.#recordCount = recordCount;
    this.rewind();
  }

  /** Empties the reader. This frees the decoder of a large batch sooner than garbage collection. */
  close(): void {
    this.#windows?.close();
    this.#windows = undefined;
    this.#setBytes(noBytes);
    this.#recordCount = 0;
    this.#read = 0;
  }

  /**
   * Opens a batch whose checksum was verified.
   * @returns whether all of its records parse.
   * @throws {ClusterError} if this process lacks the codec, since other readers may have it.
   */
  *tryOpen(batch: Uint8Array): Steps<boolean> {
    try {
      this.open(batch, 0, { verify: false });
      yield* this.scan(() => {});
    } catch (error) {
      if (error instanceof ClusterError && error.code !== "UNSUPPORTED_COMPRESSION_TYPE") return false;
      throw error;
    }
    this.rewind();
    return true;
  }

  /** Goes back to before the first record. Only a large batch is decompressed again. */
  rewind(): void {
    if (this.#windows !== undefined) {
      this.#windows.rewind();
      this.#setBytes(noBytes);
    }
    this.#decompressedBytes = this.#cursor.bytes.length;
    this.#cursor.at = 0;
    this.#cursor.end = 0;
    this.#read = 0;
    this.offset = this.#baseOffset - 1;
  }

  /**
   * Advances through the remaining records, and yields before it decompresses each piece of a large
   * batch.
   * @param visit is called at each record, and returns true to stop there.
   * @returns whether `visit` stopped the scan.
   * @throws {ClusterError} as `next`.
   */
  *scan(visit: () => unknown): Steps<boolean> {
    for (;;) {
      while (this.needsWindow) {
        yield;
        this.nextWindow();
      }
      if (!this.next()) return false;
      if (visit() === true) return true;
    }
  }

  /**
   * Advances to the next record.
   * @returns false at the end.
   * @throws {ClusterError} INVALID_RECORD for a malformed record, an invalid offset or timestamp,
   * or trailing bytes; an `OversizedRecordError`.
   */
  next(): boolean {
    if (this.#read === this.#recordCount) return false;
    while (this.needsWindow) this.nextWindow();
    try {
      this.#advance();
    } catch (error) {
      if (error instanceof OversizedRecordError) throw error;
      const named = error instanceof VarintError ? this.#malformed(error.message, error) : error;
      // The records after a malformed one cannot be located.
      this.#abandon();
      throw named;
    }
    return true;
  }

  /**
   * Skips the records below `offset` by their lengths, without checking their fields. It may stop early, as in a
   * compacted batch or at the end of a decompressed piece. No record is current until the caller has called
   * `next`.
   */
  skipBelow(offset: number): void {
    // Only without gaps does a record's position give its offset.
    if (this.#recordCount !== this.#lastOffset - this.#baseOffset + 1) return;
    const cursor = this.#cursor;
    const { length } = cursor.bytes;
    cursor.end = length;
    const last = Math.min(offset, this.#lastOffset) - 1;
    let start = cursor.at;
    try {
      while (this.offset < last && start < length) {
        const recordLength = readVarint(cursor);
        if (recordLength < recordBytesMin - 1 || cursor.at + recordLength > length) break;
        cursor.at += recordLength;
        start = cursor.at;
        this.#read += 1;
        this.offset += 1;
      }
    } catch (error) {
      // `next` reports the malformed record.
      if (!(error instanceof VarintError)) throw error;
    }
    cursor.at = start;
  }

  /** Whether `next` would first decompress more of a large batch. */
  get needsWindow(): boolean {
    return (
      this.#windows !== undefined && this.#cursor.at === this.#cursor.bytes.length && this.#read < this.#recordCount
    );
  }

  /**
   * Decompresses the next piece of a large batch. Call it only while `needsWindow` is true.
   * @throws {ClusterError} INVALID_RECORD
   */
  nextWindow(): void {
    const window = this.#pull();
    if (window === undefined) {
      const error = this.#malformed("the data ends before it");
      this.#abandon();
      throw error;
    }
    this.#setBytes(window);
    this.#onBuffer?.(window);
    this.#cursor.at = 0;
  }

  /**
   * Decompresses the next piece of a large batch.
   * @returns undefined at the end of the data, once the codec has verified it.
   */
  #pull(): Uint8Array | undefined {
    const windows = this.#windows;
    if (windows === undefined) return undefined;
    try {
      return windows.next();
    } catch (error) {
      this.#abandon();
      throw error instanceof DecompressionError ? this.#undecodable(error) : error;
    } finally {
      this.#decompressedBytes = windows.decompressedBytes;
    }
  }

  #abandon(): void {
    this.#recordCount = this.#read;
    this.#windows?.close();
  }

  #setBytes(bytes: Uint8Array): void {
    this.#cursor.bytes = bytes;
    this.#buffer = undefined;
  }

  /**
   * Returns a view of the cursor's bytes. It is faster than `subarray`, which would look up their buffer and
   * constructor for every record.
   */
  #view(at: number, length: number): Uint8Array {
    const { bytes } = this.#cursor;
    if (bytes.constructor !== Uint8Array || at + length > bytes.length) return bytes.subarray(at, at + length);
    this.#buffer ??= bytes.buffer;
    return new Uint8Array(this.#buffer, bytes.byteOffset + at, length);
  }

  #advance(): void {
    const cursor = this.#cursor;
    const { bytes } = cursor;
    cursor.end = bytes.length;
    const start = cursor.at;
    const length = readVarint(cursor);
    const sizeBytes = cursor.at - start + length;
    const isOversized = sizeBytes > decompressedBytesMax && this.#windows !== undefined;
    const end = isOversized ? bytes.length : cursor.at + length;
    if (length < recordBytesMin - 1 || end > bytes.length) {
      throw this.#malformed(`its length is ${length}, ${bytes.length - cursor.at} bytes are left`);
    }
    cursor.end = end;
    cursor.at += 1; // record attributes, unused
    const timestampDelta = readVarlong(cursor);
    this.#recordAt = start;
    this.#fieldsAt = cursor.at;
    const offset = this.#baseOffset + readVarint(cursor);
    if (offset <= this.offset || offset > this.#lastOffset) {
      throw this.#malformed(`its offset is ${offset}; it must be above ${this.offset} and at most ${this.#lastOffset}`);
    }
    if (isOversized) {
      cursor.at = end;
      this.#read += 1;
      this.offset = offset;
      throw new OversizedRecordError(offset, sizeBytes);
    }
    const timestamp = this.#baseTimestamp + (this.#isLogAppendTime ? 0 : timestampDelta);
    if (!Number.isSafeInteger(timestamp)) throw this.#malformed("its timestamp is outside ±(2^53 - 1) ms");
    this.#keyLength = readVarint(cursor);
    this.#keyAt = cursor.at;
    this.#skip(this.#keyLength, -1, "key");
    this.#valueLength = readVarint(cursor);
    this.#valueAt = cursor.at;
    this.#skip(this.#valueLength, -1, "value");
    this.#headerCount = readVarint(cursor);
    this.#headersAt = cursor.at;
    if (this.#headerCount !== 0) this.#skipHeaders();
    if (cursor.at !== end) throw this.#malformed(`its fields end ${end - cursor.at} bytes before its length says`);
    if (this.#read + 1 === this.#recordCount) {
      if (end < bytes.length) throw this.#invalid(`${bytes.length - end} bytes remain after its last record`);
      if (this.#pull() !== undefined) throw this.#invalid("bytes remain after its last record");
    }
    this.#read += 1;
    this.offset = offset;
    this.timestamp = timestamp;
  }

  #skipHeaders(): void {
    const cursor = this.#cursor;
    const left = cursor.end - cursor.at;
    if (this.#headerCount < 0 || this.#headerCount * recordHeaderBytesMin > left) {
      throw this.#malformed(`it claims ${this.#headerCount} headers in ${left} bytes`);
    }
    for (let index = 0; index < this.#headerCount; index++) {
      this.#skip(readVarint(cursor), 0, "header key");
      this.#skip(readVarint(cursor), -1, "header value");
    }
  }

  /**
   * Checks a field's length, and skips the field.
   * @param lengthMin -1 if the field is nullable, otherwise 0.
   */
  #skip(length: number, lengthMin: number, what: string): void {
    const cursor = this.#cursor;
    if (length < lengthMin || length > cursor.end - cursor.at) {
      throw this.#malformed(`its ${what} has length ${length}, ${cursor.end - cursor.at} bytes are left`);
    }
    if (length > 0) cursor.at += length;
  }

  /**
   * Decompresses the batch's records.
   * @returns undefined if the batch has to be read in pieces.
   */
  #decompress(section: Uint8Array, attributes: number, recordCount: number): Uint8Array | undefined {
    const codec = header.codecOf(attributes);
    if (recordCount === 0 && section.length === 0) return section;
    try {
      const records = decompressRecords(this.#compression, codec, section);
      if (!(records instanceof WindowedRecords)) return records;
      this.#windows = records;
      return undefined;
    } catch (error) {
      throw error instanceof DecompressionError ? this.#undecodable(error) : error;
    }
  }

  #undecodable(error: DecompressionError): ClusterError {
    return this.#invalid(`its records do not decompress: ${error.message}`, error);
  }

  #invalid(what: string, cause?: unknown): ClusterError {
    return new ClusterError(
      "INVALID_RECORD",
      `the batch at offsets ${this.#baseOffset} to ${this.#lastOffset}: ${what}`,
      { cause },
    );
  }

  #malformed(what: string, cause?: unknown): ClusterError {
    return this.#invalid(`record ${this.#read + 1} of ${this.#recordCount} is malformed: ${what}`, cause);
  }
}
