// Jobs of a run that were accepted in order, but ahead of an earlier job. Each stays locked until the
// earlier jobs are finished, and is then finished too. If one of them is delivered again, so is it.

import type { Job, JobTable } from "./job-table.ts";
import type { Locks } from "./locks.ts";

/** The members of `JobIndex` that it reads. */
export interface KeyedJobs {
  readonly table: JobTable;
  readonly locks: Locks;
  firstOfKey(keyHash: number): Job | undefined;
}

export interface EarlyAcceptOutcomes {
  finish(job: Job): void;
  /** Returns the job to the queue. */
  giveBack(job: Job): void;
}

export class EarlyAccepts {
  /** Offsets by key. Entries may be stale. */
  readonly #byKey = new Map<number, Set<number>>();
  readonly #changedKeys = new Set<number>();

  /** Whether `settle` may have something to do. */
  get hasChanges(): boolean {
    return this.#changedKeys.size > 0;
  }

  add({ keyHash, offset }: Job): void {
    this.#byKey.set(keyHash, (this.#byKey.get(keyHash) ?? new Set<number>()).add(offset));
    this.#changedKeys.add(keyHash);
  }

  /** The job was unlocked or finished. */
  changed({ keyHash }: Job): void {
    if (this.#byKey.has(keyHash)) this.#changedKeys.add(keyHash);
  }

  /** Ends the wait of each job whose earlier jobs are finished, or have left its worker. */
  settle(index: KeyedJobs, { finish, giveBack }: EarlyAcceptOutcomes): void {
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
        if (lock?.isAccepted) (first === undefined ? finish : giveBack)(table.get(offset)!);
      }
      if (offsets.size === 0) this.#byKey.delete(keyHash);
      this.#changedKeys.delete(keyHash);
    }
  }
}

/** Whether the first job of a key can still finish without another delivery. */
export function isAwaited({ locks }: KeyedJobs, first: Job, owner: number): boolean {
  return first.state === "dead" || locks.ownerOf(first.offset) === owner;
}
