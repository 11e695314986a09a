// Allocates the memory into which readers of the tail cache copy batches. Small copies that only go to a socket share
// slabs, since a buffer of their own would cost more than the rest of the read.

import type { ReadMemory } from "@varve/model";
import { release, retain, slabBytesMin, slabs } from "@varve/runtime";

const sharedSlabBytes = 32_768;
/**
 * The most pooled buffers (slabs) that small copies of cached batches share. One unsent copy keeps a whole slab in
 * use, which its listener does not count, so this bounds the memory that stalled readers can hold.
 */
export const sharedSlabsMax = 128;

export class TailCopies {
  /** The pooled buffer (slab) into which small copies of batches go next, from the position `#end`. */
  #slab: Uint8Array | undefined;
  #end = 0;
  #slabCount = 0;

  /** Allocates memory for a copy of cached batches. The caller fills it, and releases it unless `memory` is `owned`. */
  allocate(length: number, memory: ReadMemory): Uint8Array {
    if (memory === "owned") return new Uint8Array(length);
    if (memory === "pooled" || length >= slabBytesMin) return slabs.take(length);
    if (this.#slab === undefined || this.#end + length > sharedSlabBytes) this.#replaceSlab();
    if (this.#slab === undefined) return new Uint8Array(length);
    retain(this.#slab);
    this.#end += length;
    return this.#slab.subarray(this.#end - length, this.#end);
  }

  #replaceSlab(): void {
    if (this.#slab !== undefined) release(this.#slab);
    this.#slab = undefined;
    this.#end = 0;
    if (this.#slabCount === sharedSlabsMax) return;
    this.#slabCount += 1;
    this.#slab = slabs.take(sharedSlabBytes, () => {
      this.#slabCount -= 1;
    });
  }
}
