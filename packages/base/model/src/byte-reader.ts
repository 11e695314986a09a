// Reads big-endian primitives in sequence, checking every length against the bytes that are left.

import { readInt16, readInt32, readInt64, readUint32, readUint64 } from "./integers.ts";

/**
 * Reads big-endian values from a byte array in sequence. Every method throws the subclass's `error` on malformed
 * input.
 */
export abstract class ByteReader {
  declare protected readonly source: Uint8Array;
  /** The index in the source of the next byte to read. */
  declare position: number;
  /** The index in the source at which the input ends. A subclass may lower it while it reads a nested value. */
  declare protected limit: number;

  constructor(bytes: Uint8Array, start: number = 0, end: number = bytes.length) {
    // Assigned, not defined: with many subclasses, V8 defines a class field several times more slowly.
    this.source = bytes;
    this.position = start;
    this.limit = end;
  }

  /** The format's own error for malformed input at `position`. */
  abstract error(problem: string): Error;

  /** Builds the error for a field of `length` bytes that would pass the end of the input. */
  protected truncated(length: number): Error {
    return this.error(`a field needs ${length} bytes, but ${this.remaining} are left`);
  }

  get remaining(): number {
    return this.limit - this.position;
  }

  uint8(): number {
    return this.source[this.advance(1)]!;
  }

  int8(): number {
    return (this.uint8() << 24) >> 24;
  }

  int16(): number {
    return readInt16(this.source, this.advance(2));
  }

  uint16(): number {
    return this.int16() & 0xffff;
  }

  int32(): number {
    return readInt32(this.source, this.advance(4));
  }

  uint32(): number {
    return readUint32(this.source, this.advance(4));
  }

  /** Reads a signed 64-bit integer. Values outside ±(2^53 - 1) are rounded. */
  int64(): number {
    return readInt64(this.source, this.advance(8));
  }

  /**
   * Reads an unsigned 64-bit integer.
   * @throws {ClusterError} INVALID_REQUEST above 2^53 - 1.
   */
  uint64(): number {
    return readUint64(this.source, this.advance(8));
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
    return this.source.subarray(this.advance(length), this.position);
  }

  /** Skips `length` bytes, and returns the position at which they start. */
  advance(length: number): number {
    const start = this.position;
    if (length < 0 || length > this.limit - start) throw this.truncated(length);
    this.position = start + length;
    return start;
  }
}
