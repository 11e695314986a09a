// Maps record keys to their latest offset in a fixed amount of memory. It stores whole keys, so a
// hash collision costs a comparison and never a record.

/** An entry is its relative offset and key length, a uint32 each, then the key. */
const entryHeaderBytes = 8;
const loadFactor = 0.7;

export class KeyMap {
  readonly #seed: number;
  /** Open addressing: an entry's position plus one, or 0. Only `#slotCount` of them are in use. */
  readonly #slots: Uint32Array;
  #slotCount = 0;
  #entries: Uint8Array;
  #view: DataView;
  #usedBytes = 0;
  #size = 0;
  #baseOffset = 0;

  /** @param seed random, so that producers cannot choose colliding keys. */
  constructor(bytesMax: number, seed: number) {
    this.#seed = seed;
    this.#slots = new Uint32Array(Math.floor(bytesMax / 20));
    this.#entries = new Uint8Array(bytesMax - this.#slots.byteLength);
    this.#view = new DataView(this.#entries.buffer);
  }

  /** Empties the map for the offsets [from, below). A short range touches little memory. */
  reset(from: number, below: number): void {
    this.#slots.fill(0, 0, this.#slotCount);
    this.#slotCount = Math.min(this.#slots.length, 2 * (below - from) + 2);
    this.#usedBytes = 0;
    this.#size = 0;
    this.#baseOffset = from;
  }

  /** @returns false if the map is full. An empty map accepts a key of any length. */
  put(key: Uint8Array, offset: number): boolean {
    if (offset - this.#baseOffset > 0xffff_ffff) return false;
    const slot = this.#find(key);
    if (this.#slots[slot] === 0) {
      const end = this.#usedBytes + entryHeaderBytes + key.length;
      if (this.#size === 0 && end > this.#entries.length) {
        this.#entries = new Uint8Array(end);
        this.#view = new DataView(this.#entries.buffer);
      }
      if (end > this.#entries.length || this.#size >= this.#slotCount * loadFactor) return false;
      this.#slots[slot] = this.#usedBytes + 1;
      this.#view.setUint32(this.#usedBytes + 4, key.length);
      this.#entries.set(key, this.#usedBytes + entryHeaderBytes);
      this.#usedBytes = end;
      this.#size += 1;
    }
    this.#view.setUint32(this.#slots[slot]! - 1, offset - this.#baseOffset);
    return true;
  }

  /** @returns -1 for an unknown key. */
  get(key: Uint8Array): number {
    const entry = this.#slots[this.#find(key)]!;
    return entry === 0 ? -1 : this.#baseOffset + this.#view.getUint32(entry - 1);
  }

  /** The slot that holds `key`, or the free slot where it belongs. */
  #find(key: Uint8Array): number {
    let hash = this.#seed;
    for (let at = 0; at < key.length; at++) {
      hash = Math.imul(hash ^ key[at]!, 0x9e37_79b1);
      hash ^= hash >>> 15;
    }
    let slot = (hash >>> 1) % this.#slotCount;
    while (this.#slots[slot] !== 0 && !this.#holds(this.#slots[slot]! - 1, key)) slot = (slot + 1) % this.#slotCount;
    return slot;
  }

  #holds(entry: number, key: Uint8Array): boolean {
    if (this.#view.getUint32(entry + 4) !== key.length) return false;
    // Backwards, because keys tend to share a prefix.
    for (let at = key.length - 1; at >= 0; at--)
      if (this.#entries[entry + entryHeaderBytes + at] !== key[at]) return false;
    return true;
  }
}
