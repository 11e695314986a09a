// The records of jobs, as a leader keeps them from the read until the jobs are finished: as runs of
// stored bytes, which are decoded only for a filter or a dead letter.

import type { AcquiredRange } from "@varve/api";
import type { JobSource } from "@varve/coordinators";
import { invariant } from "@varve/model";
import { decodeContent, encodedContentAt, type LogRecord, type RecordHeader } from "@varve/record";
import { jobHeadersMax } from "../limits.ts";

/** A committed batch as the log returned it. */
export interface StoredBatch {
  readonly bytes: Uint8Array;
  /**
   * The uncompressed size of the batch's records. Undefined if the batch must not be sent whole, because
   * it is very large, has an unreadable record or was not read to its end.
   */
  recordsBytes: number | undefined;
}

/** A buffer of uncompressed records: all records of a batch, or one piece of a large batch. */
export interface EncodedRecords {
  readonly batch: StoredBatch;
  readonly bytes: Uint8Array;
  /** The position in `bytes` at which each record starts, followed by the end of the last record. */
  readonly bounds: number[];
}

/** Why no worker can receive a record. */
export interface RecordDefect {
  readonly cause: string;
  /** Whether the record's headers could not be decoded, so that no filter can be applied to it. */
  readonly isOpaque: boolean;
}

/** Consecutive jobs with the same delivery count that an acquire request has locked, with their records. */
export interface LockedRange extends AcquiredRange {
  readonly recordRuns: readonly RecordRun[];
  /** How many jobs the request had locked before this range, over all its partitions. */
  readonly jobsBefore: number;
  /** See `reopenedEpochOf`. */
  readonly reopenedEpoch: number | undefined;
}

/**
 * Bytes added to each record's estimated size, since its offset and timestamp deltas can grow in another
 * batch.
 */
const slackBytes = 8;
const noRules: readonly RecordHeader[] = [];
const noBatch: StoredBatch = { bytes: new Uint8Array(0), recordsBytes: undefined };

/**
 * Consecutive records of one batch that have the same timestamp and key, so that their jobs can be
 * handled in one step. A record is never grouped with others if it cannot be delivered, or has a header
 * that the queue acts on, such as a delay.
 */
export class RecordRun implements JobSource {
  // This is a class because V8 would allocate such an object literal in the old generation.

  /** The offset of the run's first record. */
  readonly offset: number;
  /** The number of consecutive records that this object covers. It grows while their batch is being read. */
  count = 1;
  readonly timestamp: number;
  readonly keyHash: number;
  readonly rules: readonly RecordHeader[];
  readonly defect: RecordDefect | undefined;
  readonly #records: EncodedRecords;
  readonly #index: number;

  /**
   * Starts a run with its first record.
   * @param index which record of the buffer `records` that is, counting from 0.
   */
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

  /** The estimated number of bytes that these consecutive records take in an uncompressed batch. */
  get sizeBytes(): number {
    return this.#bytesOf(this.offset, this.count);
  }

  /** How many of the run's records, from `offset` on, fit within `countMax` records and `bytesMax` bytes. */
  countWithin(offset: number, countMax: number, bytesMax: number): number {
    const limit = Math.min(countMax, this.end - offset);
    if (this.#bytesOf(offset, limit) <= bytesMax) return limit;
    let count = 0;
    while (this.#bytesOf(offset, count + 1) <= bytesMax) count += 1;
    return count;
  }

  /** Returns the run's records in [offset, end). One of them must be at `offset`, and `end` must be above it. */
  slice(offset: number, end: number): RecordRun {
    if (offset === this.offset && end >= this.end) return this;
    invariant(this.offset <= offset && offset < Math.min(end, this.end), "a slice lies outside its run of records");
    const { timestamp, keyHash, rules } = this;
    const first = { offset, timestamp, keyHash, rules };
    const run = new RecordRun(this.#records, this.#index + offset - this.offset, first, this.defect);
    run.count = Math.min(end, this.end) - offset;
    return run;
  }

  /** Splits these consecutive records into one `RecordRun` per record, without copying their bytes. */
  split(): RecordRun[] {
    const runs: RecordRun[] = [];
    for (let offset = this.offset; offset < this.end; offset += 1) runs.push(this.slice(offset, offset + 1));
    return runs;
  }

  /** Copies the run's first record into a buffer of its own, so that it does not keep a whole log read in memory. */
  copy(): RecordRun {
    const { offset, timestamp, keyHash } = this;
    const copyOf = (bytes: Uint8Array) => new Uint8Array(bytes);
    const bytes = copyOf(this.#records.bytes.subarray(this.#boundOf(offset), this.#boundOf(offset + 1)));
    const rules = this.rules.map(({ key, value }) => ({ key, value: value && copyOf(value) }));
    const records = { batch: noBatch, bytes, bounds: [0, bytes.length] };
    return new RecordRun(records, 0, { offset, timestamp, keyHash, rules }, this.defect);
  }

  /** Copies records into one buffer of their own, for delivery. The copies have no parsed queue headers (`rules`). */
  static copyAll(runs: readonly RecordRun[]): RecordRun[] {
    const bytes = new Uint8Array(runs.reduce((sum, run) => sum + run.#boundOf(run.end) - run.#boundOf(run.offset), 0));
    const records = { batch: noBatch, bytes, bounds: [0] };
    return runs.map((run) => {
      const { offset, timestamp, keyHash } = run;
      const index = records.bounds.length - 1;
      const shift = records.bounds[index]! - run.#boundOf(offset);
      bytes.set(run.encodedThrough(run), records.bounds[index]);
      for (let next = offset + 1; next <= run.end; next += 1) records.bounds.push(run.#boundOf(next) + shift);
      const copy = new RecordRun(records, index, { offset, timestamp, keyHash, rules: noRules }, run.defect);
      copy.count = run.count;
      return copy;
    });
  }

  /**
   * The encoded bytes from this object's first record through the final record of `last`, without a
   * copy.
   * @param last this object, or later records of the same uncompressed batch.
   */
  encodedThrough(last: RecordRun): Uint8Array {
    return this.#records.bytes.subarray(this.#boundOf(this.offset), last.#boundOf(last.end));
  }

  /** A record's key, value and headers, as encoded. */
  encodedContent(offset: number): Uint8Array {
    return encodedContentAt(this.#records.bytes, this.#boundOf(offset));
  }

  /** Decodes the record at `offset`. A record with more than `jobHeadersMax` headers is returned without any. */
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
