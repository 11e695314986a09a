// A leader may deliver jobs before it stores their locks, up to an offset that it has stored (its reservation).
// This file decides which unread jobs below that offset an earlier leader may have delivered.

import { PageTree } from "../spill/page-tree.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import type { Lock } from "./locks.ts";
import { isReservable, type NewJob } from "./new-job.ts";

/**
 * Decides, on a new leader, which newly read jobs start out locked because an earlier leader may have
 * delivered them.
 */
export class ReservedJobs {
  readonly #end: number;
  readonly #lock: Lock;
  /**
   * The hashes of the record keys whose newly read jobs wait behind an unfinished job. The previous
   * leader cannot have delivered those jobs, so the new leader need not lock them. Undefined unless the
   * queue is ordered by key.
   */
  readonly busyKeys: Set<number> | undefined;
  /** Whether the key is busy although `busyKeys` may lack it, since that starts without packed and spilled jobs. */
  readonly #isHeld: (keyHash: number) => boolean;

  constructor(end: number, lock: Lock, busyKeys: Set<number> | undefined, isHeld: (keyHash: number) => boolean) {
    this.#isHeld = isHeld;
    this.#end = end;
    this.#lock = lock;
    this.busyKeys = busyKeys;
  }

  covers(offset: number): boolean {
    return offset < this.#end;
  }

  /**
   * Returns the lock for a newly read job if an earlier leader may have delivered it. Call for each job,
   * in order.
   */
  lockOf(job: NewJob, offset: number): Lock | undefined {
    const { keyHash, isDelayed, isTimed, priority = 0, cause, ending } = job;
    if (offset >= this.#end) return undefined;
    if (this.#isHeld(keyHash)) this.busyKeys?.add(keyHash);
    if (keyHash !== 0 && this.busyKeys?.has(keyHash)) return undefined;
    if (!isDelayed && !isTimed && priority >= 0 && (cause ?? ending) === undefined) this.busyKeys?.add(keyHash);
    return isReservable(job) ? this.#lock : undefined;
  }
}

/** The keys that `JobTable.busyKeys` misses, because their jobs were spilled to disk. */
export class SpilledBusyKeys {
  readonly #pages: ScratchPages;
  readonly #keys: PageTree;

  constructor(pages: ScratchPages) {
    this.#pages = pages;
    this.#keys = new PageTree(pages);
  }

  readonly add = (keyHash: number): void => this.#keys.add(keyHash, 0);

  has(keyHash: number): boolean {
    return this.#keys.ceiling(keyHash)?.[0] === keyHash;
  }

  close(): void {
    this.#pages.close();
  }
}
