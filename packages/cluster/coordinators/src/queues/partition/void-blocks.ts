// A stored job is *void* if it lies below the queue's floor or from its read position on, as after a reset. This file
// tracks the stored blocks with such jobs, if they are too many to rewrite at once.

import { spilledEntriesPerStep } from "../limits.ts";
import { memberCodec } from "../spill/codecs.ts";
import type { Scratch, ScratchPages } from "../spill/scratch.ts";
import { SpillBlockMap } from "../spill/spill-map.ts";

/** The view of a map by block number that lists its blocks. */
export type BlockNumbers = Pick<SpillBlockMap<unknown>, "resident" | "ceiling">;

/** The spilled blocks that one reset has dropped. They are only listed, since deleting one would decode it. */
interface Dropped {
  readonly maps: readonly BlockNumbers[];
  /** The pages of the maps, which nothing else needs any more. */
  readonly pages: ScratchPages;
  /** All blocks below this one have been taken. */
  next: number;
  /** A further range of blocks that have been taken, without its end. */
  taken: { readonly start: number; readonly end: number };
}

/** Invariant: a block is rewritten before a position is stored that covers it, or its jobs would return. */
export class VoidBlocks {
  /** The blocks that a load has found void. */
  readonly loaded: SpillBlockMap<true> = new SpillBlockMap(memberCodec);
  #pages: ScratchPages | undefined;
  #dropped: Dropped[] = [];

  get isEmpty(): boolean {
    return this.#dropped.length === 0 && this.loaded.size === 0;
  }

  /**
   * Takes over the maps of blocks that a reset has dropped. It moves the resident blocks to `dirty`, and closes the
   * maps' pages once `take` has moved the others.
   */
  adopt(maps: readonly BlockNumbers[], pages: ScratchPages | undefined, dirty: Set<number>): void {
    for (const { resident } of maps) {
      for (const block of resident.keys()) dirty.add(block);
      resident.clear();
    }
    if (pages !== undefined) this.#dropped.push({ maps, pages, next: 0, taken: { start: 0, end: 0 } });
  }

  /** Moves to `dirty` all blocks in [start, end), and a bounded number of the others. */
  take(start: number, end: number, dirty: Set<number>): void {
    const { loaded } = this;
    const addLoaded = (block: number) => loaded.delete(block) && dirty.add(block);
    visit([loaded], start, end, Number.POSITIVE_INFINITY, addLoaded);
    visit([loaded], 0, Number.POSITIVE_INFINITY, spilledEntriesPerStep, addLoaded);
    const add = (block: number) => dirty.add(block);
    for (const dropped of this.#dropped) {
      const { maps, pages, next, taken } = dropped;
      const from = taken.start <= start ? Math.max(start, taken.end) : start;
      visit(maps, Math.max(from, next), end, Number.POSITIVE_INFINITY, add);
      dropped.taken = { start, end };
      dropped.next = visit(maps, next, Number.POSITIVE_INFINITY, spilledEntriesPerStep, add);
      if (dropped.next === Number.POSITIVE_INFINITY) pages.close();
    }
    this.#dropped = this.#dropped.filter(({ next }) => next < Number.POSITIVE_INFINITY);
  }

  /** Moves a bounded number of entries to disk, and returns their number. */
  spill(scratch: Scratch): number {
    this.#pages ??= scratch.newPages();
    return this.loaded.spill(this.#pages);
  }
}

/** Passes up to `limit` of the maps' blocks in [start, end) to `add`, and returns the next one, or Infinity. */
function visit(
  maps: readonly BlockNumbers[],
  start: number,
  end: number,
  limit: number,
  add: (block: number) => void,
): number {
  const ceiling = (block: number) => Math.min(...maps.map((map) => map.ceiling(block)));
  let block = ceiling(start);
  for (let count = 0; block < end && count < limit; count += 1, block = ceiling(block + 1)) add(block);
  return block;
}
