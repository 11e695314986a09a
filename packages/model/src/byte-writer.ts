// Writes big-endian primitives in sequence.

import { writeInt16, writeInt32, writeInt64, writeUint64 } from "./integers.ts";

/** The encodings, for any way to manage the memory. */
export abstract class PrimitiveWriter {
  protected block: Uint8Array;
  protected at = 0;

  constructor(block: Uint8Array) {
    this.block = block;
  }

  /** Replaces `block` with one that has `length` free bytes after `at`. */
  protected abstract grow(length: number): void;

  /** Like `int16` and `int32`, it also takes the unsigned range. */
  int8(value: number): void {
    const at = this.#reserve(1);
    this.block[at] = value;
  }

  int16(value: number): void {
    const at = this.#reserve(2);
    writeInt16(this.block, at, value);
  }

  int32(value: number): void {
    const at = this.#reserve(4);
    writeInt32(this.block, at, value);
  }

  int64(value: number | bigint): void {
    const at = this.#reserve(8);
    if (typeof value === "number") {
      writeInt64(this.block, at, value);
      return;
    }
    writeInt32(this.block, at, Number(value >> 32n));
    writeInt32(this.block, at + 4, Number(value & 0xffff_ffffn));
  }

  /** @param value up to 2^53 - 1. */
  uint64(value: number): void {
    const at = this.#reserve(8);
    writeUint64(this.block, at, value);
  }

  unsignedVarint(value: number): void {
    let rest = value;
    for (; rest > 0x7f; rest >>>= 7) this.int8(rest | 0x80);
    this.int8(rest);
  }

  raw(bytes: Uint8Array): void {
    const at = this.#reserve(bytes.length);
    this.block.set(bytes, at);
  }

  /** Call it before reading `block`, which it may replace. @returns where the reserved bytes start. */
  #reserve(length: number): number {
    if (this.at + length > this.block.length) this.grow(length);
    this.at += length;
    return this.at - length;
  }
}

/** Writes into one growing buffer. */
export class ByteWriter extends PrimitiveWriter {
  constructor() {
    super(new Uint8Array(64));
  }

  /** A copy of what was written. */
  toBytes(): Uint8Array {
    return this.block.slice(0, this.at);
  }

  protected grow(length: number): void {
    const grown = new Uint8Array(2 * this.at + length);
    grown.set(this.block);
    this.block = grown;
  }
}
