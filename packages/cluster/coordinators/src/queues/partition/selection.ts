// Which jobs an acquire request may lock.

import type { Job } from "./job-rows.ts";
import type { JobTable } from "./job-table.ts";
import type { KeyBacklogs } from "./key-backlogs.ts";
import type { KeyGate } from "./key-gate.ts";
import type { KeyBatching } from "./key-order.ts";
import type { Locks } from "./locks.ts";
import type { ReadyView } from "./ready-view.ts";

/** The options of an acquire request that decide which jobs it may lock. */
export interface Selection {
  /** The ready jobs that match the request's filter, if it has one. */
  readonly view?: ReadyView | undefined;
  /** Set if the request may lock several jobs of one key although the queue is ordered by key. */
  readonly keyBatching?: KeyBatching | undefined;
  /** Whether a key's first job may be delivered again while later jobs of that key are still locked. */
  readonly ignoresLaterLocks?: boolean | undefined;
  /**
   * Restricts the request to jobs with the same record keys as jobs that the worker is already running.
   * `offsets` are those running jobs, and `owner` is the hash of the worker's member id.
   */
  readonly follows?: { readonly owner: number; readonly offsets: readonly number[] } | undefined;
}

/**
 * The view of a queue's jobs and locks that is needed to find the next job of a record key that a worker is
 * already running. `JobIndex` implements it.
 */
interface KeyedJobs {
  readonly table: JobTable;
  readonly locks: Locks;
  readonly keys: KeyGate;
  readonly backlogs: KeyBacklogs;
}

/**
 * Returns the next job that a worker may lock among those with the same record keys as the jobs that it is running
 * (`offsets`), if any.
 */
export function nextFollower(index: KeyedJobs, { owner, offsets }: NonNullable<Selection["follows"]>): Job | undefined {
  const isOwn = ({ offset }: Job) => index.locks.ownerOf(offset) === owner;
  for (const offset of offsets) {
    const held = index.table.get(offset);
    const job = held !== undefined && isOwn(held) ? index.keys.follower(held.keyHash, owner, isOwn) : undefined;
    if (job !== undefined && !hasReadyBacklog(index, job.keyHash)) return job;
  }
  return undefined;
}

/** Whether jobs of this key were just unpacked and are not in its line yet, so that its next job is unknown. */
function hasReadyBacklog({ backlogs, table }: KeyedJobs, keyHash: number): boolean {
  for (const { frontOffset } of backlogs.ofKey(keyHash)) if (table.get(frontOffset)!.state === "ready") return true;
  return false;
}
