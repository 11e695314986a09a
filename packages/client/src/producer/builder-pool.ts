// Pools batch builders and their buffers, to avoid an allocation per batch.

import type { Compression } from "@varve/model";
import { BatchBuilder, type BatchLimits, type SpareBuffers } from "@varve/record";

const spareBuildersMax = 32;
const spareArraysMax = 64;
/** Bounds the pooled buffers that have grown past their initial size. */
const spareGrownBytesMax = 8_388_608;
/** A builder's initial buffer size, unless the target batch size is smaller. */
const firstArrayBytesMax = 65_536;

export class BuilderPool {
  readonly #limits: BatchLimits;
  readonly #compression: Compression;
  readonly #firstArrayBytes: number;
  readonly #spare: BatchBuilder[] = [];
  readonly #arrays: Uint8Array[] = [];
  readonly #grown: Uint8Array[] = [];
  #grownBytes = 0;
  readonly #spares: SpareBuffers = {
    take: (bytesMin) => this.#takeArray(bytesMin),
    recycle: (bytes) => this.recycle(bytes),
  };

  constructor(limits: BatchLimits, compression: Compression) {
    this.#limits = limits;
    this.#compression = compression;
    this.#firstArrayBytes = Math.min(limits.bytesTarget, firstArrayBytesMax);
  }

  take(): BatchBuilder {
    const builder = this.#spare.pop() ?? new BatchBuilder(this.#limits, this.#compression, this.#spares);
    const array = this.#arrays.at(-1);
    if (array !== undefined && builder.provide(array)) this.#arrays.pop();
    return builder;
  }

  /** Reuses the batch's buffer. Nothing may read `batch` afterwards. */
  recycle(batch: Uint8Array): void {
    const { buffer, byteOffset } = batch;
    const size = buffer.byteLength;
    if (byteOffset !== 0 || size < this.#firstArrayBytes || size > this.#limits.bytesTarget) return;
    if (size === this.#firstArrayBytes) {
      if (this.#arrays.length < spareArraysMax) this.#arrays.push(new Uint8Array(buffer));
    } else if (this.#grownBytes + size <= spareGrownBytesMax) {
      this.#grown.push(new Uint8Array(buffer));
      this.#grownBytes += size;
    }
  }

  /** Returns a builder to the pool. One that still holds records is discarded. */
  put(builder: BatchBuilder): void {
    if (builder.recordCount === 0 && this.#spare.length < spareBuildersMax) this.#spare.push(builder);
  }

  /** The memory that an open batch occupies, within a factor of two. A recycled buffer may be mostly unused. */
  heldBytes(builder: BatchBuilder): number {
    return Math.max(
      this.#firstArrayBytes,
      builder.sizeBytes,
      Math.min(builder.capacityBytes, this.#limits.bytesTarget) >> 1,
    );
  }

  #takeArray(bytesMin: number): Uint8Array | undefined {
    if (bytesMin <= this.#firstArrayBytes) return this.#arrays.pop();
    const array = this.#grown.pop();
    this.#grownBytes -= array?.length ?? 0;
    // One that is too small is dropped, so that the pool converges on the size in demand.
    return array !== undefined && array.length >= bytesMin ? array : undefined;
  }
}
