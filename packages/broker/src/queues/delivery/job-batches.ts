// Builds the batches of an acquire response. A stored batch goes out as it is if the worker accepts
// that and has acquired most of it. Other records go out in new batches.

import { type Codec, type Compression, queueHeaders } from "@varve/model";
import {
  attributesOf,
  BatchBuilder,
  baseOffsetOf,
  batchHeaderBytes,
  codecOf,
  lastOffsetOf,
  stampBatch,
  subsetHeader,
} from "@varve/record";
import { joinAndRelease, keep, release, retain, slabBytesMin, slabs } from "@varve/runtime";
import type { LockedRange, RecordRun } from "../records/record-run.ts";

/**
 * The fraction of a stored batch's uncompressed bytes that a worker must have acquired to get the batch
 * as it is. The worker discards the other records, so sending them wastes bandwidth.
 */
const acquiredShareMin = 0.75;
const unlimited = { bytesTarget: Number.MAX_SAFE_INTEGER, bytesMax: Number.MAX_SAFE_INTEGER };

/**
 * How acquired records reach a worker: in their whole stored batch, as a slice of that batch behind a new header,
 * or encoded one by one into a new batch. Each form costs the broker more than the one before.
 */
type BatchForm = "stored" | "slice" | "encoded";

/** Builds the record batches of one acquire response. Its partitions share one instance, and so one byte limit. */
export class JobBatches {
  readonly #compression: Compression;
  readonly #storedCodecs: readonly Codec[];
  readonly #splitsBatches: boolean;
  #spareBytes: number;

  /**
   * Starts building the record batches of one acquire response.
   * @param storedCodecs the compression codecs with which a batch may be sent as the log stores it.
   * @param spareBytes how many extra bytes may be spent on sending stored batches whole, including
   *   records that the worker has not acquired.
   * @param splitsBatches whether one batch may be spread over several of the response's buffers.
   */
  constructor(compression: Compression, storedCodecs: readonly Codec[], spareBytes: number, splitsBatches = false) {
    this.#splitsBatches = splitsBatches;
    this.#compression = compression;
    this.#storedCodecs = storedCodecs;
    this.#spareBytes = Math.max(0, spareBytes);
  }

  /**
   * Puts one partition's acquired records into batches.
   * @param ranges the jobs, in ascending order of offsets.
   * @param leaderEpoch the epoch to stamp on newly encoded batches.
   * @returns buffers with the batches, in which no offset appears twice. The caller must release each
   *   buffer, so that the buffer pool can reuse it.
   */
  chunksOf(ranges: readonly LockedRange[], leaderEpoch: number): Uint8Array[] {
    const chunks: Uint8Array[] = [];
    if (ranges.some(({ reopenedEpoch }) => reopenedEpoch !== undefined)) {
      for (const { recordRuns, reopenedEpoch } of ranges)
        this.#encode(recordRuns, reopenedEpoch ?? leaderEpoch, chunks, reopenedEpoch ? appendReopened : appendRun);
      return chunks.map(withoutPinning);
    }
    const runs = ranges.length === 1 ? ranges[0]!.recordRuns : ranges.flatMap(({ recordRuns }) => recordRuns);
    let pending = 0;
    for (let start = 0, end = 0; start < runs.length; start = end) {
      const { batch } = runs[start]!;
      while (runs[end]?.batch === batch) end += 1;
      const form = this.#chooseForm(runs, start, end);
      if (form === "encoded") continue;
      if (pending < start) this.#encode(runs.slice(pending, start), leaderEpoch, chunks);
      if (form === "stored") append(chunks, batch.bytes);
      else this.#addSlice(runs[start]!, runs[end - 1]!, chunks);
      pending = end;
    }
    if (pending < runs.length) this.#encode(runs.slice(pending), leaderEpoch, chunks);
    return chunks.map(withoutPinning);
  }

  /**
   * Chooses the {@link BatchForm} of the acquired records in `runs[start]` to `runs[end - 1]`, which come
   * from one batch. A whole batch can include records that were not acquired, whose size is deducted from
   * `#spareBytes`.
   */
  #chooseForm(runs: readonly RecordRun[], start: number, end: number): BatchForm {
    const { bytes, recordsBytes } = runs[start]!.batch;
    if (recordsBytes === undefined) return "encoded";
    const codec = codecOf(attributesOf(bytes, 0));
    if (!this.#storedCodecs.includes(codec)) return "encoded";
    // Jobs of one batch can come from two reads, and compaction may have rewritten it in between.
    if (start > 0 && runs[start - 1]!.end > baseOffsetOf(bytes, 0)) return "encoded";
    if (end < runs.length && runs[end]!.offset <= lastOffsetOf(bytes, 0)) return "encoded";
    let acquiredBytes = 0;
    let isConsecutive = true;
    for (let at = start; at < end; at += 1) {
      acquiredBytes += runs[at]!.sizeBytes;
      isConsecutive &&= at === start || runs[at]!.offset === runs[at - 1]!.end;
    }
    const excessBytes = bytes.length - acquiredBytes;
    if (acquiredBytes < recordsBytes * acquiredShareMin || excessBytes > this.#spareBytes)
      return codec === "none" && isConsecutive && acquiredBytes >= slabBytesMin ? "slice" : "encoded";
    this.#spareBytes -= excessBytes;
    return "stored";
  }

  /** Adds a batch with the consecutive records from `first` to `last`, without decoding any of them. */
  #addSlice(first: RecordRun, last: RecordRun, chunks: Uint8Array[]): void {
    const records = first.encodedThrough(last);
    const header = subsetHeader(first.batch.bytes, records, last.end - first.offset, last.end - 1, this.#compression);
    retain(records);
    if (this.#splitsBatches) chunks.push(header, records);
    else chunks.push(joinAndRelease([header, records]));
  }

  /** Adds one uncompressed batch per range of consecutive offsets. */
  #encode(runs: readonly RecordRun[], leaderEpoch: number, chunks: Uint8Array[], add = appendRun): void {
    for (let at = 0; at < runs.length;) {
      const { offset: baseOffset, sizeBytes } = runs[at]!;
      let end = at + 1;
      let capacity = batchHeaderBytes + sizeBytes;
      for (; runs[end]?.offset === runs[end - 1]!.end; end += 1) capacity += runs[end]!.sizeBytes;
      const builder = new BatchBuilder(unlimited, this.#compression);
      builder.provide(slabs.take(capacity));
      while (at < end && add(builder, runs[at]!)) at += 1;
      const batch = builder.finish();
      stampBatch(batch, 0, baseOffset, leaderEpoch);
      chunks.push(batch);
    }
  }
}

/**
 * Returns `chunk`, or a copy if `chunk` is a small part of a pooled buffer, so that the pool can reuse
 * the buffer.
 */
function withoutPinning(chunk: Uint8Array): Uint8Array {
  const kept = keep(chunk);
  release(chunk);
  return kept;
}

/**
 * Appends consecutive records that share a timestamp to a batch.
 * @returns false, and adds nothing, if their timestamp is too far from the batch's to be encoded.
 */
function appendRun(builder: BatchBuilder, run: RecordRun): boolean {
  for (let offset = run.offset; offset < run.end; offset += 1)
    if (!builder.appendEncoded(run.timestamp, run.encodedContent(offset))) return false;
  return true;
}

/** Appends a reopened job without its expiry time, for which a worker would hand it back again and again. */
function appendReopened(builder: BatchBuilder, run: RecordRun): boolean {
  const { timestamp, key, value, headers } = run.record();
  const kept = headers.filter((header) => header.key !== queueHeaders.expiresAt);
  return kept.length === headers.length ? appendRun(builder, run) : builder.append(timestamp, key, value, kept);
}

/**
 * Adds a batch to a response's `chunks`, and keeps its pooled buffer from being reused. If it directly
 * follows the last chunk in memory, extends that chunk instead.
 */
function append(chunks: Uint8Array[], batch: Uint8Array): void {
  const last = chunks.at(-1);
  if (last?.buffer !== batch.buffer || last.byteOffset + last.length !== batch.byteOffset) {
    retain(batch);
    chunks.push(batch);
  } else chunks[chunks.length - 1] = new Uint8Array(last.buffer, last.byteOffset, last.length + batch.length);
}
