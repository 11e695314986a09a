// Reads big-endian primitives from a frame, checking every length against the bytes that are left.

import { elementsPerMessageMax } from "../limits.ts";
import { ProtocolError } from "./protocol-error.ts";

/** Every method throws `ProtocolError` on malformed input. */
export class Reader {
  readonly #bytes: Uint8Array;
  #at = 0;
  #elements = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  /** The elements that have been charged so far. */
  get elementCount(): number {
    return this.#elements;
  }

  int8(): number {
    return (this.#bytes[this.#advance(1)]! << 24) >> 24;
  }

  int16(): number {
    const at = this.#advance(2);
    return ((this.#bytes[at]! << 24) >> 16) | this.#bytes[at + 1]!;
  }

  int32(): number {
    const at = this.#advance(4);
    const bytes = this.#bytes;
    return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
  }

  int64(): number {
    return this.int32() * 2 ** 32 + (this.int32() >>> 0);
  }

  unsignedVarint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.int8();
      value |= (byte & 0x7f) << shift;
      if (byte >= 0) return value >>> 0;
    }
    throw this.error("a varint is longer than 5 bytes");
  }

  view(length: number): Uint8Array {
    return this.#bytes.subarray(this.#advance(length), this.#at);
  }

  /** Charges array elements or tagged fields to the message's budget before they are decoded. */
  charge(count: number): void {
    if (count > this.remaining) throw this.error(`${count} elements cannot fit in ${this.remaining} bytes`);
    this.#elements += count;
    if (this.#elements > elementsPerMessageMax) throw this.error(`the message has more than ${elementsPerMessageMax} elements`);
  }

  error(problem: string): ProtocolError {
    return new ProtocolError(`malformed at byte ${this.#at}: ${problem}`);
  }

  /** @returns the position before the move. */
  #advance(length: number): number {
    if (length > this.remaining) throw this.error(`a field needs ${length} bytes, but ${this.remaining} are left`);
    this.#at += length;
    return this.#at - length;
  }
}
