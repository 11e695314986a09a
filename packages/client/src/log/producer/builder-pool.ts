// Pools batch builders, and gives them pooled buffers to build in. The transport retains such a buffer instead of
// copying it, so a record is copied once on its way to the socket.

import type { Compression } from "@varve/model";
import { BatchBuilder, type BatchLimits, type BufferAllocator, batchHeaderBytes } from "@varve/record";
import { release, slabs } from "@varve/runtime";

const spareBuildersMax = 32;
/** A builder's initial buffer size, unless the target batch size is smaller. */
const firstBufferBytesMax = 65_536;
/**
 * A builder's initial buffer size while more builders are in use than the pool keeps. It is small, so that one
 * record each for many partitions needs no large pooled buffers.
 */
const smallBufferBytes = 1_024;
const allocator: BufferAllocator = { take: (length) => slabs.take(length), release };

export class BuilderPool {
  readonly #limits: BatchLimits;
  readonly #compression: Compression;
  readonly #firstBufferBytes: number;
  readonly #spare: BatchBuilder[] = [];
  /**
   * The batch builders that were created without a size limit, for oversized groups of records that must share a
   * batch. They must not return to the pool.
   */
  readonly #unlimited = new WeakSet<BatchBuilder>();
  #inUse = 0;

  constructor(limits: BatchLimits, compression: Compression) {
    this.#limits = limits;
    this.#compression = compression;
    this.#firstBufferBytes = Math.min(limits.bytesTarget, firstBufferBytesMax);
  }

  /**
   * Takes a builder from the pool for a new batch.
   * @param previousBytes the size of the partition's previous unsent batch. If that was over half full, the new
   * builder gets a full-size buffer at once.
   */
  take(previousBytes = 0): BatchBuilder {
    const { bytesTarget } = this.#limits;
    this.#inUse += 1;
    const builder = this.#spare.pop() ?? this.#create();
    if (previousBytes * 2 > bytesTarget && previousBytes <= bytesTarget) builder.reserve(bytesTarget);
    return builder;
  }

  /** Whether records of this size fit into a batch that has `usedBytes`. */
  fits(bytes: number, usedBytes: number = batchHeaderBytes): boolean {
    return usedBytes + bytes <= Math.min(this.#limits.bytesTarget, this.#limits.bytesMax);
  }

  /**
   * Returns a batch builder that can hold `bytes` of records which must share a batch, even if that exceeds the
   * target batch size.
   */
  takeWhole(bytes: number): BatchBuilder {
    if (this.fits(bytes)) return this.take();
    this.#inUse += 1;
    const builder = new BatchBuilder({ bytesTarget: Infinity, bytesMax: Infinity }, this.#compression);
    this.#unlimited.add(builder);
    return builder;
  }

  /** Returns a sent batch's buffer to the buffer pool. It is reused once the transport has released it too. */
  recycle(batch: Uint8Array): void {
    release(batch);
  }

  /** Returns a builder to the pool. One that still holds records is discarded. */
  put(builder: BatchBuilder): void {
    this.#inUse -= 1;
    if (this.#unlimited.has(builder)) return;
    if (builder.recordCount === 0 && this.#spare.length < spareBuildersMax) this.#spare.push(builder);
  }

  /** The memory that an open batch occupies, within a factor of two. Its buffer may be mostly unused. */
  heldBytes(builder: BatchBuilder): number {
    return Math.max(
      Math.min(builder.capacityBytes, this.#firstBufferBytes),
      builder.sizeBytes,
      Math.min(builder.capacityBytes, this.#limits.bytesTarget) >> 1,
    );
  }

  #create(): BatchBuilder {
    const builder = new BatchBuilder(this.#limits, this.#compression, allocator);
    if (this.#inUse > spareBuildersMax)
      builder.provide(new Uint8Array(Math.min(smallBufferBytes, this.#firstBufferBytes)));
    return builder;
  }
}
