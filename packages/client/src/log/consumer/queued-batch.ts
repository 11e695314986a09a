// A fetched batch that waits for the application. Small batches that follow it in its partition
// join it meanwhile, so that a slow handler gets all that has arrived in one call.

import { ConsumedBatch, deliveryBytesMax } from "./consumed-batch.ts";
import type { OffsetAndEpoch, PartitionPosition } from "./position.ts";
import type { ResponseLease } from "./response-lease.ts";

/** Merging copies, so a fetched batch of this size is delivered on its own. */
const largeBytesMin = 131_072;

export interface FetchedBatch {
  readonly position: PartitionPosition;
  readonly batch: ConsumedBatch;
  readonly held: ResponseLease;
  /** The offset and leader epoch of the last record that was fetched before this batch. */
  readonly fetchedBefore: OffsetAndEpoch | undefined;
}

export class QueuedBatch {
  readonly kind = "batch";
  readonly position: PartitionPosition;
  /** The earliest of the merged batches. */
  readonly first: FetchedBatch;
  /**
   * Whether this batch continues the previous one. A fetched batch that would decompress to too many bytes is
   * delivered in several parts.
   */
  readonly isLaterPart: boolean;
  readonly #parts: FetchedBatch[];
  #bytes: number;
  #decompressedBytes: number | undefined;

  constructor(first: FetchedBatch, isLaterPart: boolean) {
    this.position = first.position;
    this.first = first;
    this.isLaterPart = isLaterPart;
    this.#parts = [first];
    this.#bytes = first.batch.byteLength;
  }

  /**
   * Adds the partition's next batch, if the result is one that a single fetch could have returned.
   * @returns false if the batch must be delivered separately.
   */
  append(next: FetchedBatch, bytesMax: number): boolean {
    const last = this.#parts.at(-1)!.batch;
    const { batch } = next;
    if (Math.max(last.byteLength, batch.byteLength) >= largeBytesMin) return false;
    if (this.#bytes + batch.byteLength > bytesMax || !ConsumedBatch.areAdjacent(last, batch)) return false;
    this.#decompressedBytes ??= ConsumedBatch.decompressedBytesOf(last);
    const decompressedBytes = this.#decompressedBytes + ConsumedBatch.decompressedBytesOf(batch);
    if (decompressedBytes > deliveryBytesMax) return false;
    this.#parts.push(next);
    this.#bytes += batch.byteLength;
    this.#decompressedBytes = decompressedBytes;
    return true;
  }

  /** Builds the batch for the application. */
  merge(): ConsumedBatch {
    return this.#parts.length === 1 ? this.first.batch : ConsumedBatch.concat(this.#parts.map(({ batch }) => batch));
  }

  /** Returns the bytes to the partition's prefetch limit and the stream's window. Call it once. */
  free(): void {
    this.position.bufferedBytes -= this.#bytes;
    for (const { held } of this.#parts) held.release();
  }
}
