// Keeps the decoded records of jobs that will be delivered soon. Records are views into the bytes
// of the read that found them, so memory is counted, and evicted, by whole reads.

import { OffsetMap } from "@varve/coordinators";
import type { JobRecord } from "./job-record.ts";
import { recordCacheBytesMax } from "./limits.ts";

/** The shortest run that is dropped on delivery: in jobs, and as a share of its page. */
const droppedRunMin = 16;
const droppedShareMin = 0.25;

interface Page {
  /** Removes the page's records from their cache. */
  forget(): void;
  readonly bytes: number;
  readonly recordCount: number;
  unfinished: number;
}

/** Shared by all caches of a broker. Evicts the oldest pages first. */
export class RecordCacheBudget {
  readonly #pages = new Set<Page>();
  #bytes = 0;

  /** Never evicts `page` itself. */
  add(page: Page): void {
    this.#bytes += page.bytes;
    for (const oldest of this.#pages) {
      if (this.#bytes <= recordCacheBytesMax) break;
      this.evict(oldest);
    }
    this.#pages.add(page);
  }

  evict(page: Page): void {
    if (!this.#pages.delete(page)) return;
    this.#bytes -= page.bytes;
    if (page.unfinished > 0) page.forget();
  }
}

/** The records of one queue partition. */
export class RecordCache {
  readonly #budget: RecordCacheBudget;
  readonly #records = new OffsetMap<JobRecord>();
  readonly #pages = new OffsetMap<Page>();

  constructor(budget: RecordCacheBudget) {
    this.#budget = budget;
  }

  get(offset: number): JobRecord | undefined {
    return this.#records.get(offset);
  }

  /** @param bytes the memory that the records keep alive. */
  add(records: readonly JobRecord[], bytes: number): void {
    const missing = records.filter(({ offset }) => this.#records.get(offset) === undefined);
    if (missing.length === 0) return;
    const page = this.#newPage(
      missing.map(({ offset }) => offset),
      bytes,
    );
    this.#budget.add(page);
    for (const record of missing) {
      this.#records.set(record.offset, record);
      this.#pages.set(record.offset, page);
    }
  }

  delete(offset: number): void {
    const page = this.#pages.get(offset);
    if (page === undefined) return;
    this.#remove(offset);
    page.unfinished -= 1;
    if (page.unfinished === 0) this.#budget.evict(page);
  }

  /**
   * Drops a run of jobs that were delivered for the first time, since few of those return. A short run
   * stays: it would not pay for reading its page again.
   */
  delivered(run: readonly JobRecord[]): void {
    const page = this.#pages.get(run[0]!.offset);
    if (page === undefined || run.length < Math.max(droppedRunMin, page.recordCount * droppedShareMin)) return;
    for (const { offset } of run) this.delete(offset);
  }

  clear(): void {
    this.#pages.forEach((page) => {
      this.#budget.evict(page);
    });
  }

  #newPage(offsets: readonly number[], bytes: number): Page {
    const forget = () => {
      // An offset that was dropped may since have been cached in another page.
      for (const offset of offsets) if (this.#pages.get(offset) === page) this.#remove(offset);
    };
    const page: Page = { forget, bytes, recordCount: offsets.length, unfinished: offsets.length };
    return page;
  }

  #remove(offset: number): void {
    this.#records.delete(offset);
    this.#pages.delete(offset);
  }
}
