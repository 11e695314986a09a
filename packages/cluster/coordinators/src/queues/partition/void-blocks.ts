// The stored blocks that list jobs which the queue's position has made void, if they are too many to rewrite at once.

import { stepJobs } from "../limits.ts";
import { memberCodec } from "../spill/codecs.ts";
import type { Scratch, ScratchPages } from "../spill/scratch.ts";
import { SpillBlockMap } from "../spill/spill-map.ts";

/** A map by block number, of which only the keys count. */
export type BlockNumbers = Pick<SpillBlockMap<unknown>, "size" | "resident" | "keysFrom" | "delete">;

interface Source {
  readonly maps: readonly BlockNumbers[];
  /** The pages of the maps, which nothing else needs any more. */
  readonly pages: ScratchPages;
}

/** Invariant: a block is rewritten before a position is stored that covers it, or its jobs would return. */
export class VoidBlocks {
  /** The blocks that a load has found void. */
  readonly loaded: SpillBlockMap<true> = new SpillBlockMap(memberCodec);
  #pages: ScratchPages | undefined;
  /** The spilled blocks that resets have dropped. */
  #dropped: Source[] = [];

  get isEmpty(): boolean {
    return this.#dropped.length === 0 && this.loaded.size === 0;
  }

  /**
   * Takes over the maps of blocks that a reset has dropped. It moves the resident blocks to `dirty`, and closes the
   * maps' pages once it has moved the others too.
   */
  adopt(maps: readonly BlockNumbers[], pages: ScratchPages | undefined, dirty: Set<number>): void {
    for (const { resident } of maps) {
      for (const block of resident.keys()) dirty.add(block);
      resident.clear();
    }
    if (pages !== undefined) this.#dropped.push({ maps, pages });
  }

  /** Moves to `dirty` all blocks from `first` to `last`, and a bounded number of the others. */
  take(first: number, last: number, dirty: Set<number>): void {
    for (const map of [this.loaded, ...this.#dropped.flatMap(({ maps }) => maps)]) {
      for (const block of map.keysFrom(first)) {
        if (block > last) break;
        move(block, map, dirty);
      }
      for (const block of map.keysFrom(0)) {
        if (dirty.size >= stepJobs) break;
        move(block, map, dirty);
      }
    }
    const isDone = ({ maps }: Source) => maps.every(({ size }) => size === 0);
    for (const { pages } of this.#dropped.filter(isDone)) pages.close();
    this.#dropped = this.#dropped.filter((source) => !isDone(source));
  }

  spill(scratch: Scratch): number {
    this.#pages ??= scratch.newPages();
    return this.loaded.spill(this.#pages);
  }
}

function move(block: number, from: BlockNumbers, to: Set<number>): void {
  from.delete(block);
  to.add(block);
}
