// Jobs that were cancelled or purged while a worker had them. Such a job is finished, but its lock
// stays, and with it the job's key, until the worker acknowledges the job or the lock expires.

import { invariant, type Revocation } from "@varve/model";
import { blockOf, type Job } from "./job-rows.ts";
import { type Lock, Locks } from "./locks.ts";

export interface RevokedJob {
  readonly job: Job;
  readonly ending: Revocation;
}

/**
 * The jobs that were cancelled or purged while a worker ran them. Each keeps its lock until the worker
 * stops, so that its key's next job does not run beside it. Invariant: a job is added once, or its key
 * would never be freed.
 */
export class RevokedJobs {
  readonly locks: Locks = new Locks();
  /**
   * The cancelled or purged jobs that still have a lock, by the number of their offset range (`blockOf`)
   * and then by offset.
   */
  readonly #blocks = new Map<number, Map<number, RevokedJob>>();
  /** The offsets of the cancelled or purged jobs whose workers have not been told yet. */
  readonly #unnotified = new Set<number>();

  get(offset: number): RevokedJob | undefined {
    return this.#blocks.size === 0 ? undefined : this.#blocks.get(blockOf(offset))?.get(offset);
  }

  blockNumbers(): Iterable<number> {
    return this.#blocks.keys();
  }

  /** The cancelled or purged jobs that still have a lock in one block, in no particular order. */
  inBlock(block: number): RevokedJob[] {
    return [...(this.#blocks.get(block)?.values() ?? [])];
  }

  add(revoked: RevokedJob, lock: Lock): void {
    const { offset } = revoked.job;
    const block = this.#blocks.get(blockOf(offset)) ?? new Map<number, RevokedJob>();
    invariant(!block.has(offset), "a job was revoked twice");
    this.#blocks.set(blockOf(offset), block.set(offset, revoked));
    this.locks.add(offset, lock);
    this.#unnotified.add(offset);
  }

  /** Forgets a cancelled or purged job and its lock. The job must have been added. */
  delete(offset: number): void {
    const block = this.#blocks.get(blockOf(offset))!;
    block.delete(offset);
    if (block.size === 0) this.#blocks.delete(blockOf(offset));
    this.locks.delete(offset);
    this.#unnotified.delete(offset);
  }

  /**
   * Whether a worker must be told that one of its running jobs was cancelled or purged. Each job is
   * reported only once.
   * @param owner the hash of the worker's member id.
   */
  takeNotice(owner: number): boolean {
    const before = this.#unnotified.size;
    for (const offset of this.#unnotified) if (this.locks.ownerOf(offset) === owner) this.#unnotified.delete(offset);
    return this.#unnotified.size < before;
  }
}
