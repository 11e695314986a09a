// One log's part of the tail cache, which serves followers and caught-up consumers without disk reads.

import type { Offset, ReadMemory } from "@varve/model";
import { isLeased, retain, slabBytesMin } from "@varve/runtime";
import type { ReadResult } from "../log.ts";
import type { TailOwner, TailPool } from "./tail-pool.ts";

/**
 * A cached batch is handed out without a copy only if its pooled buffer is at most this multiple of its size. The
 * unsent batch keeps the whole buffer in use, but listeners count only its length.
 */
const pinFactorMax = 4;
/**
 * The initial capacity of one log's list of cached batches, a power of two. Most logs of a large broker have
 * hardly any.
 */
const slotsMin = 2;
/** A log without readers caches no batch of this size or more. Copying it would only evict the batches of other logs. */
const skippedBytesMin = 4_096;

/** One log's cached batches, contiguous up to its end. */
export class LogTail implements TailOwner {
  readonly #pool: TailPool;
  /**
   * Each cached batch's serial number in the shared cache. With `#sizes` and `#ends`, it forms a ring buffer of
   * `#count` entries from `#head`.
   */
  #serials: number[] = [];
  #sizes: number[] = [];
  #ends: number[] = [];
  #head = 0;
  #count = 0;
  /** The offset of the first cached batch. */
  #start = 0;
  /** How many batches were added since the last read. */
  #unreadCount = 0;
  /**
   * Whether the log seems to have readers. False from the eviction of a batch that no read has followed, until the
   * next read.
   */
  #hasReaders = true;

  constructor(pool: TailPool) {
    this.#pool = pool;
  }

  /** The first offset that is in memory; undefined when none is. */
  get start(): number | undefined {
    return this.#count === 0 ? undefined : this.#start;
  }

  /**
   * Caches an appended batch.
   * @param batch is borrowed. It covers the offsets [base, end), directly after the previous batch.
   */
  add(batch: Uint8Array, base: number, end: number): void {
    if (batch.length > this.#pool.bytesMax) return this.clear();
    if (!this.#hasReaders && batch.length >= skippedBytesMin) return this.clear();
    // This may evict the log's own oldest batches.
    const serial = this.#pool.put(this, batch);
    if (this.#count === this.#ends.length) this.#grow();
    const slot = (this.#head + this.#count) & (this.#ends.length - 1);
    this.#serials[slot] = serial;
    this.#sizes[slot] = batch.length;
    this.#ends[slot] = end;
    if (this.#count === 0) this.#start = base;
    this.#count += 1;
    this.#unreadCount += 1;
  }

  /**
   * Reads whole batches from the log's recent ones that are cached in memory.
   * @param from below the log's end.
   * @param memory unless it is `owned`, large batches are not copied.
   * @returns undefined when the batch that holds `from` is not in memory.
   */
  read(
    from: number,
    bytesMax: number,
    below: number,
    memory: ReadMemory = "owned",
  ): Extract<ReadResult, { kind: "batches" }> | undefined {
    this.#unreadCount = 0;
    this.#hasReaders = true;
    if (this.#count === 0 || from < this.#start) return undefined;
    const mask = this.#ends.length - 1;
    const first = this.#find(from);
    let byteLength = 0;
    let nextOffset = from;
    let last = first;
    for (; last < this.#count; last++) {
      const slot = (this.#head + last) & mask;
      const bytes = this.#sizes[slot]!;
      if (this.#ends[slot]! > below || (last > first && byteLength + bytes > bytesMax)) break;
      byteLength += bytes;
      nextOffset = this.#ends[slot]!;
    }
    const chunks: Uint8Array[] = [];
    let copyFrom = first;
    for (let index = first; memory !== "owned" && index < last; index++) {
      if (this.#sizes[(this.#head + index) & mask]! < slabBytesMin) continue;
      const batch = this.#view(index);
      if (!isLeased(batch) || batch.length * pinFactorMax < batch.buffer.byteLength) continue;
      if (copyFrom < index) chunks.push(this.#copy(copyFrom, index, memory));
      retain(batch);
      chunks.push(batch);
      copyFrom = index + 1;
    }
    if (copyFrom < last) chunks.push(this.#copy(copyFrom, last, memory));
    return { kind: "batches", chunks, byteLength, nextOffset: nextOffset as Offset };
  }

  evict(): void {
    if (this.#unreadCount >= this.#count) this.#hasReaders = false;
    this.#start = this.#ends[this.#head]!;
    this.#head = (this.#head + 1) & (this.#ends.length - 1);
    this.#count -= 1;
  }

  /** Drops the batches below `offset`, which compaction has rewritten. */
  evictBelow(offset: number): void {
    while (this.#count > 0 && this.#start < offset) {
      this.#pool.disown(this.#serials[this.#head]!);
      this.evict();
    }
  }

  /** Drops the batches at and above `end`, which must be a batch boundary. */
  truncate(end: number): void {
    while (this.#count > 0 && this.#ends[(this.#head + this.#count - 1) & (this.#ends.length - 1)]! > end)
      this.#dropLast();
  }

  clear(): void {
    while (this.#count > 0) this.#dropLast();
  }

  #dropLast(): void {
    this.#count -= 1;
    this.#pool.disown(this.#serials[(this.#head + this.#count) & (this.#ends.length - 1)]!);
  }

  #view(index: number): Uint8Array {
    const slot = (this.#head + index) & (this.#ends.length - 1);
    return this.#pool.view(this.#serials[slot]!, this.#sizes[slot]!);
  }

  /** Concatenates the batches at the indexes [first, last). */
  #copy(first: number, last: number, memory: ReadMemory): Uint8Array {
    let length = 0;
    for (let index = first; index < last; index++)
      length += this.#sizes[(this.#head + index) & (this.#ends.length - 1)]!;
    const copy = this.#pool.copies.allocate(length, memory);
    for (let index = first, at = 0; index < last; index++) {
      const batch = this.#view(index);
      copy.set(batch, at);
      at += batch.length;
    }
    return copy;
  }

  /** The index of the first batch that ends after `offset`. */
  #find(offset: number): number {
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#ends[(this.#head + middle) & (this.#ends.length - 1)]! > offset) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  #grow(): void {
    const length = Math.max(slotsMin, this.#ends.length * 2);
    this.#serials = this.#unrolled(this.#serials, length);
    this.#sizes = this.#unrolled(this.#sizes, length);
    this.#ends = this.#unrolled(this.#ends, length);
    this.#head = 0;
  }

  #unrolled(ring: readonly number[], length: number): number[] {
    const grown = new Array<number>(length).fill(0);
    for (let index = 0; index < this.#count; index++) grown[index] = ring[(this.#head + index) & (ring.length - 1)]!;
    return grown;
  }
}
