// Writes big-endian primitives in sequence, into one growing buffer.

import { writeInt16, writeInt32, writeUint64 } from "./integers.ts";

export class ByteWriter {
  #buffer = new Uint8Array(64);
  #length = 0;

  /** A copy of what was written. */
  toBytes(): Uint8Array {
    return this.#buffer.slice(0, this.#length);
  }

  /** Like `int16` and `int32`, it also takes the unsigned range. */
  int8(value: number): void {
    const at = this.#reserve(1);
    this.#buffer[at] = value;
  }

  int16(value: number): void {
    const at = this.#reserve(2);
    writeInt16(this.#buffer, at, value);
  }

  int32(value: number): void {
    const at = this.#reserve(4);
    writeInt32(this.#buffer, at, value);
  }

  int64(value: bigint): void {
    this.int32(Number(value >> 32n));
    this.int32(Number(value & 0xffff_ffffn));
  }

  /** @param value up to 2^53 - 1. */
  uint64(value: number): void {
    const at = this.#reserve(8);
    writeUint64(this.#buffer, at, value);
  }

  unsignedVarint(value: number): void {
    let rest = value;
    for (; rest > 0x7f; rest >>>= 7) this.int8(rest | 0x80);
    this.int8(rest);
  }

  raw(bytes: Uint8Array): void {
    const at = this.#reserve(bytes.length);
    this.#buffer.set(bytes, at);
  }

  /** Call it before reading `#buffer`, which it may replace. @returns where the reserved bytes start. */
  #reserve(length: number): number {
    const at = this.#length;
    this.#length += length;
    if (this.#length > this.#buffer.length) {
      const grown = new Uint8Array(2 * at + length);
      grown.set(this.#buffer);
      this.#buffer = grown;
    }
    return at;
  }
}
