// The long backlogs of record keys. Their jobs are packed, so that a paused or stuck key does not fill the
// queue and keep it from reading the jobs of other keys.

import { blockOf, type Job } from "./job-table.ts";
import { OffsetHeap } from "./offset-heap.ts";

/**
 * The packed jobs of one key and one priority. Invariant: the job at `frontOffset` is in the index, was never
 * delivered, and precedes them all. So no job can overtake them, if more are unpacked when that job leaves.
 */
export interface Backlog {
  readonly keyHash: number;
  readonly priority: number;
  frontOffset: number;
  /** The numbers of the blocks that have its jobs. Entries may be stale or repeated. */
  readonly blocks: OffsetHeap;
  lastBlock: number;
}

/**
 * Adds the next packed jobs of a key's backlog to the index.
 * @param isOptional whether the backlog's front job still waits, so that nothing needs to be added yet.
 */
export type Refill = (backlog: Backlog, isOptional: boolean) => void;

interface BackedUpKey {
  readonly byPriority: Map<number, Backlog>;
  /** The Unix time at which a job of the key was last locked, or else its backlog began. */
  servedMs: number;
}

export class KeyBacklogs {
  /** The number of entries in all `Backlog.blocks`. */
  blockEntries = 0;
  readonly #keys = new Map<number, BackedUpKey>();
  readonly #byFront = new Map<number, Backlog>();

  get size(): number {
    return this.#byFront.size;
  }

  has(keyHash: number): boolean {
    return this.#keys.has(keyHash);
  }

  ofKey(keyHash: number): Iterable<Backlog> {
    return this.#keys.get(keyHash)?.byPriority.values() ?? [];
  }

  /** The backlog whose front is the job at `offset`, if any. */
  behind(offset: number): Backlog | undefined {
    return this.#byFront.get(offset);
  }

  /** The Unix time since which no job of the key was locked; Infinity if the key has no backlog. */
  stalledSinceMs(keyHash: number): number {
    return this.#keys.get(keyHash)?.servedMs ?? Number.POSITIVE_INFINITY;
  }

  served(keyHash: number, nowMs: number): void {
    const key = this.#keys.get(keyHash);
    if (key !== undefined) key.servedMs = nowMs;
  }

  /**
   * Adds a job to its key's backlog, which may be a new one.
   * @returns true if the job must be packed, and false if it is the front and must be in the index.
   */
  add({ offset, keyHash, priority }: Job, nowMs: number): boolean {
    const key = this.#keys.get(keyHash) ?? { byPriority: new Map<number, Backlog>(), servedMs: nowMs };
    let backlog = key.byPriority.get(priority);
    if (backlog === undefined) {
      backlog = { keyHash, priority, frontOffset: offset, blocks: new OffsetHeap(), lastBlock: -1 };
      this.#keys.set(keyHash, key);
      key.byPriority.set(priority, backlog);
    }
    if (offset <= backlog.frontOffset) {
      this.moveFront(backlog, offset);
      return false;
    }
    const block = blockOf(offset);
    if (block !== backlog.lastBlock) {
      backlog.blocks.push(block, block);
      backlog.lastBlock = block;
      this.blockEntries += 1;
    }
    return true;
  }

  /** Removes and returns the backlog's first block number. Ends the backlog if it has none. */
  takeBlock(backlog: Backlog): number | undefined {
    const block = backlog.blocks.pop();
    backlog.lastBlock = -1;
    if (block !== undefined) {
      this.blockEntries -= 1;
      return block;
    }
    const { byPriority } = this.#keys.get(backlog.keyHash)!;
    this.#byFront.delete(backlog.frontOffset);
    byPriority.delete(backlog.priority);
    if (byPriority.size === 0) this.#keys.delete(backlog.keyHash);
    return undefined;
  }

  moveFront(backlog: Backlog, offset: number): void {
    this.#byFront.delete(backlog.frontOffset);
    this.#byFront.set(offset, backlog);
    backlog.frontOffset = offset;
  }
}
