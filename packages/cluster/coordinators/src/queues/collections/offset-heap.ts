// A binary min-heap of offsets, by rank and then by offset. It holds plain numbers, which V8 stores unboxed.

export class OffsetHeap {
  readonly #offsets: number[] = [];
  /** The sort key of each heap entry, at the same index as its offset in `#offsets`. */
  readonly #ranks: number[] = [];

  get size(): number {
    return this.#offsets.length;
  }

  get first(): number | undefined {
    return this.#offsets[0];
  }

  /** The lowest sort key in the heap, or Infinity if the heap is empty. */
  get firstRank(): number {
    return this.#ranks[0] ?? Number.POSITIVE_INFINITY;
  }

  /** Up to `limit` offsets from the top levels of the heap. They rank low, but need not be the lowest. */
  nearFirst(limit: number): number[] {
    return this.#offsets.slice(0, limit);
  }

  /** Each entry's offset and rank in turn, in no particular order. */
  entries(): number[] {
    return this.#offsets.flatMap((offset, at) => [offset, this.#ranks[at]!]);
  }

  push(offset: number, rank: number): void {
    const offsets = this.#offsets;
    const ranks = this.#ranks;
    let at = offsets.length;
    ranks[at] = rank;
    offsets[at] = offset;
    for (let parent = (at - 1) >> 1; at > 0; at = parent, parent = (at - 1) >> 1) {
      if (!precedes(rank, offset, ranks[parent]!, offsets[parent]!)) break;
      ranks[at] = ranks[parent]!;
      offsets[at] = offsets[parent]!;
    }
    ranks[at] = rank;
    offsets[at] = offset;
  }

  pop(): number | undefined {
    const offsets = this.#offsets;
    const ranks = this.#ranks;
    const first = offsets[0];
    const offset = offsets.pop()!;
    const rank = ranks.pop()!;
    if (offsets.length === 0) return first;
    let at = 0;
    for (let child = 1; child < offsets.length; at = child, child = 2 * at + 1) {
      const right = child + 1;
      if (right < offsets.length && precedes(ranks[right]!, offsets[right]!, ranks[child]!, offsets[child]!))
        child = right;
      if (!precedes(ranks[child]!, offsets[child]!, rank, offset)) break;
      ranks[at] = ranks[child]!;
      offsets[at] = offsets[child]!;
    }
    ranks[at] = rank;
    offsets[at] = offset;
    return first;
  }

  /**
   * Removes up to `count` entries from the end of the heap's array, each in constant time, and passes
   * them to `visit`.
   */
  dropLast(count: number, visit: (offset: number, rank: number) => void): void {
    for (let left = Math.min(count, this.size); left > 0; left -= 1) visit(this.#offsets.pop()!, this.#ranks.pop()!);
  }
}

export function precedes(rank: number, offset: number, otherRank: number, otherOffset: number): boolean {
  return rank < otherRank || (rank === otherRank && offset < otherOffset);
}
