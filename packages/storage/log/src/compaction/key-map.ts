// Maps record keys to their latest offset in a fixed amount of memory. It stores whole keys, so a
// hash collision costs a comparison and never a record.

/** The size of a key map entry without its key: the relative offset and the key's length, a uint32 each. */
const entryHeaderBytes = 8;
const loadFactor = 0.7;

/** Hashes `bytes[start, end)` to 31 bits. */
export function hashKey(seed: number, bytes: Uint8Array, start: number, end: number): number {
  let hash = seed;
  for (let at = start; at < end; at++) {
    hash = Math.imul(hash ^ bytes[at]!, 0x9e37_79b1);
    hash ^= hash >>> 15;
  }
  return hash >>> 1;
}

/** Maps each record key to its latest offset. The methods take a key as `bytes[start, end)`. */
export class KeyMap {
  readonly bytesMax: number;
  readonly seed: number;
  /**
   * The open-addressing hash table. A slot holds an entry's position plus one, or 0. Only `#slotCount` slots are
   * in use.
   */
  readonly #slots: Uint32Array;
  #slotCount = 0;
  #entries: Uint8Array;
  #view: DataView;
  #usedBytes = 0;
  #size = 0;
  #baseOffset = 0;

  /**
   * Creates an empty map that takes about `bytesMax` of memory.
   * @param seed is random, so that producers cannot choose colliding keys.
   */
  constructor(bytesMax: number, seed: number) {
    this.bytesMax = bytesMax;
    this.seed = seed;
    this.#slots = new Uint32Array(Math.floor(bytesMax / 20));
    this.#entries = new Uint8Array(bytesMax - this.#slots.byteLength);
    this.#view = new DataView(this.#entries.buffer);
  }

  get size(): number {
    return this.#size;
  }

  /**
   * Empties the map, to take offsets from `from` on and at most `keysMax` keys. A small `keysMax` touches little
   * memory.
   */
  reset(from: number, keysMax: number): void {
    this.#slots.fill(0, 0, this.#slotCount);
    this.#slotCount = Math.min(this.#slots.length, 2 * keysMax + 2);
    this.#usedBytes = 0;
    this.#size = 0;
    this.#baseOffset = from;
  }

  /**
   * Sets a key's latest offset.
   * @returns false if the map is full. An empty map accepts a key of any length.
   */
  put(bytes: Uint8Array, offset: number, start = 0, end: number = bytes.length): boolean {
    if (offset - this.#baseOffset > 0xffff_ffff) return false;
    const slot = this.#find(bytes, start, end);
    if (this.#slots[slot] === 0) {
      const usedBytes = this.#usedBytes + entryHeaderBytes + end - start;
      if (this.#size === 0 && usedBytes > this.#entries.length) {
        this.#entries = new Uint8Array(usedBytes);
        this.#view = new DataView(this.#entries.buffer);
      }
      if (usedBytes > this.#entries.length || this.#size >= this.#slotCount * loadFactor) return false;
      this.#slots[slot] = this.#usedBytes + 1;
      this.#view.setUint32(this.#usedBytes + 4, end - start);
      this.#entries.set(bytes.subarray(start, end), this.#usedBytes + entryHeaderBytes);
      this.#usedBytes = usedBytes;
      this.#size += 1;
    }
    this.#view.setUint32(this.#slots[slot]! - 1, offset - this.#baseOffset);
    return true;
  }

  /** Returns a key's latest offset, or -1 for an unknown key. */
  get(bytes: Uint8Array, start = 0, end: number = bytes.length): number {
    const entry = this.#slots[this.#find(bytes, start, end)]!;
    return entry === 0 ? -1 : this.#baseOffset + this.#view.getUint32(entry - 1);
  }

  /** The slot that holds the key, or the free slot where it belongs. */
  #find(bytes: Uint8Array, start: number, end: number): number {
    let slot = hashKey(this.seed, bytes, start, end) % this.#slotCount;
    while (this.#slots[slot] !== 0 && !this.#holds(this.#slots[slot]! - 1, bytes, start, end))
      slot = (slot + 1) % this.#slotCount;
    return slot;
  }

  #holds(entry: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#view.getUint32(entry + 4) !== end - start) return false;
    // Backwards, because keys tend to share a prefix.
    for (let at = end - start - 1; at >= 0; at--)
      if (this.#entries[entry + entryHeaderBytes + at] !== bytes[start + at]) return false;
    return true;
  }
}
