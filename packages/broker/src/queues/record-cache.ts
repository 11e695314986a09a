// Keeps the records of jobs that will be delivered soon. Records are views into the bytes
// of the read that found them, so memory is counted, and evicted, by whole reads.

import { OffsetMap } from "@varve/coordinators";
import { recordCacheBytesMax } from "./limits.ts";
import type { RecordRun } from "./record-run.ts";

/** The shortest run that is dropped on delivery: in jobs, and as a share of its page. */
const droppedRunMin = 16;
const droppedShareMin = 0.25;

interface Page {
  readonly bytes: number;
  /** Emptied on eviction: the tables that a `Set` has outgrown keep their entries until a full collection. */
  runs: readonly RecordRun[];
  /** Those of its cache. */
  readonly entries: OffsetMap<Entry>;
  recordCount: number;
  unfinished: number;
}

/** Shared by the offsets of a run. */
interface Entry {
  readonly run: RecordRun;
  readonly page: Page;
}

/** Shared by all caches of a broker. Evicts the oldest pages first. */
export class RecordCacheBudget {
  readonly #pages = new Set<Page>();
  #bytes = 0;

  /** Never evicts `page` itself. */
  add(page: Page): void {
    this.#bytes += page.bytes;
    while (this.#bytes > recordCacheBytesMax && this.#pages.size > 0) this.evict(this.#pages.values().next().value!);
    this.#pages.add(page);
  }

  evict(page: Page): void {
    if (!this.#pages.delete(page)) return;
    this.#bytes -= page.bytes;
    const { runs } = page;
    page.runs = [];
    if (page.unfinished === 0) return;
    for (const run of runs) {
      // An offset that was dropped may since have been cached in another page.
      for (let offset = run.offset; offset < run.end; offset += 1)
        if (page.entries.get(offset)?.page === page) page.entries.delete(offset);
    }
  }
}

/** The records of one queue partition. */
export class RecordCache {
  readonly #budget: RecordCacheBudget;
  readonly #entries = new OffsetMap<Entry>();

  constructor(budget: RecordCacheBudget) {
    this.#budget = budget;
  }

  /** The run that holds the record. */
  get(offset: number): RecordRun | undefined {
    return this.#entries.get(offset)?.run;
  }

  /** @param bytes the memory that the runs keep alive. */
  add(runs: readonly RecordRun[], bytes: number, isWanted?: (offset: number) => boolean): void {
    const entries = this.#entries;
    const page: Page = { bytes, runs, entries, recordCount: 0, unfinished: 0 };
    for (let at = 0; at < runs.length; at += 1) {
      const run = runs[at]!;
      const entry = { run, page };
      for (let offset = run.offset; offset < run.end; offset += 1) {
        if (entries.get(offset) !== undefined || isWanted?.(offset) === false) continue;
        entries.set(offset, entry);
        page.recordCount += 1;
      }
    }
    page.unfinished = page.recordCount;
    if (page.recordCount > 0) this.#budget.add(page);
  }

  delete(offset: number): void {
    const page = this.#entries.get(offset)?.page;
    if (page === undefined) return;
    this.#entries.delete(offset);
    page.unfinished -= 1;
    if (page.unfinished === 0) this.#budget.evict(page);
  }

  /**
   * Drops a run of jobs that were delivered for the first time, since few of those return. A short run
   * stays: it would not pay for reading its page again.
   */
  delivered(firstOffset: number, lastOffset: number): void {
    const page = this.#entries.get(firstOffset)?.page;
    const count = lastOffset - firstOffset + 1;
    if (page === undefined || count < Math.max(droppedRunMin, page.recordCount * droppedShareMin)) return;
    for (let offset = firstOffset; offset <= lastOffset; offset += 1) this.delete(offset);
  }

  clear(): void {
    this.#entries.forEach(({ page }) => {
      this.#budget.evict(page);
    });
  }
}
