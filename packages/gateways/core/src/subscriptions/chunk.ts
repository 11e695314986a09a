// Decodes a fetched batch into chunks of records that all subscribers of the topic share.

import type { ConsumedBatch, ConsumerRecord, DecodedRecord } from "@varve/client";
import { DamagedRecordsError } from "@varve/client";
import { countWhile, getOrInsert } from "@varve/model";
import { keyHashOf } from "@varve/record";
import type { RecordFilter } from "@varve/replay";
import { type Clock, TimeSlicer } from "@varve/runtime";
import { sizeOf } from "../reading/scan.ts";

export type GapReason = "retention" | "corruption" | "sample";

export type RecordEncoder<Encoded extends string | Uint8Array> = (
  record: ConsumerRecord,
  decoded?: DecodedRecord,
) => Encoded;

/** The estimated heap of the objects around a record's bytes. */
const recordObjectBytes = 400;
/** The size of a chunk of cached records. A batch that decodes to more is split. */
const chunkBytesMax = 2_097_152;

/** A cached range of a partition: all its records from offset `from` up to but excluding `next`. */
export class Chunk {
  readonly from: number;
  next: number;
  /** Why this range of offsets cannot be read. Undefined for an ordinary chunk. */
  readonly gap: GapReason | undefined;
  readonly records: SharedRecord[] = [];
  /** The latest leader epoch of the fetch that the records came from. */
  epoch: number | undefined;
  /** The bytes of memory that these cached records keep alive. */
  bytes: number = recordObjectBytes;
  /** A lower bound for the monotonic time at which the records arrived from the log. */
  fetchedMs: number = Number.POSITIVE_INFINITY;
  /** An upper bound for the monotonic time at which the records arrived from the log. */
  readMs: number = Number.NEGATIVE_INFINITY;
  /** The byte counter of the cache that holds the chunk. */
  account: { bytes: number } | undefined;
  #byKeyHash: Map<number, SharedRecord[]> | undefined;

  constructor(from: number, next: number, gap?: GapReason) {
    this.from = from;
    this.next = next;
    this.gap = gap;
  }

  grow(bytes: number): void {
    this.bytes += bytes;
    if (this.account !== undefined) this.account.bytes += bytes;
  }

  /** The records that have a key, by its hash. They are grouped on first use, once for all subscribers. */
  get byKeyHash(): ReadonlyMap<number, readonly SharedRecord[]> {
    if (this.#byKeyHash !== undefined) return this.#byKeyHash;
    this.#byKeyHash = new Map();
    for (const shared of this.records) {
      const { key } = shared.record;
      if (key !== null) getOrInsert(this.#byKeyHash, keyHashOf(key), () => []).push(shared);
    }
    this.grow((this.#byKeyHash.size * recordObjectBytes) / 2);
    return this.#byKeyHash;
  }

  /** The index of the first record at or after `offset`. */
  indexOf(offset: number): number {
    return countWhile(this.records, ({ record }) => record.offset < offset);
  }
}

export class SharedRecord {
  readonly record: ConsumerRecord;
  /** The bytes that the record counts against a quota and against an event's size. */
  readonly bytes: number;
  readonly #chunk: Chunk;
  /** The cache of `encoded`, as a flat list that alternates an encoder and its result. */
  #encodings: readonly unknown[] | undefined;
  #filter: RecordFilter | undefined;
  #matches = false;
  readonly #decoded: DecodedRecord | undefined;

  constructor(record: ConsumerRecord, chunk: Chunk, decoded?: DecodedRecord) {
    this.record = record;
    this.#decoded = decoded;
    this.bytes = sizeOf(record);
    this.#chunk = chunk;
  }

  /**
   * Copies the record with its schema-decoded fields. The copy is not shared, since subscribers differ in the
   * schemas that they may read.
   */
  withDecoded(decoded: DecodedRecord): SharedRecord {
    return new SharedRecord(this.record, new Chunk(this.record.offset, this.record.offset + 1), decoded);
  }

  /**
   * Returns the record in a wire format.
   * @param encoder runs once for all subscribers that pass the same function.
   */
  encoded<Encoded extends string | Uint8Array>(encoder: RecordEncoder<Encoded>): Encoded {
    const at = this.#encodings?.indexOf(encoder) ?? -1;
    if (at >= 0) return this.#encodings![at + 1] as Encoded;
    const encoded = encoder(this.record, this.#decoded);
    this.#encodings = this.#encodings?.concat([encoder, encoded]) ?? [encoder, encoded];
    this.#chunk.grow(encoded.length + recordObjectBytes / 2);
    return encoded;
  }

  /**
   * Whether the record passes a filter. The last filter's result is cached, since the next subscriber often has
   * the same.
   */
  matches(filter: RecordFilter): boolean {
    if (filter !== this.#filter) {
      const { partition, offset, timestamp, key, value, headers } = this.record;
      this.#matches = filter.matches(
        partition,
        { offset, timestamp, key, value, headers: () => headers },
        this.#decoded,
      );
      this.#filter = filter;
    }
    return this.#matches;
  }
}

/**
 * Splits a fetched batch into contiguous ranges of records for the cache. If the batch holds corrupt records, the
 * last range is a gap that marks them as unreadable.
 */
export async function* chunksOf(fetched: ConsumedBatch, clock: Clock): AsyncGenerator<Chunk, void> {
  // The copy keeps the rest of the fetch response from staying in memory.
  const batch = fetched.copy();
  const slicer = new TimeSlicer(clock);
  let chunk = new Chunk(batch.from, batch.nextOffset);
  let decodedBytes = 0;
  let buffer: ArrayBufferLike | undefined;
  try {
    for (const record of batch) {
      if (decodedBytes >= chunkBytesMax) {
        chunk.next = record.offset;
        yield chunk;
        [chunk, decodedBytes, buffer] = [new Chunk(record.offset, batch.nextOffset), 0, undefined];
      }
      const shared = new SharedRecord(record, chunk);
      decodedBytes += shared.bytes + recordObjectBytes;
      chunk.bytes += recordObjectBytes * (1 + record.headers.length);
      // Fields are views, which keep the whole fetched or decompressed buffer alive.
      const viewed = (record.value ?? record.key ?? record.headers.find(({ value }) => value)?.value)?.buffer ?? buffer;
      if (viewed !== buffer) chunk.bytes += viewed!.byteLength;
      buffer = viewed;
      if (chunk.records.push(shared) % 64 === 0 && slicer.shouldYield) await slicer.yieldNow();
    }
  } catch (error) {
    if (!(error instanceof DamagedRecordsError)) throw error;
    chunk.next = error.from;
    if (chunk.next > chunk.from) yield chunk;
    chunk = new Chunk(error.from, error.resumeAt, "corruption");
  }
  yield chunk;
}
