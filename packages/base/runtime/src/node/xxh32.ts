// xxHash, 32 bits: the checksum inside LZ4 frames. Source: the xxHash specification by Yann Collet, section "XXH32".

import { rotate } from "@varve/model";

const prime1 = 0x9e3779b1;
const prime2 = 0x85ebca77;
const prime3 = 0xc2b2ae3d;
const prime4 = 0x27d4eb2f;
const prime5 = 0x165667b1;
/** The bytes that xxHash processes at a time: four lanes of four bytes. */
const stripeBytes = 16;

/** Returns the unsigned 32-bit xxHash of `bytes`, with the seed 0. */
export function xxh32(bytes: Uint8Array): number {
  return new Xxh32().update(bytes).digest();
}

/** Computes the 32-bit xxHash of data that arrives in parts. */
export class Xxh32 {
  #lanes: readonly [number, number, number, number] = [prime1 + prime2, prime2, 0, -prime1];
  /** The bytes that follow the last whole stripe of 16, and are not hashed yet. */
  #tail: Uint8Array = new Uint8Array(0);
  #length = 0;

  update(part: Uint8Array): this {
    const bytes = this.#tail.length === 0 ? part : Buffer.concat([this.#tail, part]);
    let [lane1, lane2, lane3, lane4] = this.#lanes;
    let at = 0;
    for (; at <= bytes.length - stripeBytes; at += stripeBytes) {
      lane1 = round(lane1, word(bytes, at));
      lane2 = round(lane2, word(bytes, at + 4));
      lane3 = round(lane3, word(bytes, at + 8));
      lane4 = round(lane4, word(bytes, at + 12));
    }
    this.#lanes = [lane1, lane2, lane3, lane4];
    this.#tail = Uint8Array.from(bytes.subarray(at));
    this.#length += part.length;
    return this;
  }

  digest(): number {
    const [lane1, lane2, lane3, lane4] = this.#lanes;
    const bytes = this.#tail;
    let hash =
      this.#length < stripeBytes ? prime5 : rotate(lane1, 1) + rotate(lane2, 7) + rotate(lane3, 12) + rotate(lane4, 18);
    hash = (hash + this.#length) | 0;
    let at = 0;
    for (; at <= bytes.length - 4; at += 4)
      hash = Math.imul(rotate(hash + Math.imul(word(bytes, at), prime3), 17), prime4);
    for (; at < bytes.length; at++) hash = Math.imul(rotate(hash + Math.imul(bytes[at]!, prime5), 11), prime1);
    hash = Math.imul(hash ^ (hash >>> 15), prime2);
    hash = Math.imul(hash ^ (hash >>> 13), prime3);
    return (hash ^ (hash >>> 16)) >>> 0;
  }
}

function round(lane: number, input: number): number {
  return Math.imul(rotate(lane + Math.imul(input, prime2), 13), prime1);
}

function word(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}
