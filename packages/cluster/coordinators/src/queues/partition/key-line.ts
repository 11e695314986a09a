// The jobs that wait behind a key's holder, lowest rank first. Entries may be stale or repeated.

import { OffsetHeap } from "./offset-heap.ts";

/** The front of a line, which one worker has locked. It is kept apart so that no search for a follower reads it again. */
interface Passed {
  readonly owner: number;
  heap: OffsetHeap;
  /** Of the heap's entries that are not stale. */
  readonly offsets: Set<number>;
}

export class KeyLine {
  /** Has every job that is not known to be locked by the owner of `#passed`. */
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

  /** The job is no longer locked, but unfinished. */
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

  /** The first offset that is neither stale nor locked by `owner`. */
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
