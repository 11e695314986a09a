// Collects the record batches of one backup object (a chunk) as views of the responses in which they arrived,
// without a copy.

import { type Compression, invariant, type Offset } from "@varve/model";
import {
  baseOffsetOf,
  batchSize,
  checksummedAt,
  crc32c,
  crcOf,
  joinedCrc32c,
  lastOffsetOf,
  leaderEpochOf,
} from "@varve/record";
import { retain } from "@varve/runtime";
import type { Chunk } from "./chunk.ts";

export interface BuiltChunk {
  readonly chunk: Chunk;
  /** The bytes of the backup object, in order. The owner releases each buffer. */
  readonly parts: readonly Uint8Array[];
  /** The CRC-32C of each buffer in `parts`. */
  readonly checksums: readonly number[];
}

/** Adjacent record batches within one read response: the bytes [start, end) of `source`. */
interface AdjacentBatches {
  readonly source: Uint8Array;
  readonly start: number;
  end: number;
  batchCount: number;
}

/** Combining two CRCs costs about as much as computing the CRC of this many bytes. */
const joinCostBytes = 16_384;

export class ChunkBuilder {
  /** The total size of the record batches that have been added to this backup object. */
  bytes = 0;
  readonly #runs: AdjacentBatches[] = [];
  /** The byte position of the most recently added batch in its source buffer. */
  #lastAt = 0;

  /** The offset of the first batch that was added. The builder must not be empty. */
  get baseOffset(): Offset {
    const { source, start } = this.#runs[0]!;
    return baseOffsetOf(source, start) as Offset;
  }

  /**
   * Adds the verified record batch at byte position `at`, and retains `source`. The batch must follow the one
   * added before.
   */
  add(source: Uint8Array, at: number): void {
    if (this.#runs.at(-1)?.source !== source) {
      retain(source);
      this.#runs.push({ source, start: at, end: at, batchCount: 0 });
    }
    const run = this.#runs.at(-1)!;
    invariant(at === run.end, "a chunk skips or repeats bytes of a response");
    const size = batchSize(source, at);
    run.end += size;
    run.batchCount += 1;
    this.bytes += size;
    this.#lastAt = at;
  }

  /**
   * Completes the backup object, which must have a batch.
   * @param previous the checksum of the object that precedes it; see `Chunk.previous`.
   */
  finish(previous: number | undefined, compression: Compression): BuiltChunk {
    const parts = this.#runs.map(({ source, start, end }) => source.subarray(start, end));
    const checksums = this.#runs.map((run) => checksumOf(run, compression));
    const last = this.#runs.at(-1)!.source;
    const chunk: Chunk = {
      baseOffset: this.baseOffset,
      endOffset: (lastOffsetOf(last, this.#lastAt) + 1) as Offset,
      bytes: this.bytes,
      checksum: checksums.reduce((joined, next, at) => joinedCrc32c(joined, next, parts[at]!.length)),
      lastEpoch: leaderEpochOf(last, this.#lastAt),
      lastCrc: crcOf(last, this.#lastAt) >>> 0,
      previous,
    };
    return { chunk, parts, checksums };
  }
}

/**
 * Computes the CRC-32C of verified batches. For large batches, combines the CRCs in their headers
 * instead of reading every byte.
 */
function checksumOf({ source, start, end, batchCount }: AdjacentBatches, compression: Compression): number {
  if (end - start < batchCount * joinCostBytes) return crc32c(source, start, end, compression) >>> 0;
  let checksum = 0;
  for (let at = start; at < end; at += batchSize(source, at)) {
    checksum = joinedCrc32c(checksum, crc32c(source, at, at + checksummedAt, compression) >>> 0, checksummedAt);
    checksum = joinedCrc32c(checksum, crcOf(source, at) >>> 0, batchSize(source, at) - checksummedAt);
  }
  return checksum;
}
