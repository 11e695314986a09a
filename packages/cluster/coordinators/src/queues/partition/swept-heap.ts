// A heap of offsets whose entries go stale. A sweep moves the live ones to a new heap in bounded steps,
// and both heaps serve meanwhile.

import { OffsetHeap } from "./offset-heap.ts";
import { OffsetMap } from "./offset-map.ts";

const stepEntries = 4_096;
/** A sweep begins when most entries are stale, and at least this many. */
const staleEntriesMin = 1_024;
const seen = {};

export class SweptHeap {
  readonly #isLive: (offset: number, rank: number) => boolean;
  #heap = new OffsetHeap(true);
  #sweep: { readonly old: OffsetHeap; readonly kept: OffsetMap<object> } | undefined;

  constructor(isLive: (offset: number, rank: number) => boolean) {
    this.#isLive = isLive;
  }

  get size(): number {
    return this.#heap.size + (this.#sweep?.old.size ?? 0);
  }

  get first(): number | undefined {
    return this.#front.first;
  }

  /** Infinity if empty. */
  get firstRank(): number {
    return this.#front.firstRank;
  }

  push(offset: number, rank: number): void {
    this.#heap.push(offset, rank);
  }

  pop(): number | undefined {
    return this.#front.pop();
  }

  clear(): void {
    this.#heap = new OffsetHeap(true);
    this.#sweep = undefined;
  }

  /** One step of dropping stale and repeated entries, if they are the majority. @param live an upper bound. */
  trim(live: number): void {
    if (live === 0 && this.size > 0) this.clear();
    if (this.#sweep === undefined) {
      if (this.#heap.size <= 2 * live + staleEntriesMin) return;
      this.#sweep = { old: this.#heap, kept: new OffsetMap() };
      this.#heap = new OffsetHeap(true);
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
