// Sequential writer and bounds-checked reader for big-endian integers and byte strings.

import { ClusterError, InvariantError } from "@varve/model";

const u32Max = 0xffff_ffff;
const initialBytes = 256;

export class ByteWriter {
  #bytes = new Uint8Array(initialBytes);
  #view = new DataView(this.#bytes.buffer);
  #length = 0;

  u8(value: number): void {
    // Reserve first: growing replaces `#view`.
    const at = this.#reserve(1);
    this.#view.setUint8(at, value);
  }

  flag(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  u32(value: number): void {
    const at = this.#reserve(4);
    this.#view.setUint32(at, value);
  }

  /** @param value up to 2^53 - 1. */
  u64(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0) throw new InvariantError(`${value} is not an unsigned safe integer`);
    const at = this.#reserve(8);
    this.#view.setUint32(at, Math.floor(value / (u32Max + 1)));
    this.#view.setUint32(at + 4, value % (u32Max + 1));
  }

  /** Writes a u32 length, then the bytes. */
  bytes(value: Uint8Array): void {
    this.u32(value.length);
    this.raw(value);
  }

  raw(value: Uint8Array): void {
    const at = this.#reserve(value.length);
    this.#bytes.set(value, at);
  }

  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /**
   * Grows the buffer if needed.
   * @returns the position of the reserved bytes.
   */
  #reserve(length: number): number {
    const at = this.#length;
    this.#length += length;
    if (this.#length > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(this.#length, this.#bytes.length * 2));
      grown.set(this.#bytes);
      this.#bytes = grown;
      this.#view = new DataView(grown.buffer);
    }
    return at;
  }
}

/** Reads throw {ClusterError} INVALID_REQUEST on truncated input. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  u8(): number {
    return this.#view.getUint8(this.#take(1));
  }

  flag(): boolean {
    return this.u8() !== 0;
  }

  u32(): number {
    return this.#view.getUint32(this.#take(4));
  }

  /** @throws {ClusterError} INVALID_REQUEST, also above 2^53 - 1. */
  u64(): number {
    const at = this.#take(8);
    const value = this.#view.getUint32(at) * (u32Max + 1) + this.#view.getUint32(at + 4);
    if (!Number.isSafeInteger(value)) throw new ClusterError("INVALID_REQUEST", "a number above 2^53 - 1");
    return value;
  }

  /** Returns a copy, since the source buffer may be large or reused. */
  bytes(): Uint8Array {
    const length = this.u32();
    const at = this.#take(length);
    return this.#bytes.slice(at, at + length);
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  rest(): Uint8Array {
    const at = this.#take(this.#bytes.length - this.#at);
    return this.#bytes.slice(at);
  }

  /** @throws {ClusterError} INVALID_REQUEST if bytes remain. */
  end(): void {
    const left = this.#bytes.length - this.#at;
    if (left > 0) throw new ClusterError("INVALID_REQUEST", `${left} trailing bytes after a Raft message`);
  }

  #take(length: number): number {
    const at = this.#at;
    if (length > this.#bytes.length - at) {
      throw new ClusterError("INVALID_REQUEST", `truncated Raft message: need ${length} bytes at ${at}, have ${this.#bytes.length - at}`);
    }
    this.#at += length;
    return at;
  }
}
