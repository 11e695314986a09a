// Reads big-endian primitives in sequence, checking every length against the bytes that are left.

import { readInt16, readInt32, readInt64, readUint32, readUint64 } from "./integers.ts";

/** Every method throws the subclass's `error` on malformed input. */
export abstract class ByteReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** The format's own error for malformed input at `position`. */
  abstract error(problem: string): Error;

  get position(): number {
    return this.#at;
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  uint8(): number {
    return this.#bytes[this.#advance(1)]!;
  }

  int8(): number {
    return (this.uint8() << 24) >> 24;
  }

  int16(): number {
    return readInt16(this.#bytes, this.#advance(2));
  }

  int32(): number {
    return readInt32(this.#bytes, this.#advance(4));
  }

  uint32(): number {
    return readUint32(this.#bytes, this.#advance(4));
  }

  /** Values outside ±(2^53 - 1) are rounded. */
  int64(): number {
    return readInt64(this.#bytes, this.#advance(8));
  }

  /** @throws {ClusterError} INVALID_REQUEST above 2^53 - 1. */
  uint64(): number {
    return readUint64(this.#bytes, this.#advance(8));
  }

  unsignedVarint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.uint8();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    throw this.error("a varint is longer than 5 bytes");
  }

  view(length: number): Uint8Array {
    return this.#bytes.subarray(this.#advance(length), this.#at);
  }

  /** @returns the position before the move. */
  #advance(length: number): number {
    if (length < 0 || length > this.remaining)
      throw this.error(`a field needs ${length} bytes, but ${this.remaining} are left`);
    this.#at += length;
    return this.#at - length;
  }
}
