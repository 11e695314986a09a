// Pools batch builders and their buffers, to avoid an allocation per batch.

import type { Compression } from "@varve/model";
import { BatchBuilder, type BatchLimits } from "@varve/record";

export const spareBuildersMax = 32;
export const spareArraysMax = 64;
/** A builder's initial buffer size, unless the target batch size is smaller. */
const firstArrayBytesMax = 65_536;

export class BuilderPool {
  readonly #limits: BatchLimits;
  readonly #compression: Compression;
  readonly #firstArrayBytes: number;
  readonly #spare: BatchBuilder[] = [];
  readonly #arrays: Uint8Array[] = [];

  constructor(limits: BatchLimits, compression: Compression) {
    this.#limits = limits;
    this.#compression = compression;
    this.#firstArrayBytes = Math.min(limits.bytesTarget, firstArrayBytesMax);
  }

  take(): BatchBuilder {
    const builder = this.#spare.pop() ?? new BatchBuilder(this.#limits, this.#compression);
    const array = this.#arrays.at(-1);
    if (array !== undefined && builder.provide(array)) this.#arrays.pop();
    return builder;
  }

  /** Reuses the batch's buffer. Nothing may read `batch` afterwards. */
  recycle(batch: Uint8Array): void {
    const { buffer, byteOffset } = batch;
    const fits = byteOffset === 0 && buffer.byteLength === this.#firstArrayBytes;
    if (fits && this.#arrays.length < spareArraysMax) this.#arrays.push(new Uint8Array(buffer));
  }

  /** Returns a builder to the pool. One that still holds records is discarded. */
  put(builder: BatchBuilder): void {
    if (builder.recordCount === 0 && this.#spare.length < spareBuildersMax) this.#spare.push(builder);
  }

  /** The memory that an open batch occupies, including the unused part of its initial buffer. */
  heldBytes(builder: BatchBuilder): number {
    return Math.max(this.#firstArrayBytes, builder.sizeBytes);
  }
}
