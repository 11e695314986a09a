// A heap of offsets whose entries go stale. A sweep moves the live ones to a new heap in bounded steps,
// and both heaps serve meanwhile. One run of consecutive offsets that are their own ranks is kept as a range.

import { invariant } from "@varve/model";
import { OffsetHeap } from "../collections/offset-heap.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpilledOffsets } from "../spill/spill-heap.ts";
import { OffsetMap } from "./offset-map.ts";

const stepEntries = 4_096;
/**
 * The fewest obsolete offsets for which a lazily deleting heap is rebuilt. They must also outnumber the
 * valid offsets.
 */
const staleEntriesMin = 1_024;
/**
 * The most consecutive offsets that a `SweptHeap` keeps compactly, as a start and a length, instead of
 * as heap entries. The heap's cleanup removes only entries, so without this limit any number of
 * obsolete offsets could pile up in the compact form.
 */
const runLengthMax = 16_384;
const seen = {};

/**
 * A min-heap of job offsets with lazy deletion. To get rid of obsolete offsets, it moves the valid ones
 * to a new heap in bounded steps (a sweep), and reads from both heaps meanwhile.
 *
 * Jobs usually arrive in offset order, so one sequence of consecutive offsets is kept as just a start
 * and a length. Invariant: `pop` removes several offsets at once only from that sequence, or the heap
 * would lose or repeat jobs.
 */
export class SweptHeap {
  readonly #isLive: (offset: number, rank: number) => boolean;
  #heap = new OffsetHeap();
  #runStart = 0;
  #runLength = 0;
  #sweep: { readonly old: OffsetHeap; readonly kept: OffsetMap<object> } | undefined;
  #spilled: SpilledOffsets | undefined;

  constructor(isLive: (offset: number, rank: number) => boolean) {
    this.#isLive = isLive;
  }

  get size(): number {
    return this.#runLength + this.#heap.size + (this.#sweep?.old.size ?? 0) + (this.#spilled?.size ?? 0);
  }

  /** The number of entries that take memory. */
  get residentSize(): number {
    return this.#heap.size + (this.#sweep?.old.size ?? 0);
  }

  get first(): number | undefined {
    return this.leadingRun > 0 ? this.#runStart : this.#front.first;
  }

  /** The lowest sort key in the heap, or Infinity if the heap is empty. */
  get firstRank(): number {
    return this.leadingRun > 0 ? this.#runStart : this.#front.firstRank;
  }

  /**
   * How many consecutive offsets, starting with the heap's first, one `pop` call can remove together. It
   * is 0 unless the first offset lies in the range that the heap keeps as just a start and a length.
   */
  get leadingRun(): number {
    if (this.#runLength === 0 || this.size === this.#runLength) return this.#runLength;
    return Math.max(0, Math.min(this.#runLength, Math.ceil(this.#front.firstRank - this.#runStart)));
  }

  /** Up to `limit` offsets that rank low, apart from the consecutive ones that are kept as a range. */
  nearFirst(limit: number): number[] {
    const front = this.#front;
    return (front instanceof OffsetHeap ? front : this.#heap).nearFirst(limit);
  }

  push(offset: number, rank: number): void {
    if (this.#runLength === 0) this.#runStart = offset;
    const isNext = rank === offset && offset === this.#runStart + this.#runLength;
    if (isNext && this.#runLength < runLengthMax) this.#runLength += 1;
    else this.#heap.push(offset, rank);
  }

  /** Removes the first `count` offsets, and returns the first. A `count` above 1 must not exceed `leadingRun`. */
  pop(count = 1): number | undefined {
    invariant(count === 1 || count <= this.leadingRun, "offsets that are not consecutive were popped together");
    if (this.leadingRun === 0) return this.#front.pop();
    this.#runStart += count;
    this.#runLength -= count;
    return this.#runStart - count;
  }

  /** Moves a bounded number of entries to disk, and returns their number. */
  spill(pages: ScratchPages): number {
    const heap = this.#heap.size > 0 ? this.#heap : (this.#sweep?.old ?? this.#heap);
    const count = pages.entriesToSpill(heap.size);
    this.#spilled ??= new SpilledOffsets(pages);
    this.#spilled.takeFrom(heap, count);
    return count;
  }

  /**
   * Frees memory by dropping a bounded number of obsolete and repeated offsets, if they make up most of
   * the heap.
   * @param live an upper bound on the number of offsets that are still valid.
   */
  trim(live: number): void {
    if (live === 0 && this.size > 0) this.#clearResident();
    if (this.#spilled !== undefined && this.#spilled.size > 2 * live) this.#spilled.sweep(this.#isLive);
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

  #clearResident(): void {
    this.#runLength = 0;
    this.#heap = new OffsetHeap();
    this.#sweep = undefined;
  }

  get #front(): OffsetHeap | SpilledOffsets {
    const old = this.#sweep?.old;
    const resident = old !== undefined && old.firstRank < this.#heap.firstRank ? old : this.#heap;
    return this.#spilled?.precedes(resident) ? this.#spilled : resident;
  }
}
