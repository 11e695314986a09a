// Selects the first items of a long sequence, without holding or sorting all of it.

export class TopList<Item> {
  readonly #sizeMax: number;
  readonly #compare: (one: Item, other: Item) => number;
  readonly #items: Item[] = [];
  /** The last item that was kept when the list was trimmed. No item that sorts after it can be among the first. */
  #cutoff: Item | undefined;

  /**
   * Creates a list that keeps the first `sizeMax` items in sort order.
   * @param compare as for `Array.sort`. Of equal items, those added first win.
   */
  constructor(sizeMax: number, compare: (one: Item, other: Item) => number) {
    this.#sizeMax = sizeMax;
    this.#compare = compare;
  }

  add(item: Item): void {
    if (this.#cutoff !== undefined && this.#compare(item, this.#cutoff) >= 0) return;
    if (this.#items.push(item) >= 2 * this.#sizeMax) this.#trim();
  }

  /** The first `sizeMax` items, in order. */
  sorted(): Item[] {
    this.#trim();
    return [...this.#items];
  }

  #trim(): void {
    this.#items.sort(this.#compare).splice(this.#sizeMax);
    this.#cutoff = this.#items[this.#sizeMax - 1];
  }
}
