// The backlogs of record keys. Their jobs are packed, so that a paused or stuck key does not fill the
// queue and keep it from reading the jobs of other keys.

import { BlockQueue } from "./block-queue.ts";
import { blockOf, type Job } from "./job-rows.ts";

/**
 * The blocked jobs of one record key and one priority that are kept in packed form. Invariant: the job at
 * `frontOffset` is in the index, was never delivered, and precedes them all. So no job can overtake them, if more
 * are unpacked when that job leaves.
 */
export interface Backlog {
  readonly keyHash: number;
  readonly priority: number;
  frontOffset: number;
  /** The numbers of the blocks that have this backlog's jobs. Entries may be stale or repeated. */
  readonly blocks: BlockQueue;
  lastBlock: number;
}

/**
 * Adds the next packed jobs of a key's backlog to the index.
 * @param isOptional whether the backlog's front job still waits, so that nothing needs to be added yet.
 */
export type Refill = (backlog: Backlog, isOptional: boolean) => void;

interface BackedUpKey {
  /** The key's backlogs, one for each priority. */
  backlogs: readonly Backlog[];
  /** The Unix time at which a job of the key was last locked, or else its backlog began. */
  servedMs: number;
}

export class KeyBacklogs {
  /** The approximate heap of the block numbers with which all keys' backlogs locate their jobs (`Backlog.blocks`). */
  blockBytes = 0;
  readonly #keys = new Map<number, BackedUpKey>();
  readonly #byFront = new Map<number, Backlog>();

  get size(): number {
    return this.#byFront.size;
  }

  get keyCount(): number {
    return this.#keys.size;
  }

  has(keyHash: number): boolean {
    return this.#keys.has(keyHash);
  }

  ofKey(keyHash: number): Iterable<Backlog> {
    return this.#keys.get(keyHash)?.backlogs ?? [];
  }

  /** Returns the backlog of packed jobs that wait directly behind the job at `offset` for its record key, if any. */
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
   * Adds a job to the backlog of jobs that wait for its record key, which may be a new one.
   * @returns true if the job must be packed, and false if it is the backlog's first job and must stay in the job
   * index.
   */
  add({ offset, keyHash, priority }: Job, nowMs: number): boolean {
    const key: BackedUpKey = this.#keys.get(keyHash) ?? { backlogs: [], servedMs: nowMs };
    let backlog = key.backlogs.find((other) => other.priority === priority);
    if (backlog === undefined) {
      backlog = { keyHash, priority, frontOffset: offset, blocks: new BlockQueue(), lastBlock: -1 };
      this.#keys.set(keyHash, key);
      key.backlogs = key.backlogs.concat(backlog);
    }
    if (offset <= backlog.frontOffset) {
      this.moveFront(backlog, offset);
      return false;
    }
    const block = blockOf(offset);
    if (block !== backlog.lastBlock) {
      this.blockBytes -= backlog.blocks.bytes;
      backlog.blocks.push(block);
      this.blockBytes += backlog.blocks.bytes;
      backlog.lastBlock = block;
    }
    return true;
  }

  /** Removes and returns the backlog's first block number. Ends the backlog if it has none. */
  takeBlock(backlog: Backlog): number | undefined {
    this.blockBytes -= backlog.blocks.bytes;
    const block = backlog.blocks.pop();
    this.blockBytes += backlog.blocks.bytes;
    backlog.lastBlock = -1;
    if (block !== undefined) return block;
    const key = this.#keys.get(backlog.keyHash)!;
    this.#byFront.delete(backlog.frontOffset);
    key.backlogs = key.backlogs.filter((other) => other !== backlog);
    if (key.backlogs.length === 0) this.#keys.delete(backlog.keyHash);
    return undefined;
  }

  moveFront(backlog: Backlog, offset: number): void {
    this.#byFront.delete(backlog.frontOffset);
    this.#byFront.set(offset, backlog);
    backlog.frontOffset = offset;
  }
}
