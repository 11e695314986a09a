// A fast 53-bit hash for record fingerprints and replay ids. It is not cryptographic.
// Checkpoint directories are named by it, so its results must not change.

import { encodeUtf8 } from "@varve/model";

export class Hash {
  #low = 0x243f6a88;
  #high = 0x13198a2e;

  /** Adds a safe integer to the hash. */
  number(value: number): this {
    this.#word(value | 0);
    this.#word(Math.floor(value / 2 ** 32));
    return this;
  }

  /** Adds bytes and their length to the hash, so that null, empty and adjacent fields stay distinct. */
  bytes(bytes: Uint8Array | null): this {
    this.#word(bytes?.length ?? -1);
    if (bytes === null) return this;
    let at = 0;
    for (; at + 4 <= bytes.length; at += 4)
      this.#word(bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24));
    for (; at < bytes.length; at += 1) this.#word(bytes[at]!);
    return this;
  }

  text(text: string): this {
    return this.bytes(encodeUtf8(text));
  }

  get value(): number {
    return (this.#high >>> 11) * 2 ** 32 + (this.#low >>> 0);
  }

  #word(word: number): void {
    const low = Math.imul(this.#low ^ word, 0x9e3779b1);
    this.#low = low ^ (low >>> 15);
    const high = Math.imul(this.#high + this.#low, 0x85ebca6b);
    this.#high = high ^ (high >>> 13);
  }
}
