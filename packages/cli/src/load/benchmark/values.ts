// Record values: a send time followed by random words, which compress about as well as text.

import { Buffer } from "node:buffer";
import { randomBytes, randomInt } from "node:crypto";

/**
 * The size of the random text from which record values are cut. It is as large as the largest batch, so that a
 * codec never sees the same value twice.
 */
const poolBytes = 4_194_304;
const wordCount = 1_024;

export class Values {
  readonly #pool: Buffer;
  readonly #valueBytes: number;
  #at = 0;

  constructor(valueBytes: number) {
    const words = Array.from({ length: wordCount }, () => `${randomBytes(6).toString("base64")} `);
    this.#valueBytes = valueBytes;
    this.#pool = Buffer.alloc(poolBytes + valueBytes);
    for (let at = 0; at < this.#pool.length;) at += this.#pool.write(words[randomInt(wordCount)]!, at, "latin1");
  }

  /** Returns the next record value, which starts with the send time. It is valid until the next call. */
  next(sentMs: number): Uint8Array {
    const at = this.#at;
    this.#at = at + this.#valueBytes < poolBytes ? at + this.#valueBytes : 0;
    this.#pool.writeDoubleBE(sentMs, at);
    return this.#pool.subarray(at, at + this.#valueBytes);
  }
}

export function sentMsOf(value: Uint8Array): number {
  return new DataView(value.buffer, value.byteOffset).getFloat64(0);
}
