// Chooses the records of a log read that are worth decoding and caching, for jobs that do not run in log order.

import type { Job, JobQueue } from "@varve/coordinators";
import { releaseAll } from "@varve/runtime";
import { type CommittedRecords, recordOverheadBytes } from "./committed-records.ts";
import type { RecordCache } from "./record-cache.ts";
import { RecordRun } from "./record-run.ts";

/** The other jobs of a read are cached if they are due within this time. */
const cachedAheadMs = 60_000;
/** The share of a read's records that must be needed for caching the read as it is, without copies. */
const wholeShareMin = 3 / 4;
/** The part of a queue's share of the cache that the records of its next priorities may take. */
const aheadShare = 3 / 4;

/** The choice for one read. */
export interface Choice {
  /** See `RecordSelector`. */
  select(start: number, end: number): readonly number[] | undefined;
  /** Caches the chosen records, and takes over the read's buffers. */
  keep(read: CommittedRecords): void;
}

/**
 * A backlog with mixed priorities is read once for each of them, unless a pass keeps the records of the next ones.
 * So every read keeps its highest priorities, in the proportion that the cache can hold of the whole backlog.
 */
export class RecordSelection {
  readonly #jobs: JobQueue;
  readonly #cache: RecordCache;
  /** The mean memory of a record in the last copies. */
  #recordBytes = 2 * recordOverheadBytes;

  constructor(jobs: JobQueue, cache: RecordCache) {
    this.#jobs = jobs;
    this.#cache = cache;
  }

  /** Starts the choice for a read for the job at `offset`, which is needed now. */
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

  /** The lowest priority whose records are kept. Those of the priority `own` always are. */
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
