// Divides a segment into blocks while it is being uploaded.

import { type Compression, invariant, type Offset } from "@varve/model";
import { batchSize, crc32c, joinedCrc32c, lastOffsetOf, maxTimestampOf } from "@varve/record";
import type { Block } from "./sidecar.ts";

export class BlockIndexer {
  readonly #compression: Compression;
  readonly #targetBytes: number;
  readonly #blocks: Block[] = [];
  #position = 0;
  #bytes = 0;
  #endOffset = 0;
  #maxTimestampMs = -1;
  #checksum = 0;

  /**
   * Creates the indexer that divides a segment into blocks (checksummed ranges of whole batches) while it is
   * uploaded.
   * @param targetBytes a block is longer only if it holds a single batch.
   */
  constructor(compression: Compression, targetBytes: number) {
    this.#compression = compression;
    this.#targetBytes = targetBytes;
  }

  /**
   * Adds the next chunk of the segment that is being uploaded to its index of blocks.
   * @param chunk whole batches that follow those added before.
   * @returns the chunk's CRC-32C.
   */
  add(chunk: Uint8Array): number {
    let checksum = 0;
    let summed = 0;
    let at = 0;
    while (at < chunk.length) {
      const size = batchSize(chunk, at);
      invariant(size > 0 && at + size <= chunk.length, "an upload's chunk does not hold whole batches");
      if (this.#bytes + size > this.#targetBytes) {
        checksum = joinedCrc32c(checksum, this.#sum(chunk, summed, at), at - summed);
        summed = at;
        this.#closeBlock();
      }
      this.#bytes += size;
      this.#endOffset = lastOffsetOf(chunk, at) + 1;
      this.#maxTimestampMs = Math.max(this.#maxTimestampMs, maxTimestampOf(chunk, at));
      at += size;
    }
    return joinedCrc32c(checksum, this.#sum(chunk, summed, at), at - summed);
  }

  finish(): readonly Block[] {
    this.#closeBlock();
    return this.#blocks;
  }

  /**
   * Adds a range of the chunk to the open block's checksum.
   * @returns the range's own checksum.
   */
  #sum(chunk: Uint8Array, from: number, to: number): number {
    const checksum = crc32c(chunk, from, to, this.#compression);
    this.#checksum = joinedCrc32c(this.#checksum, checksum, to - from);
    return checksum;
  }

  #closeBlock(): void {
    if (this.#bytes === 0) return;
    this.#blocks.push({
      position: this.#position,
      bytes: this.#bytes,
      endOffset: this.#endOffset as Offset,
      maxTimestampMs: this.#maxTimestampMs,
      checksum: this.#checksum,
    });
    this.#position += this.#bytes;
    this.#bytes = 0;
    this.#maxTimestampMs = -1;
    this.#checksum = 0;
  }
}
