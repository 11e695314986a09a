// Order per key. A delivered job holds its key until it is finished; the key's other jobs are set
// aside as they reach the front of the queue, and come back one at a time.

import type { Job, JobTable } from "./job-table.ts";
import { OffsetHeap } from "./offset-heap.ts";

export class KeyOrder {
  readonly #jobs: JobTable;
  readonly #unblock: (job: Job) => void;
  readonly #holders = new Map<number, number>();
  /** Locked jobs per key. More than one only if they were locked before the order was enabled. */
  readonly #lockCounts = new Map<number, number>();
  /** Blocked jobs, and delivered jobs that do not hold their key. Entries may be stale. */
  readonly #waiting = new Map<number, OffsetHeap>();

  /** @param unblock makes a blocked job ready. */
  constructor(jobs: JobTable, unblock: (job: Job) => void) {
    this.#jobs = jobs;
    this.#unblock = unblock;
  }

  /** Keys that have jobs waiting for their turn. */
  get waitingKeys(): number {
    return this.#waiting.size;
  }

  /** Registers a job that was loaded, or that predates the order. Call in offset order. */
  adopt(job: Job): void {
    if (job.keyHash === 0 || job.deliveryCount === 0) return;
    if (job.state === "locked") this.#countLock(job.keyHash, 1);
    if (this.#holders.has(job.keyHash)) this.#wait(job);
    else this.#holders.set(job.keyHash, job.offset);
  }

  /** Whether the job may be locked now. If not, the caller must mark it as blocked. */
  admit(job: Job): boolean {
    const holder = this.#holders.get(job.keyHash);
    if ((holder ?? job.offset) === job.offset && !this.#lockCounts.has(job.keyHash)) return true;
    if (holder !== job.offset) this.#wait(job);
    return false;
  }

  locked({ keyHash, offset }: Job): void {
    if (keyHash === 0) return;
    this.#holders.set(keyHash, offset);
    this.#countLock(keyHash, 1);
  }

  /** Call after the table reflects that the job was unlocked or finished. */
  changed({ keyHash, offset }: Job, wasLocked: boolean): void {
    if (keyHash === 0) return;
    if (wasLocked) this.#countLock(keyHash, -1);
    if (this.#holders.get(keyHash) === offset && !this.#jobs.get(offset)?.deliveryCount) this.#holders.delete(keyHash);
    const holder = this.#holders.get(keyHash);
    const next = holder === undefined ? this.#nextWaiting(keyHash) : this.#jobs.get(holder);
    if (next === undefined) return;
    if (next.deliveryCount > 0) this.#holders.set(keyHash, next.offset);
    if (next.state === "blocked") this.#unblock(next);
  }

  #nextWaiting(keyHash: number): Job | undefined {
    const waiting = this.#waiting.get(keyHash);
    while (waiting?.size) {
      const job = this.#jobs.get(waiting.pop()!);
      if (waiting.size === 0) this.#waiting.delete(keyHash);
      if (job !== undefined && (job.state === "blocked" || job.deliveryCount > 0)) return job;
    }
    return undefined;
  }

  #wait({ keyHash, offset }: Job): void {
    const waiting = this.#waiting.get(keyHash) ?? new OffsetHeap();
    waiting.push(offset);
    this.#waiting.set(keyHash, waiting);
  }

  #countLock(keyHash: number, change: number): void {
    const count = (this.#lockCounts.get(keyHash) ?? 0) + change;
    if (count === 0) this.#lockCounts.delete(keyHash);
    else this.#lockCounts.set(keyHash, count);
  }
}
