// The numbers of the blocks (ranges of 256 offsets) in which one record key has waiting jobs. Among many keys, each
// job of a key lies in another block, so an entry must cost less than a packed job.

import { spilledEntriesPerStep } from "../limits.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpillHeap } from "../spill/spill-heap.ts";

/** How many bytes one array element holds. A double represents 48 bits exactly. */
const wordBytes = 6;
const byteFactors = Array.from({ length: wordBytes }, (_, at) => 256 ** at);

/**
 * A memory-saving priority queue of block numbers, lowest first. A number that is pushed in ascending order takes a
 * byte or two.
 */
export class BlockQueue {
  /** The block numbers that were pushed in ascending order, stored as varints of the distances between them. */
  #words: number[] = [];
  /** The byte position in `#words` at which the next distance is read. */
  #readAt = 0;
  #writeAt = 0;
  /**
   * The lowest and the highest of the queued block numbers that were pushed in ascending order, or -1 if there are
   * none.
   */
  #first = -1;
  #last = -1;
  /** The numbers that were pushed out of order, as when delayed jobs fall due, and those that were encoded. */
  #late: SpillHeap | undefined;

  constructor(numbers?: SpillHeap) {
    this.#late = numbers;
  }

  /** The approximate heap that the queued block numbers take, in bytes. */
  get bytes(): number {
    return 2 * (this.#writeAt - this.#readAt) + 24 * (this.#late?.residentSize ?? 0);
  }

  push(block: number): void {
    if (block < this.#last) {
      this.#late ??= new SpillHeap();
      this.#late.push(block, block);
      return;
    }
    if (this.#first < 0) this.#first = block;
    else {
      for (let rest = block - this.#last; rest > 0; rest = Math.floor(rest / 128))
        this.#write(rest < 128 ? rest : 128 + (rest % 128));
    }
    this.#last = block;
  }

  /** Removes and returns the lowest number. A number that was pushed twice may be returned twice. */
  pop(): number | undefined {
    const isLate = this.#late?.size && (this.#first < 0 || this.#late.firstRank < this.#first);
    return isLate ? this.#late!.pop() : this.#popAscending();
  }

  /** See `SpillHeap.encode`. */
  encode(pages: ScratchPages): number[] | undefined {
    this.#late ??= new SpillHeap();
    for (let step = 0; step < spilledEntriesPerStep && this.#first >= 0; step += 1) {
      const block = this.#popAscending()!;
      this.#late.push(block, block);
    }
    const numbers = this.#late.encode(pages);
    return this.#first < 0 ? numbers : undefined;
  }

  #popAscending(): number | undefined {
    const first = this.#first;
    if (first === this.#last) {
      this.#first = -1;
      this.#last = -1;
      return first < 0 ? undefined : first;
    }
    for (let byte = 128, factor = 1; byte >= 128; factor *= 128) {
      byte = this.#read();
      this.#first += (byte % 128) * factor;
    }
    const readWords = Math.floor(this.#readAt / wordBytes);
    if (2 * readWords > this.#words.length) {
      this.#words = this.#words.slice(readWords);
      this.#readAt -= readWords * wordBytes;
      this.#writeAt -= readWords * wordBytes;
    }
    return first;
  }

  #write(byte: number): void {
    const word = Math.floor(this.#writeAt / wordBytes);
    this.#words[word] = (this.#words[word] ?? 0) + byte * byteFactors[this.#writeAt % wordBytes]!;
    this.#writeAt += 1;
  }

  #read(): number {
    const at = this.#readAt++;
    return Math.floor(this.#words[Math.floor(at / wordBytes)]! / byteFactors[at % wordBytes]!) % 256;
  }
}
