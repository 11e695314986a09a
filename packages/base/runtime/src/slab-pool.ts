// Reusable buffers for bulk data. A new buffer per message costs page faults, and makes V8 mark the
// whole heap after every 64 MB.

import { isLeased, lease, releaseAll, retain } from "./leases.ts";
import { byteLengthOf, copyParts } from "./outgoing-message.ts";

/**
 * The range of lengths that get a pooled buffer (a slab). Shorter messages are not worth one, and longer ones are
 * too rare; both get ordinary memory.
 */
export const slabBytesMin = 16_384;
export const slabBytesMax = 8_388_608;
/** The most bytes of unused pooled buffers of one size. */
const spareBytesMax = 16_777_216;
/** Above this many unused bytes in the pool, a new buffer replaces unused ones of other sizes. */
const idleBytesMax = 4_194_304;
/**
 * The byte with which tests overwrite a released buffer. It is invalid as a batch length, a magic byte and a
 * protobuf tag.
 */
const poisonByte = 0xdf;
/** The most memory that a kept view may pin, as a multiple of its length. */
const pinFactorMax = 16;

/** An unused buffer in the pool, which the garbage collector may have freed. */
export interface SpareSlab {
  deref(): ArrayBuffer | undefined;
  /** Frees the buffer now. */
  free(): void;
}

export class SlabPool {
  /** The unused buffers, by size. Sizes and buffers are both listed with the most recently used last. */
  readonly #spares = new Map<number, SpareSlab[]>();
  #hold: ((slab: ArrayBuffer) => SpareSlab) | undefined;
  #isPoisoning = false;
  #hasFewSizes = false;
  /** The bytes of further buffers to allocate together with the first large one. */
  #reserveBytes = 0;
  #spareBytesMax = spareBytesMax;
  #idleBytesMax = idleBytesMax;
  /** The bytes of newly allocated buffers for which no unused ones have been freed yet. */
  #bytesToFree = 0;

  /**
   * Takes a reference-counted view from the pool. Its content is arbitrary, possibly another client's: fill it
   * before passing it on. If it is never released, the garbage collector frees it.
   * @param onReleased runs at the last release, if the length is one that gets a pooled buffer.
   */
  take(length: number, onReleased?: () => void): Uint8Array {
    if (length < slabBytesMin || length > slabBytesMax) return new Uint8Array(length);
    const size = slabSizeFor(length, this.#hasFewSizes);
    if (this.#isPoisoning) return poisonedSlab(size, onReleased).subarray(0, length);
    const spares = this.#spares.get(size) ?? [];
    this.#spares.delete(size);
    this.#spares.set(size, spares);
    if (this.#reserveBytes > 0 && size >= slabBytesMax / 2) this.#reserve(spares, size);
    let slab: ArrayBuffer | undefined;
    while (slab === undefined && spares.length > 0) slab = spares.pop()!.deref();
    if (slab === undefined) this.#freeIdle(size);
    const buffer = slab ?? new ArrayBuffer(size);
    lease(buffer, () => {
      if (this.#hold !== undefined && spares.length * size < this.#spareBytesMax) spares.push(this.#hold(buffer));
      onReleased?.();
    });
    return new Uint8Array(buffer, 0, length);
  }

  /** Turns on the reuse of released buffers, which `hold` keeps in the platform's way. Until then they are dropped. */
  reuse(hold: (slab: ArrayBuffer) => SpareSlab): void {
    this.#hold = hold;
  }

  /**
   * Tunes the pool for a program that only copies large messages of several sizes. It raises both limits on unused
   * buffers, and rounds sizes to powers of two, so that more messages fit each.
   */
  keepUnused(bytesMax: number): void {
    this.#hasFewSizes = true;
    this.#reserveBytes = bytesMax;
    this.#spareBytesMax = bytesMax;
    this.#idleBytesMax = bytesMax;
  }

  /** For tests: from now on a released buffer is overwritten and never reused, so any later use fails. */
  poison(): void {
    this.#isPoisoning = true;
  }

  /**
   * Fills the pool with `#reserveBytes` of buffers in one step, since V8 starts a full collection of a small heap
   * whenever its buffers have grown by a few of them. A buffer is not resident until it is used.
   */
  #reserve(spares: SpareSlab[], size: number): void {
    while (this.#hold !== undefined && spares.length * size < this.#reserveBytes)
      spares.push(this.#hold(new ArrayBuffer(size)));
    this.#reserveBytes = 0;
  }

  /**
   * Frees unused buffers of other sizes, since the memory of an old message size must serve the new one. No more
   * is freed than was allocated, or each small new buffer would cost a large one that the load still needs.
   */
  #freeIdle(wantedBytes: number): void {
    let excessBytes = -this.#idleBytesMax;
    this.#spares.forEach(({ length }, size) => {
      excessBytes += size * length;
    });
    this.#bytesToFree = Math.max(0, Math.min(excessBytes, this.#bytesToFree + wantedBytes));
    for (const [size, spares] of this.#spares) {
      for (; this.#bytesToFree >= size && spares.length > 0; this.#bytesToFree -= size) spares.shift()!.free();
      if (spares.length > 0) return;
    }
  }
}

/** This process's pool of reusable buffers for bulk data. */
export const slabs: SlabPool = new SlabPool();

/** Whether retaining these bytes would pin a much larger buffer. */
export function isSliver(bytes: Uint8Array): boolean {
  return bytes.length * pinFactorMax < bytes.buffer.byteLength;
}

/**
 * Makes borrowed bytes safe to keep in a queue that counts only their length. A view of a pooled buffer is
 * retained, or copied if it would pin a much larger buffer.
 * @returns the bytes to use, and to release afterwards.
 */
export function keep(bytes: Uint8Array): Uint8Array {
  if (!isLeased(bytes)) return bytes;
  if (!isSliver(bytes)) {
    retain(bytes);
    return bytes;
  }
  const copy = slabs.take(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Copies the parts into one buffer, which may be reference-counted, and releases the parts. */
export function joinAndRelease(parts: readonly Uint8Array[]): Uint8Array {
  const whole = copyParts(parts, slabs.take(byteLengthOf(parts)));
  releaseAll(parts);
  return whole;
}

/**
 * Rounds a length up to the size of a pooled buffer. Sizes normally rise in quarters of a power of two, so a
 * buffer wastes less than a fifth.
 */
function slabSizeFor(length: number, isPowerOfTwo: boolean): number {
  const step = 1 << ((isPowerOfTwo ? 32 : 29) - Math.clz32(length - 1));
  return Math.ceil(length / step) * step;
}

function poisonedSlab(size: number, onReleased: (() => void) | undefined): Uint8Array {
  const slab = new Uint8Array(size).fill(poisonByte);
  lease(slab.buffer, () => {
    slab.fill(poisonByte);
    onReleased?.();
  });
  return slab;
}
