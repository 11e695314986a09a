// Min-heaps of offsets whose entries can move to scratch pages. Equal entries become one there.

import { OffsetHeap, precedes } from "../collections/offset-heap.ts";
import { spilledEntriesPerStep } from "../limits.ts";
import { PageTree, type TreeRoot } from "./page-tree.ts";
import type { ScratchPages } from "./scratch.ts";

/** The most resident entries with which a `SpillHeap` is encoded. The others get pages of their own. */
const encodedEntriesMax = 64;
/** How many spilled entries one call of `sweep` checks. Each check may read another page. */
const sweptEntriesMax = 256;

/** The spilled entries of a heap, by rank and then by offset. */
export class SpilledOffsets {
  first: number | undefined;
  firstRank: number = Number.POSITIVE_INFINITY;
  readonly #tree: PageTree;
  /** The rank and offset from which the next `sweep` checks entries. */
  #sweepFrom: readonly [number, number] = [-Infinity, 0];

  constructor(pages: ScratchPages, root?: TreeRoot) {
    this.#tree = new PageTree(pages, 0, root);
    this.#findFirst();
  }

  get size(): number {
    return this.#tree.size;
  }

  get root(): TreeRoot {
    return this.#tree.root;
  }

  /** Whether the first entry precedes all that are in `heap`. */
  precedes(heap: OffsetHeap): boolean {
    if (this.first === undefined) return false;
    return heap.first === undefined || precedes(this.firstRank, this.first, heap.firstRank, heap.first);
  }

  /** Moves up to `count` entries here from the end of a heap's array, where the highest ranks are. */
  takeFrom(heap: OffsetHeap, count: number): void {
    heap.dropLast(count, (offset, rank) => this.#tree.add(rank, offset));
    this.#findFirst();
  }

  pop(): number | undefined {
    const { first } = this;
    if (first !== undefined) this.#tree.delete(this.firstRank, first);
    this.#findFirst();
    return first;
  }

  /** Deletes the obsolete entries among the next few. After the last it starts over. */
  sweep(isLive: (offset: number, rank: number) => boolean): void {
    const entries: [rank: number, offset: number][] = [];
    this.#tree.scan(...this.#sweepFrom, (rank, offset) => entries.push([rank, offset]) <= sweptEntriesMax);
    this.#sweepFrom = entries.length > sweptEntriesMax ? entries.pop()! : [-Infinity, 0];
    for (const [rank, offset] of entries) if (!isLive(offset, rank)) this.#tree.delete(rank, offset);
    this.#findFirst();
  }

  #findFirst(): void {
    [this.firstRank, this.first] = this.#tree.ceiling() ?? [Number.POSITIVE_INFINITY, undefined];
  }
}

/** A heap that is part of a value in a `SpillMap`. Invariant: its first entry is resident. */
export class SpillHeap extends OffsetHeap {
  #spilled: SpilledOffsets | undefined;

  /** Rebuilds a heap from the result of `encode`. */
  static decode(numbers: ArrayLike<number>, pages: ScratchPages): SpillHeap {
    const heap = new SpillHeap();
    if (numbers[2]! > 0) heap.#spilled = new SpilledOffsets(pages, [numbers[0]!, numbers[1]!, numbers[2]!]);
    for (let at = 3; at < numbers.length; at += 2) heap.push(numbers[at]!, numbers[at + 1]!);
    return heap;
  }

  get residentSize(): number {
    return super.size;
  }

  override get size(): number {
    return super.size + (this.#spilled?.size ?? 0);
  }

  /** Removes the first entry with all its repeats, so that the result does not depend on what was spilled. */
  override pop(): number | undefined {
    const { first, firstRank } = this;
    const spilled = this.#spilled;
    while (first !== undefined && this.first === first && this.firstRank === firstRank) {
      super.pop();
      if (!spilled?.precedes(this)) continue;
      const rank = spilled.firstRank;
      this.push(spilled.pop()!, rank);
    }
    return first;
  }

  /** Spills a bounded number of entries, and returns the heap as numbers if few enough are still resident. */
  encode(pages: ScratchPages): number[] | undefined {
    if (this.residentSize > encodedEntriesMax) {
      this.#spilled ??= new SpilledOffsets(pages);
      this.#spilled.takeFrom(this, Math.min(this.residentSize - 1, spilledEntriesPerStep));
      if (this.residentSize > encodedEntriesMax) return undefined;
    }
    return [...(this.#spilled?.root ?? [0, 0, 0]), ...this.entries()];
  }
}
