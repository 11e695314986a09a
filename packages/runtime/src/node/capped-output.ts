// A size-limited output buffer for block codecs. It grows with actual output, not declared sizes.

import { DecompressionError } from "@varve/model";

const initialBytes = 65_536;

export class CappedOutput {
  readonly #bytesMax: number;
  #bytes: Uint8Array;
  #length = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#bytes = new Uint8Array(Math.min(initialBytes, bytesMax));
  }

  get remainingBytes(): number {
    return this.#bytesMax - this.#length;
  }

  /** @throws {DecompressionError} too-large when `block` goes past the cap. */
  push(block: Uint8Array): void {
    if (block.length > this.remainingBytes) throw new DecompressionError("too-large", `more than ${this.#bytesMax} bytes`);
    const end = this.#length + block.length;
    if (end > this.#bytes.length) {
      const grown = new Uint8Array(Math.min(this.#bytesMax, Math.max(end, 2 * this.#bytes.length)));
      grown.set(this.#bytes.subarray(0, this.#length));
      this.#bytes = grown;
    }
    this.#bytes.set(block, this.#length);
    this.#length = end;
  }

  take(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }
}
