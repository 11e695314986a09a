// Splits a byte stream into size-prefixed frames. Reading the size and the frame are separate steps,
// so the caller can check the size and reserve memory before anything is allocated.

import { isLeased, release, slabs } from "@varve/runtime";
import { Reader } from "./reader.ts";

/**
 * The frame size from which the socket reads straight into the frame's buffer, since a second read then costs less
 * than copying its start.
 */
const directFrameBytesMin = 65_536;
/**
 * The size of the read after a large frame, which is likely to be followed by another. It must bring more than the
 * size prefix.
 */
const leadBytes = 1_024;

export class FrameBuffer {
  readonly #chunks: Uint8Array[] = [];
  #size: number | undefined;
  /** The buffer that assembles a size prefix or a frame that spans several chunks. */
  #partial: Uint8Array | undefined;
  #filled = 0;
  /** Bytes after `#filled` that the socket has read into `#partial`, and that `frame` has yet to see. */
  #placed = 0;
  #wasLarge = false;

  /** Whether received bytes are waiting to be read. */
  get hasBacklog(): boolean {
    return this.#chunks.length > 0 || this.#placed > 0;
  }

  /** The memory that the received bytes hold, including the whole of a frame that is being assembled. */
  get heldBytes(): number {
    return this.#chunks.reduce((bytes, chunk) => bytes + chunk.length, this.#partial?.length ?? 0);
  }

  /** Received bytes after the size that was read last. */
  get arrivedBytes(): number {
    return this.#chunks.reduce((bytes, chunk) => bytes + chunk.length, this.#filled + this.#placed);
  }

  /** Frees the received bytes. The stream cannot be read afterwards. */
  discard(): void {
    if (this.#partial !== undefined) release(this.#partial);
    this.#chunks.length = 0;
    this.#partial = undefined;
    this.#placed = 0;
    this.#wasLarge = false;
  }

  /** The buffer into which the socket should read next, if any. See `TcpEvents.nextBuffer`. */
  nextBuffer(): Uint8Array | undefined {
    if (this.hasBacklog) return undefined;
    if (this.#partial === undefined) return this.#wasLarge ? new Uint8Array(leadBytes) : undefined;
    // Before its size is known to fit the pool, a frame's buffer may be short.
    const isOpen = this.#partial.length >= directFrameBytesMin && this.#filled < this.#partial.length;
    return isOpen ? this.#partial.subarray(this.#filled) : undefined;
  }

  push(chunk: Uint8Array): void {
    const partial = this.#partial;
    this.#wasLarge = false;
    if (chunk.buffer === partial?.buffer) this.#placed += chunk.length;
    else this.#chunks.push(isLeased(chunk) ? chunk.slice() : chunk);
  }

  /** The unchecked size of the next frame; undefined until it has arrived. */
  size(): number | undefined {
    if (this.#size !== undefined) return this.#size;
    const bytes = this.#take(4, 4);
    this.#size = bytes && new Reader(bytes).int32();
    return this.#size;
  }

  /**
   * Returns the frame whose size was read; undefined until it is complete. A frame that spans chunks is assembled
   * in a pooled buffer, so the caller releases the result.
   * @param capacity the size of that buffer. It must cover the part of the frame that has arrived.
   */
  frame(capacity: number = this.#size!): Uint8Array | undefined {
    const frame = this.#take(this.#size!, capacity);
    if (frame === undefined) return undefined;
    this.#size = undefined;
    this.#wasLarge = frame.length >= directFrameBytesMin;
    return frame;
  }

  #take(length: number, capacity: number): Uint8Array | undefined {
    while (this.hasBacklog) {
      this.#filled += this.#placed;
      this.#placed = 0;
      if (this.#filled < length && this.#chunks.length > 0) {
        const piece = this.#shift(length - this.#filled);
        if (this.#partial === undefined && piece.length === length) return piece;
        this.#reserve(capacity).set(piece, this.#filled);
        this.#filled += piece.length;
      }
      if (this.#filled < length) continue;
      const frame = this.#partial;
      this.#partial = undefined;
      this.#filled = 0;
      return frame;
    }
    return undefined;
  }

  #shift(bytesMax: number): Uint8Array {
    const chunk = this.#chunks[0]!;
    if (chunk.length <= bytesMax) return this.#chunks.shift()!;
    this.#chunks[0] = chunk.subarray(bytesMax);
    return chunk.subarray(0, bytesMax);
  }

  #reserve(capacity: number): Uint8Array {
    const previous = this.#partial;
    if (previous?.length === capacity) return previous;
    this.#partial = slabs.take(capacity);
    if (previous !== undefined) {
      this.#partial.set(previous.subarray(0, this.#filled));
      release(previous);
    }
    return this.#partial;
  }
}
