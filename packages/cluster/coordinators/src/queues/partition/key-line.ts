// The jobs that wait for an earlier job of their key, in delivery order. Entries may be stale or
// repeated.

import { OffsetHeap } from "../collections/offset-heap.ts";
import { bytesOfNumbers } from "../spill/codecs.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpillHeap } from "../spill/spill-heap.ts";

/**
 * The earliest jobs of one record key, all locked by the same worker. They are kept apart from the key's
 * other jobs, so that each search for the next job to give that worker need not go through them again.
 */
interface Passed {
  readonly owner: number;
  heap: OffsetHeap;
  /**
   * The offsets of the unfinished jobs that one worker has locked at the front of a record key's
   * waiting list. `heap` has them in delivery order, but deletes lazily, so this set tells which of its
   * offsets are still valid.
   */
  readonly offsets: Set<number>;
}

export class KeyLine {
  /**
   * The offsets of the jobs that wait behind the first job of this record key, in delivery order. When
   * a search for a worker's next job passes jobs that the worker has already locked, it moves them from
   * here to `#passed`, so that later searches skip them.
   */
  readonly #rest: SpillHeap;
  #passed: Passed | undefined;

  constructor(entries: SpillHeap = new SpillHeap()) {
    this.#rest = entries;
  }

  /** The number of entries that are in memory. */
  get residentSize(): number {
    return this.#rest.residentSize + (this.#passed?.heap.size ?? 0);
  }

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

  /** Removes and returns the first offset, with all its repeats. */
  pop(): number | undefined {
    const offset = this.first;
    while (offset !== undefined && this.first === offset) {
      const front = this.#front;
      front.pop();
      if (front !== this.#rest) this.#passed!.offsets.delete(offset);
    }
    return offset;
  }

  /**
   * Makes a job of this key eligible for delivery again after it has lost its lock. Without this call,
   * the search for the key's next job (`firstOther`) would keep skipping it as locked.
   */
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
   * The offset of this key's first waiting job that the worker `owner` has not locked.
   * @param kindOf tells whether a job is locked by that worker ("own"), no longer waits ("stale"), or
   *   neither.
   */
  firstOther(owner: number, kindOf: (offset: number) => "own" | "stale" | "other"): number | undefined {
    const rest = this.#rest;
    if (this.#passed?.owner !== owner) {
      this.#forgetPassed();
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

  /** See `SpillHeap.encode`. */
  encode(pages: ScratchPages): Uint8Array | undefined {
    this.#forgetPassed();
    const numbers = this.#rest.encode(pages);
    return numbers && bytesOfNumbers(numbers);
  }

  #forgetPassed(): void {
    for (const heap = this.#passed?.heap; heap?.size; heap.pop()) this.#rest.push(heap.first!, heap.firstRank);
    this.#passed = undefined;
  }

  get #front(): OffsetHeap {
    const rest = this.#rest;
    const passed = this.#passed?.heap;
    if (!passed?.size) return rest;
    if (rest.size === 0) return passed;
    return (passed.firstRank - rest.firstRank || passed.first! - rest.first!) <= 0 ? passed : rest;
  }
}
