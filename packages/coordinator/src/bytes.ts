// Big-endian primitives over a byte array, for the schemas of stored records.

import { ClusterError } from "@varve/model";

export class ByteWriter {
  #buffer = new Uint8Array(64);
  #length = 0;

  /** A copy of what was written. */
  toBytes(): Uint8Array {
    return this.#buffer.slice(0, this.#length);
  }

  /** @param size 1, 2 or 4 bytes. */
  int(value: number, size: number): void {
    this.#reserve(size);
    for (let shift = 8 * (size - 1); shift >= 0; shift -= 8) this.#buffer[this.#length++] = value >> shift;
  }

  unsignedVarint(value: number): void {
    let rest = value;
    for (; rest > 0x7f; rest >>>= 7) this.int(rest | 0x80, 1);
    this.int(rest, 1);
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#buffer.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  #reserve(size: number): void {
    if (this.#length + size <= this.#buffer.length) return;
    const grown = new Uint8Array(2 * this.#length + size);
    grown.set(this.#buffer);
    this.#buffer = grown;
  }
}

/** Every method throws INVALID_RECORD instead of reading past the end. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Signed. @param size 1, 2 or 4 bytes. */
  int(size: number): number {
    let value = 0;
    for (let at = this.#advance(size); at < this.#at; at += 1) value = (value << 8) | this.#bytes[at]!;
    const unusedBits = 32 - 8 * size;
    return (value << unusedBits) >> unusedBits;
  }

  unsignedVarint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.int(1);
      value |= (byte & 0x7f) << shift;
      if (byte >= 0) return value >>> 0;
    }
    throw new ClusterError("INVALID_RECORD", "a stored record has a varint longer than 5 bytes");
  }

  raw(length: number): Uint8Array {
    return this.#bytes.subarray(this.#advance(length), this.#at);
  }

  /** @returns the position before the move. */
  #advance(length: number): number {
    const at = this.#at;
    if (length < 0 || at + length > this.#bytes.length) {
      throw new ClusterError("INVALID_RECORD", `a stored record of ${this.#bytes.length} bytes has a field of ${length} at byte ${at}`);
    }
    this.#at += length;
    return at;
  }
}
