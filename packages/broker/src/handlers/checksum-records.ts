// Checksums a range of a local replica, so that an operator can verify that replicas match.

import type { RangeChecksum, ReplicaRange } from "@varve/api";
import { ClusterError, type Compression, errorOf, type NodeId, type Offset, type Steps } from "@varve/model";
import {
  attributesOf,
  baseOffsetOf,
  batchHeaderBytes,
  batchSize,
  crc32c,
  isControl,
  lastOffsetOf,
  RecordReader,
} from "@varve/record";
import { runInSteps, TimeSlicer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { unreadable } from "../local-logs/unreadable.ts";

/**
 * The most log bytes that one checksum response covers. The boundary depends only on the batches, so all replicas
 * agree.
 */
export const checksumBytesMax = 16_777_216;
/** The size of each log read for a checksum. Other requests run between reads. */
const readBytes = 1_048_576;

/**
 * Computes a checksum over a range of a local replica, so that replicas can be compared. Implements
 * `ClusterApi.checksumRecords`.
 */
export async function checksumRecords(
  { nodeId, partitions, compression, clock }: BrokerContext,
  brokerId: NodeId,
  { id, from, below }: ReplicaRange,
  signal: AbortSignal,
): Promise<RangeChecksum> {
  if (brokerId !== nodeId) throw new ClusterError("INVALID_REQUEST", `this is broker ${nodeId}, not ${brokerId}`);
  const partition = partitions.get(id);
  if (partition === undefined) throw errorOf(partitions.missing(id));
  const name = `${partition.topicName}-${id.partition}`;
  const { cleanedOffset } = partition.log.cleaning;
  const chain = new ChecksumChain(compression);
  const slicer = new TimeSlicer(clock);
  let sum: Sum = { checksum: 0, byteLength: 0 };
  let firstOffset = Number.POSITIVE_INFINITY;
  let nextOffset = from;
  const result = (): RangeChecksum => {
    const { targetOffset } = partition.log.cleaning;
    if (firstOffset >= targetOffset) return { ...sum, nextOffset };
    if (targetOffset === cleanedOffset) return { ...sum, nextOffset, cleanedOffset };
    throw new ClusterError("OFFSET_NOT_AVAILABLE", `${name}: compaction is in progress`);
  };
  while (nextOffset < below) {
    signal.throwIfAborted();
    // Bypass the cache, which would hide corruption on disk.
    const read = await partition.log.readStored(nextOffset, readBytes, below).catch(unreadable);
    if ("code" in read) throw errorOf(read);
    if (read.kind === "damaged") throw new ClusterError("CORRUPT_MESSAGE", `${name}: ${read.error.message}`);
    if (read.kind === "out-of-range")
      throw new ClusterError(
        "OFFSET_OUT_OF_RANGE",
        `${name}: asked from ${nextOffset}, this replica holds [${read.logStart}, ${read.logEnd})`,
      );
    if (read.byteLength === 0) break;
    for (const chunk of read.chunks) {
      for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
        const batch = chunk.subarray(at, at + batchSize(chunk, at));
        firstOffset = Math.min(firstOffset, baseOffsetOf(batch, 0));
        const isCleaned = baseOffsetOf(batch, 0) < cleanedOffset;
        const next: Sum = isCleaned
          ? await runInSteps(clock, chain.addRecords(sum, batch, from))
          : chain.addHeader(sum, batch);
        if (sum.byteLength > 0 && next.byteLength > Math.max(sum.byteLength, checksumBytesMax)) return result();
        sum = next;
        nextOffset = (lastOffsetOf(batch, 0) + 1) as Offset;
        if (slicer.shouldYield) await slicer.yieldNow();
      }
    }
  }
  return result();
}

type Sum = Pick<RangeChecksum, "checksum" | "byteLength">;

/** Chains checksums: each header or record is summed together with the checksum before it. */
class ChecksumChain {
  readonly #compression: Compression;
  readonly #reader: RecordReader;
  readonly #link = new Uint8Array(4 + batchHeaderBytes);
  readonly #view = new DataView(this.#link.buffer);

  constructor(compression: Compression) {
    this.#compression = compression;
    this.#reader = new RecordReader(compression);
  }

  addHeader({ checksum, byteLength }: Sum, batch: Uint8Array): Sum {
    this.#view.setUint32(0, checksum);
    this.#link.set(batch.subarray(0, batchHeaderBytes), 4);
    return { checksum: this.#compression.crc32c(this.#link), byteLength: byteLength + batch.length };
  }

  /**
   * Adds a batch's records to the checksum one by one, without tombstones. Compacted batches need this, since
   * replicas differ in their empty batches and in when tombstones expire.
   */
  *addRecords(sum: Sum, batch: Uint8Array, from: Offset): Steps<Sum> {
    const reader = this.#reader;
    if (isControl(attributesOf(batch, 0))) return sum;
    if (!(yield* reader.tryOpen(batch))) return this.addHeader(sum, batch);
    let { checksum, byteLength } = sum;
    yield* reader.scan(() => {
      // The replicas that 0.5.0 or an earlier release has compacted lack the records without a key.
      if (reader.isTombstone || reader.keyLength < 0 || reader.offset < from) return;
      const { encodedFields } = reader;
      this.#view.setUint32(0, checksum);
      this.#view.setUint32(4, crc32c(encodedFields, 0, encodedFields.length, this.#compression));
      this.#view.setFloat64(8, reader.offset);
      this.#view.setFloat64(16, reader.timestamp);
      checksum = crc32c(this.#link, 0, 24, this.#compression);
      byteLength += encodedFields.length;
    });
    return { checksum, byteLength };
  }
}
