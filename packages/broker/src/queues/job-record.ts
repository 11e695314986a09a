// The record of a job, as a leader keeps it from the read until the job is finished.

import type { LogRecord, RecordHeader } from "@varve/record";

/** A committed batch as the log returned it. */
export interface StoredBatch {
  readonly bytes: Uint8Array;
  /** The uncompressed size of its records. Undefined if a worker might fail to decode some of them. */
  recordsBytes: number | undefined;
}

/**
 * Many thousands of these outlive a young collection, so each is one object: the value becomes a view only
 * on demand. It is a class because V8 would allocate such a literal in the old generation.
 */
export class JobRecord implements LogRecord {
  readonly batch: StoredBatch;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  /** Empty if `headerCount` is above `jobHeadersMax`. */
  readonly headers: readonly RecordHeader[];
  readonly headerCount: number;
  /** About what the record adds to a batch. */
  readonly sizeBytes: number;
  /** Why the stored record cannot be decoded. It then stands in with an empty value, and no key or headers. */
  readonly problem: string | undefined;
  readonly #buffer: ArrayBufferLike;
  readonly #valueAt: number;
  /** -1 for null. */
  readonly #valueLength: number;

  /** @param buffer holds the value. */
  constructor(batch: StoredBatch, record: LogRecord, buffer: ArrayBufferLike, headerCount: number, problem?: string) {
    const { key, value, headers } = record;
    this.batch = batch;
    this.offset = record.offset;
    this.timestamp = record.timestamp;
    this.key = key;
    this.headers = headers;
    this.headerCount = headerCount;
    this.problem = problem;
    this.#buffer = buffer;
    this.#valueAt = value?.byteOffset ?? 0;
    this.#valueLength = value?.length ?? -1;
    let sizeBytes = 16 + (key?.length ?? 0) + (value?.length ?? 0);
    for (const header of headers) sizeBytes += 4 + header.key.length + (header.value?.length ?? 0);
    this.sizeBytes = sizeBytes;
  }

  get value(): Uint8Array | null {
    return this.#valueLength < 0 ? null : new Uint8Array(this.#buffer, this.#valueAt, this.#valueLength);
  }
}

/** Consecutive jobs with one delivery count. */
export interface TakenRun {
  readonly records: JobRecord[];
  readonly deliveryCount: number;
  /** How many jobs the request had taken before. */
  readonly place: number;
}
