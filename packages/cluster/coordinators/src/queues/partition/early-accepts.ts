// Accepts that arrived before the earlier jobs of the same key had finished.

import type { Job } from "./job-rows.ts";
import type { JobTable } from "./job-table.ts";
import type { Locks } from "./locks.ts";

/**
 * The view of a queue's jobs and locks that `EarlyAccepts` needs to find a record key's earlier jobs. `JobIndex`
 * implements it.
 */
export interface KeyedJobs {
  readonly table: JobTable;
  readonly locks: Locks;
  firstOfKey(keyHash: number): Job | undefined;
}

export interface EarlyAcceptOutcomes {
  finish(job: Job): void;
  /**
   * Requeues a job that its worker has already completed, because an earlier job of its key must run
   * again first.
   */
  returnJob(job: Job): void;
}

/**
 * Tracks the jobs that a worker has accepted with `isInOrder` while an earlier job of their key was
 * unfinished.
 *
 * If such a job finished at once and the earlier job were retried, the key's jobs would take effect out
 * of order. So it stays locked, and then either finishes after the earlier jobs or is delivered again
 * after them.
 */
export class EarlyAccepts {
  /**
   * By key hash, the offsets of jobs that workers have completed, but that wait for earlier jobs of
   * their key. Offsets are removed lazily, so some may be obsolete.
   */
  readonly #byKey = new Map<number, Set<number>>();
  readonly #changedKeys = new Set<number>();

  /**
   * Whether `resolve` should be called, because jobs that were completed ahead of an earlier job with
   * the same key may now be ready to finish or requeue.
   */
  get hasChanges(): boolean {
    return this.#changedKeys.size > 0;
  }

  add({ keyHash, offset }: Job): void {
    this.#byKey.set(keyHash, (this.#byKey.get(keyHash) ?? new Set<number>()).add(offset));
    this.#changedKeys.add(keyHash);
  }

  /**
   * Notes that a job was unlocked or finished. To keep a key's order, the acks of its later jobs are deferred until
   * this job ends, so the next `resolve` call must decide on those acks.
   */
  changed({ keyHash }: Job): void {
    if (this.#byKey.has(keyHash)) this.#changedKeys.add(keyHash);
  }

  /**
   * Checks the jobs that workers have completed ahead of an earlier job with the same key. Such a job is
   * finished once no earlier job is left. It is requeued if an earlier job must run again, to keep the
   * key's order.
   */
  resolve(index: KeyedJobs, { finish, returnJob }: EarlyAcceptOutcomes): void {
    const { locks, table } = index;
    for (const keyHash of this.#changedKeys) {
      let first = index.firstOfKey(keyHash);
      for (; first !== undefined && locks.get(first.offset)?.isAccepted; first = index.firstOfKey(keyHash))
        finish(first);
      const offsets = this.#byKey.get(keyHash)!;
      for (const offset of offsets) {
        const lock = locks.get(offset);
        if (lock?.isAccepted && first !== undefined && isAwaited(index, first, lock.owner)) continue;
        offsets.delete(offset);
        if (lock?.isAccepted) (first === undefined ? finish : returnJob)(table.get(offset)!);
      }
      if (offsets.size === 0) this.#byKey.delete(keyHash);
      this.#changedKeys.delete(keyHash);
    }
  }
}

/**
 * Whether a key's first job can finish without another delivery: it is locked by `owner`, or being
 * dead-lettered.
 */
export function isAwaited({ locks }: KeyedJobs, first: Job, owner: number): boolean {
  return first.state === "dead" || locks.ownerOf(first.offset) === owner;
}
