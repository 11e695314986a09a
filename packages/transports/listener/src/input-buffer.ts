// A connection's unhandled input as one run of bytes. Bytes are never overwritten, so a handler may
// keep views of them. Capacity doubles, so copying is linear in the input however it is split.

import { largeReadBytes, unpooledFrameBytesMax } from "./limits.ts";

const empty = new Uint8Array(0);
/**
 * The most bytes of one socket read, unless the handler `prefersLargeReads`. A large frame's buffer gets this much
 * spare capacity, so that its last read fits without another copy.
 */
const readBytesMax = 65_536;
let sharedBuffer: Uint8Array | undefined;

/** The memory for large reads. All connections share it, since `InputBuffer.append` copies each read at once. */
export function sharedReadBuffer(): Uint8Array {
  sharedBuffer ??= new Uint8Array(largeReadBytes);
  return sharedBuffer;
}

export class InputBuffer {
  #buffer: Uint8Array = empty;
  #start = 0;
  #end = 0;

  get length(): number {
    return this.#end - this.#start;
  }

  get bytes(): Uint8Array {
    const buffer = this.#buffer;
    return this.length === buffer.length ? buffer : buffer.subarray(this.#start, this.#end);
  }

  /**
   * Takes ownership of `chunk`, or copies it if it lies in `sharedReadBuffer`.
   * @param reservedBytes memory that was granted for the current frame.
   */
  append(chunk: Uint8Array, reservedBytes: number): void {
    const { length } = this;
    if (length === 0)
      return this.#replace(chunk.buffer === sharedBuffer?.buffer ? new Uint8Array(chunk) : chunk, chunk.length);
    if (this.#end + chunk.length > this.#buffer.length) {
      const needed = length + chunk.length;
      const fitsReservation = reservedBytes > 0 && needed <= reservedBytes + readBytesMax;
      const grown = new Uint8Array(fitsReservation ? reservedBytes + readBytesMax : Math.max(needed, 2 * length));
      grown.set(this.bytes);
      this.#replace(grown, length);
    }
    this.#buffer.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  consume(count: number): void {
    this.#start += count;
    if (this.length === 0) this.clear();
    // The start of the next frame must not pin a large one, whose memory goes back to the pool.
    else if (this.#start > Math.max(unpooledFrameBytesMax, this.length)) this.#replace(this.bytes.slice(), this.length);
  }

  /** Copies the input if it pins much more than its size. @returns the memory that it then holds. */
  compact(): number {
    const { length } = this;
    if (this.#buffer.buffer.byteLength > 4 * length) this.#replace(new Uint8Array(this.bytes), length);
    return this.#buffer.buffer.byteLength;
  }

  clear(): void {
    this.#replace(empty, 0);
  }

  #replace(buffer: Uint8Array, length: number): void {
    this.#buffer = buffer;
    this.#start = 0;
    this.#end = length;
  }
}
