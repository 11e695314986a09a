// Writes big-endian primitives into chunks for a vectored write. Sharing a base class with the
// model's `ByteWriter` would make these hot calls polymorphic, and about 10% slower.

import { writeInt16, writeInt32 } from "@varve/model";

const blockBytes = 8192;
/** Shorter byte arrays are cheaper to copy than to write as a chunk of their own. */
const referencedBytesMin = 1024;

// Allocating a buffer costs more than encoding a small response, so each writer continues in the
// unused rest of the previous writer's block.
const noBlock: Uint8Array = new Uint8Array(0);
let spareBlock = noBlock;

export class Writer {
  readonly #chunks: Uint8Array[] = [];
  #block = spareBlock;
  #at = 0;
  #elementsLeft: number;

  /**
   * Creates a writer for one message.
   * @param elementsMax the budget of array elements. The output is incomplete if they exceed it.
   */
  constructor(elementsMax: number = Number.POSITIVE_INFINITY) {
    this.#elementsLeft = elementsMax;
    spareBlock = noBlock;
  }

  get isWithinBudget(): boolean {
    return this.#elementsLeft >= 0;
  }

  /**
   * Counts array elements against the message's limit.
   * @returns whether they fit, and so are to be written.
   */
  charge(count: number): boolean {
    this.#elementsLeft -= count;
    return this.isWithinBudget;
  }

  int8(value: number): void {
    const at = this.#reserve(1);
    this.#block[at] = value;
  }

  int16(value: number): void {
    const at = this.#reserve(2);
    writeInt16(this.#block, at, value);
  }

  int32(value: number): void {
    const at = this.#reserve(4);
    writeInt32(this.#block, at, value);
  }

  int64(value: number | bigint): void {
    const isBig = typeof value === "bigint";
    this.int32(isBig ? Number(value >> 32n) : Math.floor(value / 2 ** 32));
    this.int32(isBig ? Number(value & 0xffff_ffffn) : value);
  }

  unsignedVarint(value: number): void {
    let rest = value;
    for (; rest > 0x7f; rest >>>= 7) this.int8(rest | 0x80);
    this.int8(rest);
  }

  /** Writes bytes without a length. They must not change until the chunks have been sent. */
  raw(bytes: Uint8Array): void {
    if (bytes.length < referencedBytesMin) {
      const at = this.#reserve(bytes.length);
      this.#block.set(bytes, at);
      return;
    }
    this.#endChunk();
    this.#chunks.push(bytes);
  }

  /** Returns the written chunks. The writer must not be used afterwards. */
  finish(): readonly Uint8Array[] {
    this.#endChunk();
    spareBlock = this.#block;
    return this.#chunks;
  }

  /** Reserves `length` contiguous bytes of output, and returns where they start in the current block. */
  #reserve(length: number): number {
    if (this.#at + length > this.#block.length) {
      this.#endChunk();
      this.#block = new Uint8Array(blockBytes);
    }
    this.#at += length;
    return this.#at - length;
  }

  #endChunk(): void {
    if (this.#at === 0) return;
    this.#chunks.push(this.#block.subarray(0, this.#at));
    this.#block = this.#block.subarray(this.#at);
    this.#at = 0;
  }
}

export function byteLengthOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((total, chunk) => total + chunk.length, 0);
}
