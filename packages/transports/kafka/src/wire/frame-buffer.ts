// Splits a byte stream into size-prefixed frames. Reading the size and the frame are separate steps,
// so the caller can check the size and reserve memory before anything is allocated.

import { Reader } from "./reader.ts";

export class FrameBuffer {
  readonly #chunks: Uint8Array[] = [];
  #size: number | undefined;
  /** The size or frame that spans chunks and is being assembled. */
  #partial: Uint8Array | undefined;
  #filled = 0;

  /** Whether received bytes are waiting to be read. */
  get hasBacklog(): boolean {
    return this.#chunks.length > 0;
  }

  /** Includes the whole of a frame that is being assembled. */
  get heldBytes(): number {
    return this.#chunks.reduce((bytes, chunk) => bytes + chunk.length, this.#partial?.length ?? 0);
  }

  /** Received bytes after the size that was read last. */
  get arrivedBytes(): number {
    return this.#chunks.reduce((bytes, chunk) => bytes + chunk.length, this.#filled);
  }

  /** Frees the received bytes. The stream cannot be read afterwards. */
  discard(): void {
    this.#chunks.length = 0;
    this.#partial = undefined;
  }

  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
  }

  /** The unchecked size of the next frame; undefined until it has arrived. */
  size(): number | undefined {
    if (this.#size !== undefined) return this.#size;
    const bytes = this.#take(4, 4);
    this.#size = bytes && new Reader(bytes).int32();
    return this.#size;
  }

  /**
   * The frame whose size was read; undefined until it is complete. Copies only a frame that spans chunks.
   * @param capacity the size of the buffer for that copy. It must cover the part of the frame that has arrived.
   */
  frame(capacity: number = this.#size!): Uint8Array | undefined {
    const frame = this.#take(this.#size!, capacity);
    if (frame !== undefined) this.#size = undefined;
    return frame;
  }

  #take(length: number, capacity: number): Uint8Array | undefined {
    while (this.hasBacklog) {
      const chunk = this.#chunks[0]!;
      const piece = chunk.subarray(0, length - this.#filled);
      if (piece.length === chunk.length) this.#chunks.shift();
      else this.#chunks[0] = chunk.subarray(piece.length);
      if (this.#partial === undefined && piece.length === length) return piece;
      const bytes = this.#partial?.length === capacity ? this.#partial : new Uint8Array(capacity);
      if (this.#partial !== undefined && bytes !== this.#partial) bytes.set(this.#partial.subarray(0, this.#filled));
      bytes.set(piece, this.#filled);
      const isComplete = this.#filled + piece.length === length;
      this.#filled = isComplete ? 0 : this.#filled + piece.length;
      this.#partial = isComplete ? undefined : bytes;
      if (isComplete) return bytes;
    }
    return undefined;
  }
}
