// A heap of offsets whose entries go stale. A sweep moves the live ones to a new heap in bounded steps,
// and both heaps serve meanwhile. One run of consecutive offsets that are their own ranks is kept as a range.

import { OffsetHeap } from "./offset-heap.ts";
import { OffsetMap } from "./offset-map.ts";

const stepEntries = 4_096;
/** A sweep begins when most entries are stale, and at least this many. */
const staleEntriesMin = 1_024;
/** The run is never swept, so this bounds its stale entries. */
const runLengthMax = 16_384;
const seen = {};

export class SweptHeap {
  readonly #isLive: (offset: number, rank: number) => boolean;
  #heap = new OffsetHeap();
  #runStart = 0;
  #runLength = 0;
  #sweep: { readonly old: OffsetHeap; readonly kept: OffsetMap<object> } | undefined;

  constructor(isLive: (offset: number, rank: number) => boolean) {
    this.#isLive = isLive;
  }

  get size(): number {
    return this.#runLength + this.#heap.size + (this.#sweep?.old.size ?? 0);
  }

  get first(): number | undefined {
    return this.leadingRun > 0 ? this.#runStart : this.#front.first;
  }

  /** Infinity if empty. */
  get firstRank(): number {
    return this.leadingRun > 0 ? this.#runStart : this.#front.firstRank;
  }

  /** How many offsets of the run precede all other entries. */
  get leadingRun(): number {
    if (this.#runLength === 0 || this.size === this.#runLength) return this.#runLength;
    return Math.max(0, Math.min(this.#runLength, Math.ceil(this.#front.firstRank - this.#runStart)));
  }

  push(offset: number, rank: number): void {
    if (this.#runLength === 0) this.#runStart = offset;
    const isNext = rank === offset && offset === this.#runStart + this.#runLength;
    if (isNext && this.#runLength < runLengthMax) this.#runLength += 1;
    else this.#heap.push(offset, rank);
  }

  /** @param count more than 1 only within `leadingRun`. @returns the first offset. */
  pop(count = 1): number | undefined {
    if (this.leadingRun === 0) return this.#front.pop();
    this.#runStart += count;
    this.#runLength -= count;
    return this.#runStart - count;
  }

  clear(): void {
    this.#runLength = 0;
    this.#heap = new OffsetHeap();
    this.#sweep = undefined;
  }

  /** One step of dropping stale and repeated entries, if they are the majority. @param live an upper bound. */
  trim(live: number): void {
    if (live === 0 && this.size > 0) this.clear();
    if (this.#sweep === undefined) {
      if (this.#heap.size <= 2 * live + staleEntriesMin) return;
      this.#sweep = { old: this.#heap, kept: new OffsetMap() };
      this.#heap = new OffsetHeap();
    }
    const { old, kept } = this.#sweep;
    old.dropLast(stepEntries, (offset, rank) => {
      if (kept.get(offset) !== undefined || !this.#isLive(offset, rank)) return;
      kept.set(offset, seen);
      this.#heap.push(offset, rank);
    });
    if (old.size === 0) this.#sweep = undefined;
  }

  get #front(): OffsetHeap {
    const old = this.#sweep?.old;
    return old !== undefined && old.firstRank < this.#heap.firstRank ? old : this.#heap;
  }
}
