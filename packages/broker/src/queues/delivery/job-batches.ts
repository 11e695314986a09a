// Builds the batches of an acquire response. A stored batch goes out as it is if the worker accepts
// that and has acquired most of it. Other records are copied into new batches.

import type { Codec, Compression } from "@varve/model";
import {
  attributesOf,
  BatchBuilder,
  baseOffsetOf,
  batchHeaderBytes,
  codecOf,
  lastOffsetOf,
  stampBatch,
} from "@varve/record";
import type { RecordRun } from "../reading/record-run.ts";

/**
 * The fraction of a stored batch's uncompressed bytes that a worker must have acquired to get the batch
 * as it is. The worker discards the other records, so sending them wastes bandwidth.
 */
const acquiredShareMin = 0.75;
const unlimited = { bytesTarget: Number.MAX_SAFE_INTEGER, bytesMax: Number.MAX_SAFE_INTEGER };

/** Builds the record batches of one acquire response. Its partitions share one instance, and so one byte limit. */
export class JobBatches {
  readonly #compression: Compression;
  readonly #storedCodecs: readonly Codec[];
  #spareBytes: number;

  /** @param spareBytes how much the response may grow beyond the acquired records. */
  constructor(compression: Compression, storedCodecs: readonly Codec[], spareBytes: number) {
    this.#compression = compression;
    this.#storedCodecs = storedCodecs;
    this.#spareBytes = Math.max(0, spareBytes);
  }

  /**
   * Puts one partition's acquired records into batches.
   * @param runs the records, in ascending order of offsets.
   * @param leaderEpoch the epoch to stamp on newly encoded batches.
   * @returns buffers of whole batches, in which no offset appears twice.
   */
  chunksOf(runs: readonly RecordRun[], leaderEpoch: number): Uint8Array[] {
    const chunks: Uint8Array[] = [];
    let pending = 0;
    for (let start = 0, end = 0; start < runs.length; start = end) {
      const { batch } = runs[start]!;
      while (runs[end]?.batch === batch) end += 1;
      if (!this.#admitStored(runs, start, end)) continue;
      if (pending < start) this.#encode(runs.slice(pending, start), leaderEpoch, chunks);
      append(chunks, batch.bytes);
      pending = end;
    }
    if (pending < runs.length) this.#encode(runs.slice(pending), leaderEpoch, chunks);
    return chunks;
  }

  /**
   * Decides whether to send the batch that holds `runs[start]` to `runs[end - 1]` as it is stored. If so,
   * deducts the bytes beyond the acquired records from the response's spare bytes.
   */
  #admitStored(runs: readonly RecordRun[], start: number, end: number): boolean {
    const { bytes, recordsBytes } = runs[start]!.batch;
    if (recordsBytes === undefined || !this.#storedCodecs.includes(codecOf(attributesOf(bytes, 0)))) return false;
    // Jobs of one batch can come from two reads, and compaction may have rewritten it in between.
    if (start > 0 && runs[start - 1]!.end > baseOffsetOf(bytes, 0)) return false;
    if (end < runs.length && runs[end]!.offset <= lastOffsetOf(bytes, 0)) return false;
    let acquiredBytes = 0;
    for (let at = start; at < end; at += 1) acquiredBytes += runs[at]!.sizeBytes;
    const excessBytes = bytes.length - acquiredBytes;
    if (acquiredBytes < recordsBytes * acquiredShareMin || excessBytes > this.#spareBytes) return false;
    this.#spareBytes -= excessBytes;
    return true;
  }

  /** Adds one uncompressed batch per range of consecutive offsets. */
  #encode(runs: readonly RecordRun[], leaderEpoch: number, chunks: Uint8Array[]): void {
    for (let at = 0; at < runs.length; ) {
      const { offset: baseOffset, sizeBytes } = runs[at]!;
      let end = at + 1;
      let capacity = batchHeaderBytes + sizeBytes;
      for (; runs[end]?.offset === runs[end - 1]!.end; end += 1) capacity += runs[end]!.sizeBytes;
      const builder = new BatchBuilder(unlimited, this.#compression);
      builder.provide(new Uint8Array(capacity));
      while (at < end && appendRun(builder, runs[at]!)) at += 1;
      const batch = builder.finish();
      stampBatch(batch, 0, baseOffset, leaderEpoch);
      chunks.push(batch);
    }
  }
}

/**
 * Appends a run's records to a batch.
 * @returns false, and adds nothing, if their timestamp is too far from the batch's to be encoded.
 */
function appendRun(builder: BatchBuilder, run: RecordRun): boolean {
  for (let offset = run.offset; offset < run.end; offset += 1)
    if (!builder.appendEncoded(run.timestamp, run.encodedContent(offset))) return false;
  return true;
}

/** Adds a batch to `chunks`. If it directly follows the last chunk in memory, extends that chunk instead. */
function append(chunks: Uint8Array[], batch: Uint8Array): void {
  const last = chunks.at(-1);
  if (last?.buffer !== batch.buffer || last.byteOffset + last.length !== batch.byteOffset) chunks.push(batch);
  else chunks[chunks.length - 1] = new Uint8Array(last.buffer, last.byteOffset, last.length + batch.length);
}
