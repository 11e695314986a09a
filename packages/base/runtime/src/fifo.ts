// A first-in, first-out queue on a ring. Unlike an array with `shift`, it allocates nothing while it stays short.

const slotsMin = 8;

export class Fifo<Item> {
  /** The ring buffer of items, whose length is a power of two. */
  #slots = new Array<Item | undefined>(slotsMin);
  #head = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Returns the item at `index`, counted from the oldest, or from the end if it is negative. */
  at(index: number): Item | undefined {
    const place = index < 0 ? this.#size + index : index;
    return place >= 0 && place < this.#size ? this.#slots[(this.#head + place) & (this.#slots.length - 1)] : undefined;
  }

  push(item: Item): void {
    if (this.#size === this.#slots.length) this.#resize(2 * this.#size);
    this.#slots[(this.#head + this.#size++) & (this.#slots.length - 1)] = item;
  }

  shift(): Item | undefined {
    if (this.#size === 0) return undefined;
    const item = this.#slots[this.#head];
    this.#slots[this.#head] = undefined;
    this.#head = (this.#head + 1) & (this.#slots.length - 1);
    this.#size -= 1;
    if (this.#size === 0 && this.#slots.length > slotsMin ** 2) this.#resize(slotsMin);
    return item;
  }

  #resize(length: number): void {
    const slots = new Array<Item | undefined>(length);
    for (let index = 0; index < this.#size; index += 1) slots[index] = this.at(index);
    this.#slots = slots;
    this.#head = 0;
  }
}
