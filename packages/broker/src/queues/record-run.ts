// The records of jobs, as a leader keeps them from the read until the jobs are finished: as runs of
// stored bytes, which are decoded only for a filter or a dead letter.

import type { AcquiredRange } from "@varve/api";
import type { JobSource } from "@varve/coordinators";
import { decodeContent, encodedContentAt, type LogRecord, type RecordHeader } from "@varve/record";
import { jobHeadersMax } from "./limits.ts";

/** A committed batch as the log returned it. */
export interface StoredBatch {
  readonly bytes: Uint8Array;
  /** The uncompressed size of its records. Undefined if a worker might fail to decode some of them. */
  recordsBytes: number | undefined;
}

/** Uncompressed records that lie side by side: all of a batch, or one piece of a large one. */
export interface EncodedRecords {
  readonly batch: StoredBatch;
  readonly bytes: Uint8Array;
  /** Where each record starts, and where the last one ends. */
  readonly bounds: number[];
}

/** Why no worker can receive a record. */
export interface RecordDefect {
  readonly cause: string;
  /** Its headers are unknown, so no filter can judge it. */
  readonly isOpaque: boolean;
}

/** Consecutive jobs with one delivery count. */
export interface TakenRun extends AcquiredRange {
  readonly recordRuns: readonly RecordRun[];
  /** How many jobs the request had taken before. */
  readonly place: number;
}

/** A record's deltas can grow when it moves to another batch. */
const slackBytes = 8;
const noBatch: StoredBatch = { bytes: new Uint8Array(0), recordsBytes: undefined };

/**
 * Consecutive records of one batch that make equal jobs. A record with a rule or a defect is a run of its own.
 * It is a class because V8 would allocate such a literal in the old generation.
 */
export class RecordRun implements JobSource {
  /** Of the first record. */
  readonly offset: number;
  /** Grows while the batch is read. */
  count = 1;
  readonly timestamp: number;
  readonly keyHash: number;
  readonly rules: readonly RecordHeader[];
  readonly defect: RecordDefect | undefined;
  readonly #records: EncodedRecords;
  readonly #index: number;

  /** @param index of the first record in `records.bounds`. */
  constructor(records: EncodedRecords, index: number, first: Omit<JobSource, "count">, defect?: RecordDefect) {
    this.offset = first.offset;
    this.timestamp = first.timestamp;
    this.keyHash = first.keyHash;
    this.rules = first.rules;
    this.defect = defect;
    this.#records = records;
    this.#index = index;
  }

  get batch(): StoredBatch {
    return this.#records.batch;
  }

  /** The offset after the last record. */
  get end(): number {
    return this.offset + this.count;
  }

  /** About what the records add to a batch. */
  get sizeBytes(): number {
    return this.#bytesOf(this.offset, this.count);
  }

  /** How many records from `offset` on fit in both limits. */
  countWithin(offset: number, countMax: number, bytesMax: number): number {
    const limit = Math.min(countMax, this.end - offset);
    if (this.#bytesOf(offset, limit) <= bytesMax) return limit;
    let count = 0;
    while (this.#bytesOf(offset, count + 1) <= bytesMax) count += 1;
    return count;
  }

  /** The records in [offset, end), of which there must be one. */
  slice(offset: number, end: number): RecordRun {
    if (offset === this.offset && end >= this.end) return this;
    const { timestamp, keyHash, rules } = this;
    const first = { offset, timestamp, keyHash, rules };
    const run = new RecordRun(this.#records, this.#index + offset - this.offset, first, this.defect);
    run.count = Math.min(end, this.end) - offset;
    return run;
  }

  /** One run per record. */
  split(): RecordRun[] {
    const runs: RecordRun[] = [];
    for (let offset = this.offset; offset < this.end; offset += 1) runs.push(this.slice(offset, offset + 1));
    return runs;
  }

  /** The first record, in memory of its own. */
  copy(): RecordRun {
    const { offset, timestamp, keyHash } = this;
    const copyOf = (bytes: Uint8Array) => new Uint8Array(bytes);
    const bytes = copyOf(this.#records.bytes.subarray(this.#boundOf(offset), this.#boundOf(offset + 1)));
    const rules = this.rules.map(({ key, value }) => ({ key, value: value && copyOf(value) }));
    const records = { batch: noBatch, bytes, bounds: [0, bytes.length] };
    return new RecordRun(records, 0, { offset, timestamp, keyHash, rules }, this.defect);
  }

  /** A record's key, value and headers, as encoded. */
  encodedContent(offset: number): Uint8Array {
    return encodedContentAt(this.#records.bytes, this.#boundOf(offset));
  }

  /** Decodes a record. It has no headers if they exceed `jobHeadersMax`. */
  record(offset: number = this.offset): LogRecord {
    const { key, value, headers } = decodeContent(this.encodedContent(offset), jobHeadersMax);
    return { offset, timestamp: this.timestamp, key, value, headers };
  }

  #boundOf(offset: number): number {
    return this.#records.bounds[this.#index + offset - this.offset]!;
  }

  #bytesOf(offset: number, count: number): number {
    return this.#boundOf(offset + count) - this.#boundOf(offset) + count * slackBytes;
  }
}
