// Jobs that were cancelled or purged while a worker had them. Such a job is finished, but its lock
// stays, and with it the job's key, until the worker acknowledges the job or the lock expires.

import type { Revocation } from "@varve/model";
import { blockOf, type Job } from "./job-table.ts";
import { type Lock, Locks } from "./locks.ts";

export interface RevokedJob {
  readonly job: Job;
  readonly ending: Revocation;
}

export class RevokedJobs {
  readonly locks: Locks = new Locks();
  /** By block, then by offset. */
  readonly #blocks = new Map<number, Map<number, RevokedJob>>();
  /** The offsets of the jobs whose workers have not been notified. */
  readonly #unnotified = new Set<number>();

  get(offset: number): RevokedJob | undefined {
    return this.#blocks.get(blockOf(offset))?.get(offset);
  }

  blockNumbers(): Iterable<number> {
    return this.#blocks.keys();
  }

  /** In no particular order. */
  inBlock(block: number): RevokedJob[] {
    return [...(this.#blocks.get(block)?.values() ?? [])];
  }

  add(revoked: RevokedJob, lock: Lock): void {
    const { offset } = revoked.job;
    const block = this.#blocks.get(blockOf(offset)) ?? new Map<number, RevokedJob>();
    this.#blocks.set(blockOf(offset), block.set(offset, revoked));
    this.locks.add(offset, lock);
    this.#unnotified.add(offset);
  }

  /** The job must exist. */
  delete(offset: number): void {
    const block = this.#blocks.get(blockOf(offset))!;
    block.delete(offset);
    if (block.size === 0) this.#blocks.delete(blockOf(offset));
    this.locks.delete(offset);
    this.#unnotified.delete(offset);
  }

  /** Whether a job of this owner was revoked since the last call. */
  takeNotice(owner: number): boolean {
    const before = this.#unnotified.size;
    for (const offset of this.#unnotified) if (this.locks.ownerOf(offset) === owner) this.#unnotified.delete(offset);
    return this.#unnotified.size < before;
  }
}
