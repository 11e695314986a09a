// Decides which unread jobs below a stored reservation an earlier leader may have delivered.

import type { Job } from "./job-table.ts";
import type { Lock } from "./locks.ts";
import { isReservable, type NewJob } from "./new-job.ts";

export class ReservedJobs {
  readonly #end: number;
  readonly #lock: Lock;
  /** With order per key, those of earlier unfinished jobs. Locking a later job would let it overtake them. */
  readonly #busyKeys: Set<number> | undefined;

  /** @param ordered the stored jobs, if they are ordered by key. */
  constructor(end: number, lock: Lock, ordered: Iterable<Job> | undefined) {
    this.#end = end;
    this.#lock = lock;
    this.#busyKeys = ordered && new Set();
    for (const { state, deliveryCount, priority, keyHash } of ordered ?? []) {
      const isAhead = deliveryCount > 0 || (state !== "delayed" && priority >= 0);
      if (state !== "dead" && isAhead) this.#busyKeys!.add(keyHash);
    }
  }

  /** Call for each new job, in the order of offsets. @returns its lock, if a worker may have it. */
  lockOf(job: NewJob, offset: number): Lock | undefined {
    const { keyHash, isDelayed, isTimed, priority = 0, cause, ending } = job;
    if (offset >= this.#end || (keyHash !== 0 && this.#busyKeys?.has(keyHash))) return undefined;
    if (!isDelayed && !isTimed && priority >= 0 && (cause ?? ending) === undefined) this.#busyKeys?.add(keyHash);
    return isReservable(job) ? this.#lock : undefined;
  }
}
