// Chooses the records of a log read that are worth decoding and caching, for jobs that do not run in log order.

import type { Job, JobQueue } from "@varve/coordinators";
import { releaseAll } from "@varve/runtime";
import { type CommittedRecords, recordOverheadBytes } from "./committed-records.ts";
import type { RecordCache } from "./record-cache.ts";
import { RecordRun } from "./record-run.ts";

/** A log read for one job also caches the records of other jobs that are due within this time. */
const cachedAheadMs = 60_000;
/** The fraction of a log read's records that must be needed for the read to be cached as it is, without copies. */
const wholeShareMin = 3 / 4;
/** The fraction of a queue's cache space that may hold records of the priorities that it will deliver next. */
const aheadShare = 3 / 4;

/** The choice of the records to decode and cache from one log read. */
export interface Choice {
  /** Returns the ascending offsets to decode among [start, end), or undefined for all. See `RecordSelector`. */
  select(start: number, end: number): readonly number[] | undefined;
  /** Caches the chosen records, and takes over the read's buffers. */
  keep(read: CommittedRecords): void;
}

/**
 * Chooses which records of a log read to cache, for jobs that do not run in log order. Without caching, a backlog
 * with mixed priorities would be read once for each priority. So every read caches the records of its highest
 * priorities, in the proportion that the cache can hold of the whole backlog.
 */
export class RecordSelection {
  readonly #jobs: JobQueue;
  readonly #cache: RecordCache;
  /** The mean memory per record among the records that were last copied into the cache. */
  #recordBytes = 2 * recordOverheadBytes;

  constructor(jobs: JobQueue, cache: RecordCache) {
    this.#jobs = jobs;
    this.#cache = cache;
  }

  /** Starts choosing records for a log read that fetches the job at `offset`, which is needed now. */
  begin(offset: number, nowMs: number): Choice {
    let selected: readonly number[] | undefined;
    const isUnfinished = (cached: number) => this.#jobs.has(cached);
    return {
      select: (start, end) => {
        const needed = this.#needed(offset, start, end, nowMs);
        selected = needed.length < (end - start) * wholeShareMin ? needed : undefined;
        return selected;
      },
      keep: ({ runs, bytes, chunks = [] }) => {
        if (selected === undefined) return this.#cache.add(runs, bytes, chunks, isUnfinished);
        const copies = RecordRun.copyAll(runs);
        releaseAll(chunks);
        const copiedBytes = copies.reduce((sum, { sizeBytes }) => sum + sizeBytes + recordOverheadBytes, 0);
        if (copies.length > 0) this.#recordBytes = copiedBytes / copies.length;
        this.#cache.add(copies, copiedBytes, [], isUnfinished);
      },
    };
  }

  #needed(first: number, start: number, end: number, nowMs: number): number[] {
    const jobs = this.#jobs.dueIn(start, end, nowMs + cachedAheadMs);
    const own = jobs.find(({ offset }) => offset === first)?.priority;
    const priorityMin = own === undefined ? Number.NEGATIVE_INFINITY : this.#lowestKept(jobs, own);
    const offsets: number[] = [];
    for (const { offset, priority } of jobs)
      if (priority >= priorityMin && this.#cache.get(offset) === undefined) offsets.push(offset);
    return offsets;
  }

  /** The lowest job priority whose records are cached from a read. Records of the priority `own` always are. */
  #lowestKept(jobs: readonly Job[], own: number): number {
    const share = (this.#cache.shareBytes * aheadShare) / (this.#jobs.counts.indexed * this.#recordBytes);
    if (share >= 1 || !this.#jobs.hasPriorities) return Number.NEGATIVE_INFINITY;
    const counts = new Map<number, number>();
    for (const { priority } of jobs) if (priority <= own) counts.set(priority, (counts.get(priority) ?? 0) + 1);
    let lowest = own;
    let left = share * jobs.length;
    for (const priority of Int32Array.from(counts.keys()).sort().reverse()) {
      left -= counts.get(priority)!;
      if (left < 0) break;
      lowest = priority;
    }
    return lowest;
  }
}
