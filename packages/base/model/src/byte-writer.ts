// Writes big-endian primitives in sequence, into one growing buffer.

import { uuidFromText } from "./ids.ts";
import { writeInt16, writeInt32, writeInt64, writeUint64 } from "./integers.ts";

const float = /* @__PURE__ */ new DataView(/* @__PURE__ */ new ArrayBuffer(8));

export class ByteWriter {
  readonly #chunkBytes: number;
  #buffer: Uint8Array;
  /** The current output is `#buffer[#start, #end)`. */
  #start = 0;
  #end = 0;

  /** @param chunkBytes the smallest buffer that it allocates. */
  constructor(chunkBytes = 64) {
    this.#chunkBytes = chunkBytes;
    this.#buffer = new Uint8Array(chunkBytes);
  }

  /** Begins a new output. Earlier ones are never overwritten, so many small ones can share a buffer. */
  restart(): void {
    this.#start = this.#end;
  }

  /** The output, without a copy. It pins the whole buffer. */
  view(): Uint8Array {
    return this.#buffer.subarray(this.#start, this.#end);
  }

  /** A copy of the output. */
  toBytes(): Uint8Array {
    return this.#buffer.slice(this.#start, this.#end);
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

  /** An int64 from a number. @throws {RangeError} unless it is an integer. */
  long(value: number): void {
    if (!Number.isInteger(value)) throw new RangeError(`${value} is not an integer`);
    const at = this.#reserve(8);
    writeInt64(this.#buffer, at, value);
  }

  float64(value: number): void {
    float.setFloat64(0, value);
    this.int32(float.getInt32(0));
    this.int32(float.getInt32(4));
  }

  /** @throws {RangeError} as `uuidFromText`. */
  uuid(text: string): void {
    const at = this.#reserve(16);
    uuidFromText(text, this.#buffer, at);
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
    if (this.#end + length > this.#buffer.length) {
      const output = this.view();
      this.#buffer = new Uint8Array(Math.max(this.#chunkBytes, 2 * output.length + length));
      this.#buffer.set(output);
      this.#start = 0;
      this.#end = output.length;
    }
    this.#end += length;
    return this.#end - length;
  }
}
