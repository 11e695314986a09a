// Maps key hashes to numbers in typed arrays, with linear probing. A queue may hold millions of keys, for which a
// `Map` would take twice the memory, all of it heap, and would throw beyond 2^24 entries.

import { PageTree } from "../spill/page-tree.ts";
import type { ScratchPages } from "../spill/scratch.ts";

interface Slots {
  readonly keys: Int32Array;
  /** Each slot's value plus 1, or 0 if the slot is free. Invariant: at least one slot is free. */
  readonly values: Float64Array;
  size: number;
}

const slotBytes = 12;
const capacityMin = 8;
/** The number of entries from which a table consists of `partCount` parts, so that resizing one is a short step. */
const splitSize = 16_384;
const partCount = 256;
const noValues: readonly number[] = [];

/**
 * A compact multimap from key hashes to safe integers except -1. An entry takes 15 to 24 bytes while the table grows.
 * Equal entries become one when they are spilled to disk.
 */
export class KeyTable {
  #parts: Slots[] = [emptySlots(capacityMin)];
  #size = 0;
  #capacity = capacityMin;
  /** The entries on disk. They are ordered like the parts, so that spilling one part changes few pages. */
  #spilled: PageTree | undefined;
  /** The part from which entries are being spilled. */
  #spilledPart = 0;

  get residentSize(): number {
    return this.#size;
  }

  /** The memory of the table's buffers. An empty table counts as 0. */
  get bytes(): number {
    return this.#size === 0 ? 0 : this.#capacity * slotBytes;
  }

  /** Returns one of the key's values, if it has any. */
  get(keyHash: number): number | undefined {
    const slots = this.#parts[this.#partOf(keyHash)]!;
    const stored = slots.values[find(slots, keyHash)]!;
    return stored === 0 ? this.#spilledValues(keyHash)[0] : stored - 1;
  }

  /** Returns all of the key's values, in no particular order. */
  all(keyHash: number): number[] {
    const slots = this.#parts[this.#partOf(keyHash)]!;
    const found = [...this.#spilledValues(keyHash)];
    for (let at = find(slots, keyHash); slots.values[at] !== 0; at = find(slots, keyHash, next(slots, at)))
      found.push(slots.values[at]! - 1);
    return found;
  }

  /** Sets the value of a key that has at most one. */
  set(keyHash: number, value: number): void {
    const slots = this.#parts[this.#partOf(keyHash)]!;
    const at = find(slots, keyHash);
    if (slots.values[at] !== 0) slots.values[at] = value + 1;
    else {
      this.#deleteSpilled(keyHash);
      this.add(keyHash, value);
    }
  }

  /** Adds a value to those of the key. A key should have few, since searches pass through all of them. */
  add(keyHash: number, value: number): void {
    if (this.#size === splitSize && this.#parts.length === 1) this.#split();
    const part = this.#partOf(keyHash);
    const slots = this.#parts[part]!;
    insert(slots, keyHash, value + 1);
    this.#size += 1;
    if (slots.size > 0.8 * slots.keys.length) this.#resize(part);
  }

  /** Removes all of the key's values. */
  delete(keyHash: number): void {
    this.#deleteSpilled(keyHash);
    const part = this.#partOf(keyHash);
    const slots = this.#parts[part]!;
    for (let at = find(slots, keyHash); slots.values[at] !== 0; at = find(slots, keyHash, at)) {
      free(slots, at);
      this.#size -= 1;
    }
    this.#shrink(part);
  }

  /** Removes one entry, if it exists. */
  deleteEntry(keyHash: number, value: number): void {
    const part = this.#partOf(keyHash);
    const slots = this.#parts[part]!;
    let at = find(slots, keyHash);
    for (; slots.values[at] !== value + 1; at = find(slots, keyHash, next(slots, at)))
      if (slots.values[at] === 0) return void this.#spilled?.delete(mix(keyHash), value);
    free(slots, at);
    this.#size -= 1;
    this.#shrink(part);
  }

  /** Moves a bounded number of entries to disk, and returns their number. */
  spill(pages: ScratchPages): number {
    const before = this.#size;
    const sizeMin = before - pages.entriesToSpill(before);
    this.#spilled ??= new PageTree(pages);
    while (this.#size > sizeMin) {
      // A part frees its memory only when it is nearly empty, so the parts are emptied one after another.
      const part = this.#nextSpilledPart();
      const slots = this.#parts[part]!;
      for (let at = 0; slots.size > 0 && this.#size > sizeMin; at = next(slots, at)) {
        for (; slots.values[at] !== 0 && this.#size > sizeMin; this.#size -= 1) {
          this.#spilled.add(mix(slots.keys[at]!), slots.values[at]! - 1);
          free(slots, at);
        }
      }
      // The remaining entries have neighbouring slots, and would collide in a smaller part.
      if (slots.size === 0) this.#shrink(part);
    }
    return before - this.#size;
  }

  /** Moves `#spilledPart` on to a part that has entries, and returns it. The table must have some. */
  #nextSpilledPart(): number {
    while (!this.#parts[this.#spilledPart]?.size) this.#spilledPart = (this.#spilledPart + 1) % partCount;
    return this.#spilledPart;
  }

  #spilledValues(keyHash: number): readonly number[] {
    if (this.#spilled === undefined) return noValues;
    const values: number[] = [];
    this.#spilled.scan(mix(keyHash), -Infinity, (key, value) => key === mix(keyHash) && values.push(value) > 0);
    return values;
  }

  #deleteSpilled(keyHash: number): void {
    for (const value of this.#spilledValues(keyHash)) this.#spilled!.delete(mix(keyHash), value);
  }

  #shrink(part: number): void {
    const { keys, size } = this.#parts[part]!;
    if (this.#size === 0 && this.#parts.length > 1) {
      this.#parts = [emptySlots(capacityMin)];
      this.#capacity = capacityMin;
    } else if (keys.length > capacityMin && size < keys.length / 8) this.#resize(part);
  }

  #partOf(keyHash: number): number {
    return this.#parts.length === 1 ? 0 : mix(keyHash) >>> 24;
  }

  #resize(part: number): void {
    const { keys, values, size } = this.#parts[part]!;
    const slots = emptySlots(Math.max(capacityMin, 2 * size));
    for (let at = 0; at < keys.length; at += 1) if (values[at] !== 0) insert(slots, keys[at]!, values[at]!);
    this.#parts[part] = slots;
    this.#capacity += slots.keys.length - keys.length;
  }

  #split(): void {
    const { keys, values } = this.#parts[0]!;
    this.#parts = Array.from({ length: partCount }, () => emptySlots(capacityMin));
    this.#capacity = partCount * capacityMin;
    this.#size = 0;
    for (let at = 0; at < keys.length; at += 1) if (values[at] !== 0) this.add(keys[at]!, values[at]! - 1);
  }
}

function emptySlots(capacity: number): Slots {
  return { keys: new Int32Array(capacity), values: new Float64Array(capacity), size: 0 };
}

/** Permutes the key hashes. The highest 8 choose the part of a table, and the others the slot. */
function mix(keyHash: number): number {
  return Math.imul(keyHash ^ (keyHash >>> 15), 0x9e3779b1);
}

function home({ keys }: Slots, keyHash: number): number {
  return Math.floor(((mix(keyHash) & 0xffffff) * keys.length) / 2 ** 24);
}

function next({ keys }: Slots, at: number): number {
  return at + 1 === keys.length ? 0 : at + 1;
}

/** The first slot from `from` on that has this key or is free. */
function find(slots: Slots, keyHash: number, from: number = home(slots, keyHash)): number {
  let at = from;
  while (slots.values[at] !== 0 && slots.keys[at] !== keyHash) at = next(slots, at);
  return at;
}

function insert(slots: Slots, keyHash: number, stored: number): void {
  let at = home(slots, keyHash);
  while (slots.values[at] !== 0) at = next(slots, at);
  slots.keys[at] = keyHash;
  slots.values[at] = stored;
  slots.size += 1;
}

/** Frees a slot, and moves back each later entry whose search passes through it. */
function free(slots: Slots, slot: number): void {
  const { keys, values } = slots;
  const { length } = keys;
  let hole = slot;
  for (let at = next(slots, hole); values[at] !== 0; at = next(slots, at)) {
    if ((at - home(slots, keys[at]!) + length) % length < (at - hole + length) % length) continue;
    keys[hole] = keys[at]!;
    values[hole] = values[at]!;
    hole = at;
  }
  values[hole] = 0;
  slots.size -= 1;
}
