// Reads the records of jobs that lie far apart in the log, as delayed jobs and retries do when they are due.

import type { JobQueue } from "@varve/coordinators";
import { failureOf } from "@varve/model";
import { runTask, type Task } from "@varve/runtime";
import type { RecordCache } from "./record-cache.ts";

/**
 * How to tell whether a job lies far from other due jobs: how many following offsets to check, and how soon their
 * jobs must be due to count.
 */
const probe = { offsets: 64, dueWithinMs: 1_000 };
/** The fraction of a log range's records that must be needed for one large read to beat a read per job. */
const neededShareMin = 1 / 8;
const readsMax = 8;

/**
 * Reads the records of jobs that lie far apart in the log, such as due retries. Each job costs one read of its own
 * batch, and the reads of the next jobs overlap with it.
 */
export class ScatteredReads {
  readonly #jobs: JobQueue;
  readonly #cache: RecordCache;
  readonly #readBatch: (offset: number) => Task<void>;
  /** The reads in progress, by the offset of their job. */
  readonly #reads = new Map<number, Promise<void>>();

  /**
   * Creates the reader of one queue partition's jobs that lie far apart in the log.
   * @param readBatch reads the batch with a job's record, and caches that record.
   */
  constructor(jobs: JobQueue, cache: RecordCache, readBatch: (offset: number) => Task<void>) {
    this.#jobs = jobs;
    this.#cache = cache;
    this.#readBatch = readBatch;
  }

  isScattered(offset: number, nowMs: number): boolean {
    const needed = this.#jobs.dueIn(offset, offset + probe.offsets, nowMs + probe.dueWithinMs);
    return needed.length < probe.offsets * neededShareMin;
  }

  /**
   * Reads a job's record into the cache. If that must wait for the disk, also starts reading the records of the
   * next jobs to be delivered.
   * @param localStart the offset below which records are in the object store, and are not read ahead.
   */
  fetch(offset: number, localStart: number): Promise<void> | undefined {
    if (this.#cache.get(offset) !== undefined) return undefined;
    const reading = this.#read(offset);
    if (reading === undefined) return undefined;
    for (const next of this.#jobs.upcoming(2 * readsMax)) {
      if (this.#reads.size >= readsMax) break;
      // A nearby job is probably in a batch that is being read.
      const isNear = [...this.#reads.keys()].some((other) => Math.abs(other - next) < probe.offsets);
      if (isNear || next < localStart || this.#cache.get(next) !== undefined) continue;
      // The job's own turn repeats a read that has failed, and reports the error.
      (async () => this.#read(next))().catch(failureOf);
    }
    return reading;
  }

  #read(offset: number): Promise<void> | undefined {
    if (this.#reads.has(offset)) return this.#reads.get(offset);
    const started = runTask(this.#readBatch(offset));
    if (!(started instanceof Promise)) return undefined;
    const reading = started.finally(() => this.#reads.delete(offset));
    this.#reads.set(offset, reading);
    return reading;
  }
}
