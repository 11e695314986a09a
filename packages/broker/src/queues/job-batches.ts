// Builds the batches of an acquire response. A stored batch goes out as it is if the worker accepts
// that and has acquired most of it. Other records are encoded again.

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
import type { JobRecord } from "./job-record.ts";

/** Of a stored batch's uncompressed bytes. The rest is sent in vain, and again for the next worker. */
const acquiredShareMin = 0.75;

/** Shared by the partitions of one response. */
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
   * @param records ascending.
   * @param leaderEpoch for the batches that are encoded here.
   * @returns chunks of whole batches, in which no offset appears twice.
   */
  chunksOf(records: readonly JobRecord[], leaderEpoch: number): Uint8Array[] {
    const chunks: Uint8Array[] = [];
    let pending = 0;
    for (let start = 0, end = 0; start < records.length; start = end) {
      const { batch } = records[start]!;
      while (records[end]?.batch === batch) end += 1;
      if (!this.#admitStored(records, start, end)) continue;
      this.#encode(records.slice(pending, start), leaderEpoch, chunks);
      append(chunks, batch.bytes);
      pending = end;
    }
    this.#encode(records.slice(pending), leaderEpoch, chunks);
    return chunks;
  }

  /** Whether to send the batch of the records in [start, end) as it is stored. If so, deducts its excess. */
  #admitStored(records: readonly JobRecord[], start: number, end: number): boolean {
    const { bytes, recordsBytes } = records[start]!.batch;
    if (recordsBytes === undefined || !this.#storedCodecs.includes(codecOf(attributesOf(bytes, 0)))) return false;
    // Jobs of one batch can come from two reads, and compaction may have rewritten it in between.
    if (start > 0 && records[start - 1]!.offset >= baseOffsetOf(bytes, 0)) return false;
    if (end < records.length && records[end]!.offset <= lastOffsetOf(bytes, 0)) return false;
    let acquiredBytes = 0;
    for (let at = start; at < end; at += 1) acquiredBytes += records[at]!.sizeBytes;
    const excessBytes = bytes.length - acquiredBytes;
    if (acquiredBytes < recordsBytes * acquiredShareMin || excessBytes > this.#spareBytes) return false;
    this.#spareBytes -= excessBytes;
    return true;
  }

  /** Adds one uncompressed batch per run of consecutive offsets. */
  #encode(records: readonly JobRecord[], leaderEpoch: number, chunks: Uint8Array[]): void {
    const unlimited = Number.MAX_SAFE_INTEGER;
    for (let at = 0; at < records.length; ) {
      const baseOffset = records[at]!.offset;
      let end = at;
      let capacity = batchHeaderBytes;
      for (; records[end]?.offset === baseOffset + end - at; end += 1) capacity += records[end]!.sizeBytes;
      const builder = new BatchBuilder({ bytesTarget: unlimited, bytesMax: unlimited }, this.#compression);
      builder.provide(new Uint8Array(capacity));
      for (; at < end; at += 1) {
        const { timestamp, key, value, headers } = records[at]!;
        if (!builder.append(timestamp, key, value, headers)) break;
      }
      const batch = builder.finish();
      stampBatch(batch, 0, baseOffset, leaderEpoch);
      chunks.push(batch);
    }
  }
}

/** Extends the last chunk if the batch follows it in memory. */
function append(chunks: Uint8Array[], batch: Uint8Array): void {
  const last = chunks.at(-1);
  if (last?.buffer !== batch.buffer || last.byteOffset + last.length !== batch.byteOffset) chunks.push(batch);
  else chunks[chunks.length - 1] = new Uint8Array(last.buffer, last.byteOffset, last.length + batch.length);
}
