// Hands out the due items of a large collection a few at a time. Searching the collection from its
// start for each few would make working through it quadratic.

export class DueItems<Item> {
  readonly #search: () => Iterable<Item>;
  readonly #isDue: (item: Item) => boolean;
  /** The items that the last search found and that were not handed out yet, in reverse order. */
  #found: Item[] = [];

  /**
   * Creates a queue that hands out the due items of a large collection, a few at a time.
   * @param search lists the items that may be due, most urgent first. It runs again only once its last result is
   * used up.
   * @param isDue is checked as an item is handed out.
   */
  constructor(search: () => Iterable<Item>, isDue: (item: Item) => boolean) {
    this.#search = search;
    this.#isDue = isDue;
  }

  /** Hands out at most `countMax` due items. The result is empty only if no item is due. */
  take(countMax: number): readonly Item[] {
    const taken = this.#takeFound(countMax);
    if (taken.length > 0) return taken;
    this.#found = [...this.#search()].reverse();
    return this.#takeFound(countMax);
  }

  #takeFound(countMax: number): readonly Item[] {
    const taken: Item[] = [];
    while (taken.length < countMax && this.#found.length > 0) {
      const item = this.#found.pop()!;
      if (this.#isDue(item)) taken.push(item);
    }
    return taken;
  }
}
