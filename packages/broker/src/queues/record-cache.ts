// Keeps the decoded records of jobs that will be delivered soon. Records are views into the bytes
// of the read that found them, so memory is counted, and evicted, by whole reads.

import { OffsetMap } from "@varve/coordinators";
import type { JobRecord } from "./committed-records.ts";
import { recordCacheBytesMax } from "./limits.ts";

interface Page {
  readonly entries: OffsetMap<Entry>;
  readonly offsets: number[];
  readonly bytes: number;
  unfinished: number;
}

interface Entry {
  readonly record: JobRecord;
  readonly page: Page;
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
    if (page.unfinished > 0) for (const offset of page.offsets) page.entries.delete(offset);
  }
}

/** The records of one queue partition. */
export class RecordCache {
  readonly #budget: RecordCacheBudget;
  readonly #entries = new OffsetMap<Entry>();

  constructor(budget: RecordCacheBudget) {
    this.#budget = budget;
  }

  get(offset: number): JobRecord | undefined {
    return this.#entries.get(offset)?.record;
  }

  /** @param bytes the memory that the records keep alive. */
  add(records: readonly JobRecord[], bytes: number): void {
    const missing = records.filter(({ offset }) => this.#entries.get(offset) === undefined);
    if (missing.length === 0) return;
    const page: Page = {
      entries: this.#entries,
      offsets: missing.map(({ offset }) => offset),
      bytes,
      unfinished: missing.length,
    };
    this.#budget.add(page);
    for (const record of missing) this.#entries.set(record.offset, { record, page });
  }

  delete(offset: number): void {
    const page = this.#entries.get(offset)?.page;
    if (page === undefined) return;
    this.#entries.delete(offset);
    page.unfinished -= 1;
    if (page.unfinished === 0) this.#budget.evict(page);
  }

  clear(): void {
    this.#entries.forEach(({ page }) => {
      this.#budget.evict(page);
    });
  }
}
