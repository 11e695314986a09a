// Consecutive fetched records of one partition, with verified checksums. Records are decoded lazily,
// so malformed ones surface during iteration.

import type { AbortedTransaction } from "@varve/api";
import {
  ClusterError,
  type Compression,
  codecs,
  isInTimeRange,
  isSameList,
  type Offset,
  queueHeaders,
  type TimeRange,
  type TopicId,
} from "@varve/model";
import {
  attributesOf,
  baseOffsetOf,
  batchSize,
  CommittedFilter,
  lastOffsetOf,
  leaderEpochOf,
  OversizedRecordError,
  type RecordHeader,
  RecordReader,
  recordsBytesBound,
} from "@varve/record";
import { DamagedRecordsError } from "../../base/errors/errors.ts";
import { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { Heap } from "../../connection/client-context.ts";
import { type GroupReader, isForeignCopy } from "../job-records/redrive-mark.ts";
import { concatChunks, epochAt } from "./checked-batches.ts";
import type { RepairFilter } from "./repair-filter.ts";

/** The codec bits of a batch's attributes. */
const codecMask = 0b111;
const scopeHeader = [queueHeaders.onlyGroupScope];

/**
 * The most decompressed bytes that the application gets at once. A larger fetch is delivered in parts, each of at
 * least one stored batch.
 */
export const deliveryBytesMax = 33_554_432;

/**
 * Called when a consumer meets a corrupt batch. If it returns, the rest of the batch is skipped; if it throws,
 * reading fails.
 */
export type OnDamage = (error: DamagedRecordsError) => void;

export interface ConsumedBatchFields {
  readonly topic: string;
  readonly topicId?: TopicId | undefined;
  readonly partition: number;
  /** Records below this offset are skipped. */
  readonly from: Offset;
  /** Records at or above this offset are skipped. */
  readonly nextOffset: Offset;
  /** Records outside this time range are skipped. */
  readonly timeRange?: TimeRange | undefined;
  /** Records with another key are skipped. */
  readonly key?: Uint8Array | undefined;
  readonly highWatermark: Offset;
  readonly logStart: Offset;
  /** The fetched record batches, back to back. Each is complete and has a verified checksum. */
  readonly bytes: Uint8Array;
  /** The aborted transactions in the fetched range, whose batches in `bytes` are not delivered. */
  readonly aborted?: readonly AbortedTransaction[] | undefined;
  /** If set, the copies that redrives wrote for other readers are skipped. */
  readonly skipRedrivenIn?: GroupReader | undefined;
  /** The group's running repair in this partition. */
  readonly repair?: RepairFilter | undefined;
  readonly compression: Compression;
  readonly heap?: Heap | undefined;
  readonly onDamage: OnDamage;
}

/** The record passed to a `forEach` callback. Valid only during that call. */
export type RecordView = Pick<RecordReader, "offset" | "timestamp" | "key" | "value" | "headers">;

/**
 * Consecutive records of one partition, decoded on demand. A consumer that is behind gets larger batches, up to
 * `partitionMaxBytes`.
 */
export class ConsumedBatch implements Iterable<ConsumerRecord> {
  readonly topic: string;
  readonly partition: number;
  /** The offset at which this batch starts. */
  readonly from: Offset;
  /** The offset at which the next batch starts. Compaction and transactions may leave a gap before it. */
  readonly nextOffset: Offset;
  /** The partition's high watermark at the time of the fetch. */
  readonly highWatermark: Offset;
  /** The partition's log start offset at the time of the fetch. */
  readonly logStart: Offset;
  readonly #fields: ConsumedBatchFields;
  #records: readonly ConsumerRecord[] | undefined;
  #visibleBytes: Uint8Array | undefined;

  constructor(fields: ConsumedBatchFields) {
    this.topic = fields.topic;
    this.partition = fields.partition;
    this.from = fields.from;
    this.nextOffset = fields.nextOffset;
    this.highWatermark = fields.highWatermark;
    this.logStart = fields.logStart;
    this.#fields = fields;
  }

  /**
   * The encoded record batches, back to back, without transaction markers and without the aborted batches that
   * this consumer hides. They may hold records outside `from` and `nextOffset` or the consumer's time range or key, and
   * others that iteration would skip: requeued dead letters, and what a repair does not repeat.
   */
  get bytes(): Uint8Array {
    this.#visibleBytes ??= visibleBatches(this.#fields);
    return this.#visibleBytes;
  }

  /** The fetched size in bytes, including the markers and aborted batches that `bytes` omits. */
  get byteLength(): number {
    return this.#fields.bytes.length;
  }

  /** The id of the topic that the batch was read from. A topic that is deleted and recreated gets a new id. */
  get topicId(): TopicId | undefined {
    return this.#fields.topicId;
  }

  /** The leader epoch of the offset before `nextOffset`, unless compaction has removed it. */
  get leaderEpoch(): number | undefined {
    return epochAt(this.#fields.bytes, (this.nextOffset - 1) as Offset);
  }

  /**
   * Splits fetched records into contiguous parts that each decompress to a bounded size. @internal
   */
  static split(batch: ConsumedBatch): ConsumedBatch[] {
    const parts = splitFields(batch.#fields);
    return parts.length === 1 ? [batch] : parts.map((fields) => new ConsumedBatch(fields));
  }

  /**
   * Whether `next` continues `batch` with neither a gap nor an overlap. A fetch that checks for truncation starts with
   * a stored batch that was fetched before. @internal
   */
  static areAdjacent(batch: ConsumedBatch, next: ConsumedBatch): boolean {
    if (batch.byteLength === 0 || next.byteLength === 0 || batch.topicId !== next.topicId) return false;
    return next.from === batch.nextOffset && baseOffsetOf(next.#fields.bytes, 0) >= next.from;
  }

  /** An upper bound on the bytes that decompressing a batch allocates. @internal */
  static decompressedBytesOf(batch: ConsumedBatch): number {
    const { bytes } = batch.#fields;
    let total = 0;
    for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) total += decompressedBytesAt(batch.#fields, at);
    return total;
  }

  /** Copies adjacent batches into one. @internal */
  static concat(batches: readonly ConsumedBatch[]): ConsumedBatch {
    const all = batches.map((batch) => batch.#fields);
    // A transaction that spans several batches is listed repeatedly, which the filter tolerates if the list is sorted.
    const aborted = all.flatMap((fields) => fields.aborted ?? []).sort((a, b) => a.firstOffset - b.firstOffset);
    const bytes = concatChunks(all.map((fields) => fields.bytes));
    return new ConsumedBatch({ ...all.at(-1)!, from: all[0]!.from, repair: all[0]!.repair, bytes, aborted });
  }

  /** A copy with its own bytes: holding it does not keep the whole fetch response in memory. */
  copy(): ConsumedBatch {
    return new ConsumedBatch({ ...this.#fields, bytes: new Uint8Array(this.#fields.bytes) });
  }

  /**
   * All records, decoded on first access.
   * @throws {DamagedRecordsError} unless `onDamaged` skips corrupt records.
   */
  get records(): readonly ConsumerRecord[] {
    this.#records ??= [...this];
    return this.#records;
  }

  /**
   * Calls `visit` for each record. Faster than iterating, since it allocates no record objects.
   * @throws {DamagedRecordsError} as `records`; any error from `visit`.
   */
  forEach(visit: (record: RecordView) => void): void {
    const cursor = new RecordCursor(this.#fields);
    while (cursor.next()) visit(cursor.reader);
  }

  /**
   * Decodes records one at a time.
   * @throws {DamagedRecordsError} as `records`.
   */
  [Symbol.iterator](): Iterator<ConsumerRecord> {
    const cursor = new RecordCursor(this.#fields);
    const { topic, partition, topicId } = this;
    return {
      next: () => {
        if (!cursor.next()) return { done: true, value: undefined };
        const { offset, timestamp, key, value } = cursor.reader;
        return {
          done: false,
          value: new ConsumerRecord(
            topic,
            partition,
            offset as Offset,
            timestamp,
            key,
            value,
            cursor.headers(),
            cursor.leaderEpoch,
            topicId,
          ),
        };
      },
    };
  }
}

/** An upper bound on the decompressed size of the stored batch at `at`, or 0 if it is not compressed. */
function decompressedBytesAt({ bytes, compression }: ConsumedBatchFields, at: number): number {
  return (attributesOf(bytes, at) & codecMask) === 0 ? 0 : recordsBytesBound(bytes, at, compression);
}

function splitFields(fields: ConsumedBatchFields): ConsumedBatchFields[] {
  const { bytes } = fields;
  const filter = new CommittedFilter(fields.aborted);
  const parts: ConsumedBatchFields[] = [];
  let { from, aborted } = fields;
  let start = 0;
  let partBytes = 0;
  let nextOffset = from;
  for (let at = 0; at < bytes.length && nextOffset < fields.nextOffset; at += batchSize(bytes, at)) {
    const batchBytes = decompressedBytesAt(fields, at);
    if (partBytes > 0 && partBytes + batchBytes > deliveryBytesMax && nextOffset > from) {
      parts.push({ ...fields, from, nextOffset, aborted, bytes: bytes.subarray(start, at) });
      [from, start, partBytes] = [nextOffset, at, 0];
      aborted = filter.remaining as readonly AbortedTransaction[];
    }
    filter.drops(bytes, at);
    partBytes += batchBytes;
    nextOffset = (lastOffsetOf(bytes, at) + 1) as Offset;
  }
  return [...parts, { ...fields, from, aborted, bytes: bytes.subarray(start) }];
}

/** Returns the fetched batches without markers and aborted ones. It copies only if a batch has to be dropped. */
function visibleBatches({ bytes, aborted }: ConsumedBatchFields): Uint8Array {
  const filter = new CommittedFilter(aborted);
  let kept: Uint8Array | undefined;
  let end = 0;
  for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) {
    if (filter.drops(bytes, at)) {
      kept ??= new Uint8Array(bytes);
    } else {
      kept?.set(bytes.subarray(at, at + batchSize(bytes, at)), end);
      end += batchSize(bytes, at);
    }
  }
  return kept?.subarray(0, end) ?? bytes;
}

/** Iterates over the records of all batches, within `from` and `nextOffset`. */
class RecordCursor {
  readonly reader: RecordReader;
  /** The leader epoch of the record batch that is being read. */
  leaderEpoch: number | undefined;
  readonly #fields: ConsumedBatchFields;
  readonly #filter: CommittedFilter;
  /** The byte position, in the fetched data, of the record batch that is being read. */
  #at = 0;
  #nextAt = 0;
  #isOpen = false;
  /** The first offset that this cursor has not read yet. */
  #first = 0;

  constructor(fields: ConsumedBatchFields) {
    this.#fields = fields;
    this.#filter = new CommittedFilter(fields.aborted);
    this.reader = new RecordReader(fields.compression, fields.heap?.preventTransfer);
  }

  next(): boolean {
    const { from, nextOffset, repair, timeRange, key } = this.#fields;
    for (;;) {
      try {
        if (!this.#isOpen && !this.#open()) return false;
        while (this.reader.next()) {
          const { offset } = this.reader;
          this.#first = offset + 1;
          if (repair?.skips(offset, offset + 1, this.leaderEpoch!)) continue;
          if (offset < from || offset >= nextOffset || !isInTimeRange(timeRange, this.reader.timestamp)) continue;
          if (key !== undefined && (this.reader.keyLength !== key.length || !isSameList(this.reader.key!, key)))
            continue;
          if (this.reader.headerCount < 2 || !this.#isSkipped()) return true;
        }
      } catch (error) {
        // A codec that this process cannot load is not corruption.
        if (
          !(error instanceof ClusterError) ||
          (error.code === "UNSUPPORTED_COMPRESSION_TYPE" && this.#hasKnownCodec())
        )
          throw error;
        if (error instanceof OversizedRecordError) {
          this.#first = error.offset + 1;
          if (error.offset >= from && error.offset < nextOffset)
            this.#reportCorruption(error, error.offset, error.offset);
          continue;
        }
        this.#reportCorruption(error, Math.max(from, this.#first), lastOffsetOf(this.#fields.bytes, this.#at));
      }
      this.#isOpen = false;
    }
  }

  headers(): readonly RecordHeader[] {
    const stored = this.reader.headers();
    return this.#fields.repair?.headersOf(this.reader.offset, stored) ?? stored;
  }

  /** Whether the current record is a redrive's copy for another reader. Such a record has at least two headers. */
  #isSkipped(): boolean {
    const { skipRedrivenIn } = this.#fields;
    const { reader } = this;
    if (skipRedrivenIn === undefined || reader.headers(scopeHeader).length === 0) return false;
    return isForeignCopy({ key: reader.key, value: reader.value, headers: reader.headers() }, skipRedrivenIn);
  }

  #hasKnownCodec(): boolean {
    return (attributesOf(this.#fields.bytes, this.#at) & codecMask) < codecs.length;
  }

  /** Opens the next batch of records. @returns false when none is left. */
  #open(): boolean {
    const { bytes } = this.#fields;
    while (this.#nextAt < bytes.length) {
      this.#at = this.#nextAt;
      this.#nextAt += batchSize(bytes, this.#at);
      this.#first = baseOffsetOf(bytes, this.#at);
      if (this.#filter.drops(bytes, this.#at)) continue;
      this.leaderEpoch = leaderEpochOf(bytes, this.#at);
      if (this.#fields.repair?.skips(this.#first, lastOffsetOf(bytes, this.#at) + 1, this.leaderEpoch)) continue;
      this.#isOpen = true;
      this.reader.open(bytes, this.#at, { verify: false });
      return true;
    }
    return false;
  }

  #reportCorruption(cause: ClusterError, firstOffset: number, lastOffset: number): void {
    const { topic, partition, onDamage } = this.#fields;
    const first = firstOffset as Offset;
    const resumeAt = (lastOffset + 1) as Offset;
    const message = `${topic}-${partition}: the records from offset ${first} to ${resumeAt - 1} cannot be read: ${cause.message}`;
    onDamage(new DamagedRecordsError(cause.code, message, { topic, partition, from: first, resumeAt, cause }));
  }
}
