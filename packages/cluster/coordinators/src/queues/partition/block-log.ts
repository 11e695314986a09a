// A sequence of fixed-size entries that grows at its end and shrinks at its start. It is stored in blocks
// beside those of the jobs, so a write covers only the ends. Layout: docs/formats/queue-state.md.

import type { QueueStateBlock } from "@varve/api";
import { ClusterError, invariant } from "@varve/model";

/**
 * How many block indexes each `BlockLog` may use. A queue's state is stored as numbered blocks, and log
 * number n starts at n times this value. The indexes below the first log hold the queue's position and
 * its jobs.
 */
export const blockIndexesPerLog: number = 2 ** 46;

/**
 * A `BlockLog` renumbers its blocks from 0 (`rewind`) once it has dropped this many times as many blocks as
 * remain. That bounds the share of writes that renumbering causes.
 */
const rewindFactor = 8;

const noBytes = new Uint8Array(0);

/**
 * A FIFO of fixed-size entries, such as the history of finished jobs, that is stored with a queue's
 * state. It is divided into blocks, so that adding and dropping entries rewrites only the blocks at its
 * two ends.
 */
export class BlockLog {
  /**
   * The sequence number of the oldest entry in this FIFO. Invariant: `start <= end`, and each entry in
   * between has its block in memory.
   */
  start = 0;
  /** The sequence number that the next entry appended to this FIFO gets. */
  end = 0;
  readonly #firstIndex: number;
  readonly #entryBytes: number;
  readonly #blockEntries: number;
  /**
   * The buffers that hold this FIFO's entries, by ascending block number. Each has a version byte,
   * followed by space for a fixed number of entries.
   */
  readonly #blocks = new Map<number, DataView>();
  readonly #dirty = new Set<number>();

  /**
   * Creates an empty FIFO of fixed-size entries, which is stored with a queue's state in blocks of
   * `blockEntries` entries.
   * @param number distinguishes the FIFOs of one queue, from 1. Each stores its blocks under its own
   *   range of indexes.
   */
  constructor(number: number, entryBytes: number, blockEntries: number) {
    this.#firstIndex = number * blockIndexesPerLog;
    this.#entryBytes = entryBytes;
    this.#blockEntries = blockEntries;
  }

  get size(): number {
    return this.end - this.start;
  }

  get hasChanges(): boolean {
    return this.#dirty.size > 0;
  }

  owns({ index }: QueueStateBlock): boolean {
    return index >= this.#firstIndex && index < this.#firstIndex + blockIndexesPerLog;
  }

  /**
   * Returns the bytes of the block that contains the FIFO's entry with this sequence number. The entry
   * starts at `positionOf(entry)`. After changing it, call `touch` so that the change is stored.
   */
  viewOf(entry: number): DataView {
    return this.#blocks.get(this.#blockOf(entry))!;
  }

  positionOf(entry: number): number {
    return 1 + (entry % this.#blockEntries) * this.#entryBytes;
  }

  touch(entry: number): void {
    this.#dirty.add(this.#blockOf(entry));
  }

  /** Adds an entry for the caller to fill in, and returns its number. */
  append(): number {
    if (!this.#blocks.has(this.#blockOf(this.end))) this.#addBlock(this.#blockOf(this.end));
    this.touch(this.end);
    return this.end++;
  }

  /**
   * Drops the FIFO's entries whose sequence numbers are below `entry`. Entries are stored in blocks,
   * and a block is deleted only once all its entries are dropped. So some dropped entries may reappear
   * when the stored state is loaded again.
   */
  dropBefore(entry: number): void {
    if (entry <= this.start) return;
    invariant(entry <= this.end, "entries were dropped beyond the end of a block log");
    const isAll = entry === this.end;
    // An empty log continues in a new block, so that its last one can be deleted.
    if (isAll) this.end = Math.ceil(entry / this.#blockEntries) * this.#blockEntries;
    const start = isAll ? this.end : entry;
    for (let block = this.#blockOf(this.start); block < this.#blockOf(start); block += 1) {
      this.#blocks.delete(block);
      this.#dirty.add(block);
    }
    this.start = start;
  }

  /**
   * Renumbers this FIFO's stored blocks from 0, if their numbers have grown large. A dropped block leaves a
   * tombstone in the coordinator's log, which only a new block with the same number supersedes. This changes the
   * entries' sequence numbers. If a crash leaves both copies, `restore` keeps the one with the higher numbers.
   */
  rewind(): void {
    const shift = this.#blockOf(this.start);
    if (shift < rewindFactor * (this.#blocks.size + 1)) return;
    const blocks = [...this.#blocks];
    this.#blocks.clear();
    for (const [block, view] of blocks) {
      this.#blocks.set(block - shift, view);
      this.#dirty.add(block - shift);
    }
    for (const [block] of blocks) this.#dirty.add(block);
    this.start -= shift * this.#blockEntries;
    this.end -= shift * this.#blockEntries;
  }

  /**
   * Loads one stored block of this log. Call in ascending order of block indexes.
   * @throws {ClusterError} INVALID_RECORD if the block is malformed.
   */
  restore({ index, bytes }: QueueStateBlock): void {
    const count = (bytes.length - 1) / this.#entryBytes;
    if (bytes[0] !== 0 || !Number.isInteger(count) || count > this.#blockEntries)
      throw new ClusterError("INVALID_RECORD", `block ${index} of the queue's state is malformed`);
    const block = index - this.#firstIndex;
    // A crash between the writes of one change can leave blocks that were being dropped.
    if (block * this.#blockEntries !== this.end) {
      this.dropBefore(this.end);
      this.start = block * this.#blockEntries;
    }
    new Uint8Array(this.#addBlock(block).buffer).set(bytes);
    this.end = block * this.#blockEntries + count;
  }

  takeChanges(into: QueueStateBlock[]): void {
    if (this.#dirty.size === 0) return;
    for (const block of this.#dirty) {
      const view = this.#blocks.get(block);
      const count = Math.min(this.#blockEntries, this.end - block * this.#blockEntries);
      const bytes = view === undefined ? noBytes : new Uint8Array(view.buffer).slice(0, 1 + count * this.#entryBytes);
      into.push({ index: this.#firstIndex + block, bytes });
    }
    this.#dirty.clear();
  }

  #addBlock(block: number): DataView {
    const view = new DataView(new ArrayBuffer(1 + this.#blockEntries * this.#entryBytes));
    this.#blocks.set(block, view);
    return view;
  }

  #blockOf(entry: number): number {
    return Math.floor(entry / this.#blockEntries);
  }
}
