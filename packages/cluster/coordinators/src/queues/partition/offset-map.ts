// A map for offsets that mostly come in runs. Neighbours share an array, so that adding and deleting
// a run costs one hash table operation instead of one per offset.

const pageOffsets = 64;

/**
 * Empty arrays from deleted pages (ranges of offsets), kept for reuse by any `OffsetMap`. Working through
 * a backlog deletes pages as fast as it adds them, so reuse saves most allocations.
 */
const spareArrays: undefined[][] = [];
const spareArraysMax = 1_024;

interface Page<Value> {
  readonly start: number;
  readonly values: (Value | undefined)[];
  size: number;
}

export class OffsetMap<Value extends object> {
  readonly #pages = new Map<number, Page<Value>>();
  #lastUsed: Page<Value> | undefined;
  /**
   * The page (the array for one range of offsets) that last became empty. It is not deleted yet, since
   * the next offset to be added usually falls into its range.
   */
  #emptied: Page<Value> | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(offset: number): Value | undefined {
    if (this.#size === 0) return undefined;
    const page = this.#pageOf(offset);
    return page?.values[offset - page.start];
  }

  set(offset: number, value: Value): void {
    let page = this.#pageOf(offset);
    if (page === undefined) {
      page = { start: offset - (offset % pageOffsets), values: spareArrays.pop() ?? new Array(pageOffsets), size: 0 };
      this.#pages.set(page.start, page);
    }
    if (page.values[offset - page.start] === undefined) {
      page.size += 1;
      this.#size += 1;
    }
    page.values[offset - page.start] = value;
  }

  /**
   * Sets `value` at each offset in [start, end) that has no value yet.
   * @returns how many offsets were added.
   */
  fill(start: number, end: number, value: Value): number {
    const sizeBefore = this.#size;
    for (let offset = start; offset < end;) {
      // `set` creates the offset's page if it is missing.
      if (this.get(offset) === undefined) this.set(offset, value);
      const page = this.#pageOf(offset)!;
      const { values } = page;
      const stop = Math.min(end - page.start, pageOffsets) | 0;
      let added = 0;
      for (let at = (offset - page.start + 1) | 0; at < stop; at += 1) {
        if (values[at] !== undefined) continue;
        values[at] = value;
        added += 1;
      }
      page.size += added;
      this.#size += added;
      offset = page.start + stop;
    }
    return this.#size - sizeBefore;
  }

  /**
   * Deletes `offset`, which must be in the map, and some of the directly following offsets that are below
   * `end` and have the same value. It may stop early, so a caller that deletes a range calls it in a loop.
   * @returns how many offsets were deleted; at least 1.
   */
  deleteRun(offset: number, end: number): number {
    const page = this.#pageOf(offset)!;
    const { values } = page;
    const first = (offset - page.start) | 0;
    const stop = Math.min(end - page.start, pageOffsets) | 0;
    let count = 1;
    for (; first + count < stop && values[first + count] === values[first]; count += 1)
      values[first + count] = undefined;
    page.size -= count - 1;
    this.#size -= count - 1;
    // The first offset goes last, through `delete`, which recycles emptied pages.
    this.delete(offset);
    return count;
  }

  delete(offset: number): void {
    const page = this.#pageOf(offset);
    if (page?.values[offset - page.start] === undefined) return;
    page.values[offset - page.start] = undefined;
    page.size -= 1;
    this.#size -= 1;
    if (page.size > 0 || page === this.#emptied) return;
    if (this.#emptied?.size === 0) {
      this.#pages.delete(this.#emptied.start);
      if (spareArrays.length < spareArraysMax) spareArrays.push(this.#emptied.values as undefined[]);
    }
    this.#emptied = page;
  }

  /** Calls `visit` for each entry of the map, in no particular order. `visit` may delete entries. */
  forEach(visit: (value: Value, offset: number) => void): void {
    for (const page of this.#pages.values()) {
      const { start, values } = page;
      // The array of an emptied page may already serve another page.
      for (let at = 0; at < pageOffsets && page.size > 0; at += 1)
        if (values[at] !== undefined) visit(values[at]!, start + at);
    }
  }

  #pageOf(offset: number): Page<Value> | undefined {
    const page = this.#lastUsed;
    if (page !== undefined && offset >= page.start && offset < page.start + pageOffsets) return page;
    this.#lastUsed = this.#pages.get(offset - (offset % pageOffsets));
    return this.#lastUsed;
  }
}
