// A mutable sorted set in short blocks, so that a change anywhere moves few items.

const blockLengthMax = 512;

export class SortedList<Item> {
  size = 0;
  /** The items in order, divided into short blocks. No block is empty. */
  #blocks: Item[][] = [];
  readonly #isBefore: (one: Item, other: Item) => boolean;

  /**
   * Creates an empty list.
   * @param isBefore a strict total order: of two different items, one is before the other.
   */
  constructor(isBefore: (one: Item, other: Item) => boolean) {
    this.#isBefore = isBefore;
  }

  get first(): Item | undefined {
    return this.#blocks[0]?.[0];
  }

  /**
   * Returns the first item for which `isBefore` is false. `isBefore` must be true for a prefix of the list, and
   * false after it.
   */
  find(isBefore: (item: Item) => boolean): Item | undefined {
    const block = this.#blocks[this.#blockIndex(isBefore)];
    return block?.[countWhile(block, isBefore)];
  }

  /** The items that are not before `start`, in order. The list must not change meanwhile. */
  *from(start: Item | undefined = this.first): Generator<Item> {
    if (start === undefined || this.size === 0) return;
    const isBefore = (other: Item) => this.#isBefore(other, start);
    let index = this.#blockIndex(isBefore);
    for (let at = countWhile(this.#blocks[index]!, isBefore); index < this.#blocks.length; index += 1, at = 0) {
      const block = this.#blocks[index]!;
      for (; at < block.length; at += 1) yield block[at]!;
    }
  }

  /** Inserts an item, which must not be in the list yet. */
  add(item: Item): void {
    this.size += 1;
    if (this.size === 1) {
      this.#blocks = [[item]];
      return;
    }
    const isBefore = (other: Item) => this.#isBefore(other, item);
    const at = this.#blockIndex(isBefore);
    const block = this.#blocks[at]!;
    block.splice(countWhile(block, isBefore), 0, item);
    if (block.length > blockLengthMax) this.#blocks.splice(at + 1, 0, block.splice(blockLengthMax / 2));
  }

  /** Removes an item, which must be in the list. */
  delete(item: Item): void {
    if (this.size === 1) return this.clear();
    this.size -= 1;
    const isBefore = (other: Item) => this.#isBefore(other, item);
    const at = this.#blockIndex(isBefore);
    const block = this.#blocks[at]!;
    if (block.length === 1) this.#blocks.splice(at, 1);
    else if (block[0] === item) block.shift();
    else block.splice(countWhile(block, isBefore), 1);
  }

  clear(): void {
    this.size = 0;
    this.#blocks = [];
  }

  #blockIndex(isBefore: (item: Item) => boolean): number {
    const passed = countWhile(this.#blocks, (block) => isBefore(block[block.length - 1]!));
    return Math.min(passed, this.#blocks.length - 1);
  }
}

/** Counts the leading items for which `isBefore` holds, by binary search. It must be false for all later items. */
export function countWhile<Item>(items: readonly Item[], isBefore: (item: Item) => boolean): number {
  return bisect(0, items.length, (at) => isBefore(items[at]!));
}

/** Like `countWhile`, for indexes: returns the first one from `low` on that is not before, or else `high`. */
export function bisect(low: number, high: number, isBefore: (index: number) => boolean): number {
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
