// The jobs that wait for an earlier job of their key, in delivery order. Entries may be stale or
// repeated.

import { OffsetHeap } from "./offset-heap.ts";

/**
 * The leading jobs of a key that one worker has locked, set apart so that the search for its next job
 * skips them.
 */
interface Passed {
  readonly owner: number;
  heap: OffsetHeap;
  /** The offsets in `heap` whose jobs have not finished. The heap's other entries are stale. */
  readonly offsets: Set<number>;
}

export class KeyLine {
  /** The key's waiting jobs, except those that a search has found locked by one worker and moved to `#passed`. */
  readonly #rest = new OffsetHeap();
  #passed: Passed | undefined;

  get size(): number {
    return this.#rest.size + (this.#passed?.heap.size ?? 0);
  }

  get first(): number | undefined {
    return this.#front.first;
  }

  get firstRank(): number {
    return this.#front.firstRank;
  }

  push(offset: number, rank: number): void {
    this.#rest.push(offset, rank);
  }

  pop(): number | undefined {
    const front = this.#front;
    const offset = front.pop();
    if (front !== this.#rest) this.#passed!.offsets.delete(offset!);
    return offset;
  }

  /** Call when an unfinished job loses its lock, so that `firstOther` no longer skips it. */
  unlocked(offset: number, rank: number): void {
    if (this.#passed?.offsets.has(offset)) this.#rest.push(offset, rank);
  }

  finished(offset: number): void {
    const passed = this.#passed;
    if (!passed?.offsets.delete(offset) || passed.heap.size <= 2 * passed.offsets.size) return;
    const { heap, offsets } = passed;
    passed.heap = new OffsetHeap();
    for (; heap.size > 0; heap.pop()) if (offsets.has(heap.first!)) passed.heap.push(heap.first!, heap.firstRank);
  }

  /**
   * The offset of the key's first job that still waits and is not locked by `owner`, as `kindOf`
   * classifies them.
   */
  firstOther(owner: number, kindOf: (offset: number) => "own" | "stale" | "other"): number | undefined {
    const rest = this.#rest;
    if (this.#passed?.owner !== owner) {
      for (const heap = this.#passed?.heap; heap?.size; heap.pop()) rest.push(heap.first!, heap.firstRank);
      this.#passed = { owner, heap: new OffsetHeap(), offsets: new Set() };
    }
    const { heap, offsets } = this.#passed;
    for (; rest.size > 0; rest.pop()) {
      const offset = rest.first!;
      const kind = kindOf(offset);
      if (kind === "other") return offset;
      if (kind === "stale" || offsets.has(offset)) continue;
      offsets.add(offset);
      heap.push(offset, rest.firstRank);
    }
    return undefined;
  }

  get #front(): OffsetHeap {
    const rest = this.#rest;
    const passed = this.#passed?.heap;
    if (!passed?.size) return rest;
    if (rest.size === 0) return passed;
    return (passed.firstRank - rest.firstRank || passed.first! - rest.first!) <= 0 ? passed : rest;
  }
}
