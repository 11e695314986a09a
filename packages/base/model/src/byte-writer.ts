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

  /**
   * Creates an empty writer.
   * @param chunkBytes the smallest buffer that the writer allocates.
   */
  constructor(chunkBytes = 64) {
    this.#chunkBytes = chunkBytes;
    this.#buffer = new Uint8Array(chunkBytes);
  }

  /** Begins a new output. Earlier ones are never overwritten, so many small ones can share a buffer. */
  restart(): void {
    this.#start = this.#end;
  }

  /** Returns the bytes written so far, without a copy. The view keeps the whole buffer alive. */
  view(): Uint8Array {
    return this.#buffer.subarray(this.#start, this.#end);
  }

  /** Returns a copy of the bytes written so far. */
  toBytes(): Uint8Array {
    return this.#buffer.slice(this.#start, this.#end);
  }

  /** Writes one byte. Like `int16` and `int32`, it accepts signed and unsigned values. */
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

  /**
   * Writes a number as an int64.
   * @throws {RangeError} unless it is an integer.
   */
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

  /**
   * Writes a UUID, given as 22 base64url characters, as 16 bytes.
   * @throws {RangeError} if the text is malformed.
   */
  uuid(text: string): void {
    const at = this.#reserve(16);
    uuidFromText(text, this.#buffer, at);
  }

  /** Writes an unsigned 64-bit integer of at most 2^53 - 1. */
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

  /**
   * Reserves the next `length` bytes of output, and returns where they start. Call it before reading `#buffer`,
   * which it may replace.
   */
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
