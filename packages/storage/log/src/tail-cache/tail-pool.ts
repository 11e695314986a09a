// The memory of the tail cache: the newest batches of all logs, evicted oldest first.
//
// A large batch stays in the slab that it arrived in. Small ones are packed into shared blocks and
// described by numbers, since an object per batch would fill the old generation.

import { isLeased, isSliver, release, retain, slabBytesMin, slabs } from "@varve/runtime";
import { TailCopies } from "./tail-copies.ts";

/** The initial length of the arrays that describe the cached batches. The length is always a power of two. */
const slotsMin = 16;
const sharedBlockBytesMax = 262_144;
/**
 * The fewest memory blocks into which the cache of recent batches is divided for small batches. A block is freed
 * as a whole, so it must be a small part of the cache.
 */
const sharedBlocksMin = 16;

export interface TailOwner {
  /** Called when the cache of recent batches has evicted this log's oldest batch. */
  evict(): void;
}

interface Block {
  readonly bytes: Uint8Array;
  /** The bytes that this block of memory counts toward the size limit of the cache of recent batches. */
  readonly costBytes: number;
  batchCount: number;
}

export class TailPool {
  readonly bytesMax: number;
  readonly copies: TailCopies = new TailCopies();
  readonly #sharedBlockBytes: number;
  /** The log that owns each cached batch, indexed by the batch's serial number modulo the array's length. */
  #owners: (TailOwner | undefined)[] = new Array<undefined>(slotsMin).fill(undefined);
  /** The block of memory that holds each cached batch, indexed like `#owners`. */
  #blocks: (Block | undefined)[] = new Array<undefined>(slotsMin).fill(undefined);
  /** The position of each cached batch in its block of memory, indexed like `#owners`. */
  #positions: number[] = new Array<number>(slotsMin).fill(0);
  #oldest = 0;
  #next = 0;
  #heldBytes = 0;
  /** The block into which small batches are copied next, from the position `#sharedEnd`. */
  #shared: Block | undefined;
  #sharedEnd = 0;
  /**
   * The pooled buffer in which the last large batch arrived, and which the cache retains. It may also hold the
   * next large batch.
   */
  #retained: Block | undefined;

  /**
   * Creates the empty cache that holds the newest batches of all logs.
   * @param bytesMax 0 disables the cache.
   */
  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
    this.#sharedBlockBytes = Math.min(sharedBlockBytesMax, Math.floor(bytesMax / sharedBlocksMin));
  }

  /**
   * Caches a batch of at most `bytesMax`, by retaining its buffer or copying it, and evicts the oldest batches to
   * make space.
   * @returns the batch's serial number in the cache.
   */
  put(owner: TailOwner, batch: Uint8Array): number {
    let block: Block;
    let position = 0;
    if (batch.length < slabBytesMin && batch.length <= this.#sharedBlockBytes) {
      if (this.#shared === undefined || this.#sharedEnd + batch.length > this.#sharedBlockBytes) {
        this.#shared = this.#allocate(this.#sharedBlockBytes);
        this.#sharedEnd = 0;
      }
      block = this.#shared;
      position = this.#sharedEnd;
      this.#sharedEnd += batch.length;
      block.bytes.set(batch, position);
    } else if (isLeased(batch) && !isSliver(batch)) {
      if (this.#retained?.bytes.buffer !== batch.buffer) {
        this.#retained = this.#admit(new Uint8Array(batch.buffer), batch.buffer.byteLength);
        retain(batch);
      }
      block = this.#retained;
      position = batch.byteOffset;
    } else {
      block = this.#allocate(batch.length);
      block.bytes.set(batch);
    }
    block.batchCount += 1;
    if (this.#next - this.#oldest === this.#owners.length) this.#grow();
    const slot = this.#next % this.#owners.length;
    this.#owners[slot] = owner;
    this.#blocks[slot] = block;
    this.#positions[slot] = position;
    return this.#next++;
  }

  /**
   * Notes that a log has dropped this batch. The bytes stay until they are evicted, but the reference to the log
   * goes now, so that a deleted log can be collected.
   */
  disown(serial: number): void {
    this.#owners[serial % this.#owners.length] = undefined;
  }

  /**
   * Returns a view of the cached batch with this serial number, which must not have been evicted. The caller only
   * borrows it.
   */
  view(serial: number, length: number): Uint8Array {
    const slot = serial % this.#owners.length;
    const position = this.#positions[slot]!;
    return this.#blocks[slot]!.bytes.subarray(position, position + length);
  }

  #allocate(length: number): Block {
    const bytes = slabs.take(length);
    return this.#admit(bytes, length < slabBytesMin ? length : bytes.buffer.byteLength);
  }

  #admit(bytes: Uint8Array, costBytes: number): Block {
    this.#heldBytes += costBytes;
    while (this.#heldBytes > this.bytesMax && this.#oldest < this.#next) this.#evictOldest();
    return { bytes, costBytes, batchCount: 0 };
  }

  #evictOldest(): void {
    const slot = this.#oldest % this.#owners.length;
    const block = this.#blocks[slot]!;
    this.#owners[slot]?.evict();
    this.#owners[slot] = undefined;
    this.#blocks[slot] = undefined;
    this.#oldest += 1;
    block.batchCount -= 1;
    if (block.batchCount > 0) return;
    if (block === this.#shared) this.#shared = undefined;
    if (block === this.#retained) this.#retained = undefined;
    this.#heldBytes -= block.costBytes;
    release(block.bytes);
  }

  #grow(): void {
    const { length } = this.#owners;
    this.#owners = this.#owners.concat(this.#owners);
    this.#blocks = this.#blocks.concat(this.#blocks);
    this.#positions = this.#positions.concat(this.#positions);
    // Each batch is now in both halves. Clear the slot that its serial number does not select.
    for (let serial = this.#oldest; serial < this.#next; serial++) {
      const unused = (serial + length) % (2 * length);
      this.#owners[unused] = undefined;
      this.#blocks[unused] = undefined;
    }
  }
}
