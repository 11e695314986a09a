// A set of the slots in which notes are stored (see `NoteSlots`), with one bit for each.

export class SlotSet {
  size = 0;
  #bits = new Uint8Array(0);

  has(slot: number | undefined): boolean {
    return slot !== undefined && ((this.#bits[slot >> 3] ?? 0) & (1 << (slot & 7))) !== 0;
  }

  add(slot: number): void {
    if (this.has(slot)) return;
    if (slot >> 3 >= this.#bits.length) {
      const bits = new Uint8Array(2 * (slot >> 3) + 1);
      bits.set(this.#bits);
      this.#bits = bits;
    }
    this.#bits[slot >> 3]! |= 1 << (slot & 7);
    this.size += 1;
  }

  /** @returns whether the set had the slot. */
  delete(slot: number): boolean {
    if (!this.has(slot)) return false;
    this.#bits[slot >> 3]! &= ~(1 << (slot & 7));
    this.size -= 1;
    return true;
  }

  clear(): void {
    this.#bits = new Uint8Array(0);
    this.size = 0;
  }
}
