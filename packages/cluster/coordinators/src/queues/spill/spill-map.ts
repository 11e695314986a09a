// Maps by number whose entries can move to scratch pages. Each entry is either resident or spilled.

import { invariant } from "@varve/model";
import { BlockMap } from "../collections/block-map.ts";
import { spilledBytesPerStep } from "../limits.ts";
import { PageTree } from "./page-tree.ts";
import type { ScratchPages } from "./scratch.ts";

export interface SpillCodec<Value> {
  /** The size of the pieces in which values are stored: a multiple of 8, near that of a small value. */
  readonly chunkBytes: number;
  /**
   * Returns bytes that must last until the next call, or undefined if the value is too large for one step. It must
   * then have spilled a part of itself.
   */
  encode(value: Value, pages: ScratchPages): Uint8Array | undefined;
  /** @param bytes fill their own buffer, and may be kept. */
  decode(bytes: Uint8Array, key: number, pages: ScratchPages): Value;
  /** Called with a `sign` of 1 when a value is spilled, and of -1 when it leaves the pages. */
  moved?(value: Value, sign: 1 | -1, pages: ScratchPages, key: number): void;
  /** The bytes that spilling a value writes, if those are more than its encoding. */
  sizeOf?(value: Value): number;
}

/** A value from `get` may be changed in place, but must not be used after the next `spill`. No value is undefined. */
export class SpillMap<Value, Resident extends Map<number, Value> = Map<number, Value>> {
  /** The entries that are in memory, oldest first. */
  readonly resident: Resident;
  spilledSize = 0;
  readonly #codec: SpillCodec<Value>;
  /** The pieces of the spilled values, by key and by the position in the value at which they end. */
  #chunks: PageTree | undefined;
  #pages: ScratchPages | undefined;
  /** No spilled key is higher. Most new keys are, so they need no search. */
  #spilledKeyMax = Number.NEGATIVE_INFINITY;

  constructor(codec: SpillCodec<Value>, resident: Resident = new Map() as Resident) {
    this.#codec = codec;
    this.resident = resident;
  }

  get size(): number {
    return this.resident.size + this.spilledSize;
  }

  has(key: number): boolean {
    return this.resident.has(key) || (this.#mayBeSpilled(key) && this.nextSpilled(key) === key);
  }

  /** Returns a value, and makes it resident. */
  get(key: number): Value | undefined {
    return this.resident.get(key) ?? (this.#mayBeSpilled(key) ? this.#load(key) : undefined);
  }

  /** Returns a value that must not be changed. A spilled one stays spilled. */
  peek(key: number): Value | undefined {
    return this.resident.get(key) ?? (this.#mayBeSpilled(key) ? this.#read(key)?.value : undefined);
  }

  set(key: number, value: Value): void {
    if (this.spilledSize > 0) this.get(key);
    this.resident.set(key, value);
  }

  delete(key: number): boolean {
    if (this.spilledSize > 0) this.get(key);
    return this.resident.delete(key);
  }

  /** The lowest spilled key from `key` on; Infinity if there is none. */
  nextSpilled(key: number): number {
    return this.#chunks?.ceiling(key)?.[0] ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Spills a bounded number of the oldest entries.
   * @param pages the same in each call.
   * @returns how many entries it has spilled, in whole or in part.
   */
  spill(pages: ScratchPages): number {
    const { resident } = this;
    const countMax = pages.entriesToSpill(resident.size);
    let [count, byteCount] = [0, 0];
    for (const [key, value] of resident) {
      if (count === countMax || byteCount >= spilledBytesPerStep) break;
      count += 1;
      const bytes = this.#codec.encode(value, pages);
      if (bytes === undefined) break;
      this.#write(key, bytes, pages);
      resident.delete(key);
      this.#codec.moved?.(value, 1, pages, key);
      byteCount += this.#codec.sizeOf?.(value) ?? bytes.length;
    }
    return count;
  }

  #mayBeSpilled(key: number): boolean {
    return this.spilledSize > 0 && key <= this.#spilledKeyMax;
  }

  #write(key: number, bytes: Uint8Array, pages: ScratchPages): void {
    invariant(!this.#mayBeSpilled(key) || this.nextSpilled(key) !== key, "an entry is both resident and spilled");
    const { chunkBytes } = this.#codec;
    this.#pages = pages;
    this.#chunks ??= new PageTree(pages, chunkBytes);
    let start = 0;
    do {
      const end = Math.min(bytes.length, start + chunkBytes);
      this.#chunks.add(key, end, bytes.length <= chunkBytes ? bytes : bytes.subarray(start, end));
      start = end;
    } while (start < bytes.length);
    this.spilledSize += 1;
    this.#spilledKeyMax = Math.max(this.#spilledKeyMax, key);
  }

  #read(key: number): { readonly value: Value; readonly ends: readonly number[] } | undefined {
    const ends: number[] = [];
    const pieces: Uint8Array[] = [];
    this.#chunks!.scan(key, 0, (found, end, page, valueAt) => {
      if (found !== key) return false;
      pieces.push(page.subarray(valueAt, valueAt + end - (ends.at(-1) ?? 0)));
      ends.push(end);
      return true;
    });
    if (ends.length === 0) return undefined;
    const bytes = new Uint8Array(ends.at(-1)!);
    for (const [at, piece] of pieces.entries()) bytes.set(piece, ends[at - 1] ?? 0);
    return { value: this.#codec.decode(bytes, key, this.#pages!), ends };
  }

  #load(key: number): Value | undefined {
    const found = this.#read(key);
    if (found === undefined) return undefined;
    for (const end of found.ends) this.#chunks!.delete(key, end);
    this.spilledSize -= 1;
    this.resident.set(key, found.value);
    this.#codec.moved?.(found.value, -1, this.#pages!, key);
    return found.value;
  }
}

/** A `SpillMap` that also finds its keys in order. */
export class SpillBlockMap<Value> extends SpillMap<Value, BlockMap<Value>> {
  constructor(codec: SpillCodec<Value>) {
    super(codec, new BlockMap());
  }

  /** The lowest key from `key` on; Infinity if there is none. */
  ceiling(key: number): number {
    const resident = this.resident.ceiling(key);
    return this.spilledSize === 0 ? resident : Math.min(resident, this.nextSpilled(key));
  }

  /** Yields the keys from `start` on, ascending. The caller may add, delete and spill entries meanwhile. */
  *keysFrom(start: number): Iterable<number> {
    for (let key = this.ceiling(start); key < Number.POSITIVE_INFINITY; key = this.ceiling(key + 1)) yield key;
  }
}
