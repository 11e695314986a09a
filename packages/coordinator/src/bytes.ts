// Big-endian primitives over a byte array, for the schemas of stored records.

import { ClusterError } from "@varve/model";

export class ByteWriter {
  readonly bytes: number[] = [];

  /** @param size 1, 2 or 4 bytes. */
  int(value: number, size: number): void {
    for (let shift = 8 * (size - 1); shift >= 0; shift -= 8) this.bytes.push((value >> shift) & 0xff);
  }

  unsignedVarint(value: number): void {
    let rest = value;
    for (; rest > 0x7f; rest >>>= 7) this.bytes.push((rest & 0x7f) | 0x80);
    this.bytes.push(rest);
  }

  raw(bytes: Iterable<number>): void {
    for (const byte of bytes) this.bytes.push(byte);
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
