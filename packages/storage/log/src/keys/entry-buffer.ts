// The entries of a range of offsets in memory, in offset order, until they are written as a run.

import { bisect } from "@varve/model";
import { deltaWord, hashWord, runSpanMax } from "./run-file.ts";

/** When a buffer is full. Tests lower these, so that a few records make runs. */
export const keyIndexLimits = {
  /** Sorting this many takes about 2 ms. */
  bufferEntriesMax: 32_768,
  /** Bounds how much of its log a restart reads again. */
  bufferLogBytesMax: 67_108_864,
};

export class EntryBuffer {
  readonly from: number;
  /** Every keyed record from `from` to below this offset has an entry. */
  until: number;
  count = 0;
  /** The size of the batches that the entries are for. */
  logBytes = 0;
  #hashes = new Uint32Array(16);
  /** The offsets, less `from`. */
  #deltas = new Uint32Array(16);

  constructor(from: number) {
    this.from = from;
    this.until = from;
  }

  get memoryBytes(): number {
    return 2 * this.#hashes.byteLength;
  }

  /** Whether the record at this offset must go to the next buffer. */
  isFullAt(offset: number): boolean {
    const { bufferEntriesMax, bufferLogBytesMax } = keyIndexLimits;
    return this.count >= bufferEntriesMax || this.logBytes >= bufferLogBytesMax || offset - this.from >= runSpanMax;
  }

  add(hash: number, offset: number): void {
    if (this.count === this.#hashes.length)
      [this.#hashes, this.#deltas] = [doubled(this.#hashes), doubled(this.#deltas)];
    this.#hashes[this.count] = hash;
    this.#deltas[this.count++] = offset - this.from;
    this.until = offset + 1;
  }

  /** Lists the offsets in [from, until) that have this hash, ascending. */
  find(hash: number, from: number, until: number): number[] {
    const [hashes, deltas] = [this.#hashes, this.#deltas];
    const offsets: number[] = [];
    const first = bisect(0, this.count, (at) => this.from + deltas[at]! < from);
    for (let at = first; at < this.count; at++)
      if (hashes[at] === hash && this.from + deltas[at]! < until) offsets.push(this.from + deltas[at]!);
    return offsets;
  }

  /** Returns the entries as a run holds them. */
  sorted(): Uint32Array {
    const words = new Uint32Array(2 * this.count);
    for (let at = 0; at < this.count; at++) {
      words[2 * at + hashWord] = this.#hashes[at]!;
      words[2 * at + deltaWord] = this.#deltas[at]!;
    }
    new BigUint64Array(words.buffer).sort();
    return words;
  }
}

function doubled(words: Uint32Array): Uint32Array<ArrayBuffer> {
  const larger = new Uint32Array(2 * words.length);
  larger.set(words);
  return larger;
}
