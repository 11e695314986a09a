// Keeps the records of jobs that will be delivered soon. Records are views into the bytes
// of the read that found them, so memory is counted, and evicted, by whole reads.
//
// Those bytes may be pooled, and are reused after an eviction. So code that keeps a cached record beyond the current
// call must retain its batch, or copy the record.

import { OffsetMap } from "@varve/coordinators";
import { invariant } from "@varve/model";
import { isLeased, releaseAll } from "@varve/runtime";
import { recordCacheBytesMax } from "../limits.ts";
import type { RecordRun } from "./record-run.ts";

/** The fewest consecutive jobs whose records are dropped from the cache as soon as they are delivered. */
const droppedRunMin = 16;
/** The smallest fraction of a cached log read that is dropped from the cache as soon as it is delivered. */
const droppedShareMin = 0.25;
/** With records of more queue partitions in a busy cache, large reads would evict each other before their delivery. */
const bulkReadersMax = 8;
/** A cache with more log reads than this holds mostly small ones, so its queues are not draining backlogs. */
const bulkPagesMax = 128;

/** The cached records of one log read. They share a buffer, so they are counted and evicted together. */
interface Page {
  readonly bytes: number;
  /**
   * The page's records. Eviction empties this list, because V8 can keep an object that was deleted from a
   * `Set` alive until a full garbage collection, and with it the records' buffer.
   */
  runs: readonly RecordRun[];
  /** The buffers of the log read. The page holds one reference to each until it is evicted. */
  chunks: readonly Uint8Array[];
  /** The offset index of the `RecordCache` that owns this page. Eviction removes the page's offsets from it. */
  readonly entries: OffsetMap<Entry>;
  recordCount: number;
  /**
   * How many offsets in `entries` point to this page. Invariant: at least 1 while any does, or they would
   * escape eviction.
   */
  unfinished: number;
}

/** Where a cached record is. All offsets of one run of consecutive records share an entry. */
interface Entry {
  readonly run: RecordRun;
  readonly page: Page;
}

/** Bounds the total memory of a broker's record caches, by evicting the oldest log reads first. */
export class RecordCacheBudget {
  readonly #pages = new Set<Page>();
  #bytes = 0;

  /** Whether a queue may read further ahead than it must, since few queues compete for the cache. */
  get allowsBulkReads(): boolean {
    if (this.#bytes < recordCacheBytesMax / 4) return true;
    if (this.#pages.size > bulkPagesMax) return false;
    const caches = new Set<object>();
    for (const { entries } of this.#pages) if (caches.add(entries).size > bulkReadersMax) return false;
    return true;
  }

  /**
   * Counts a new page, and evicts older ones to make room. The new page stays even if it exceeds the
   * budget alone.
   */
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
    releaseAll(page.chunks);
    page.chunks = [];
    if (page.unfinished === 0) return;
    for (const run of runs) {
      // An offset that was dropped may since have been cached in another page.
      for (let offset = run.offset; offset < run.end; offset += 1)
        if (page.entries.get(offset)?.page === page) page.entries.delete(offset);
    }
  }
}

/**
 * The cached records of one queue partition's jobs, by offset. Any record may be evicted, and is then
 * read again.
 */
export class RecordCache {
  readonly #budget: RecordCacheBudget;
  readonly #entries = new OffsetMap<Entry>();

  constructor(budget: RecordCacheBudget) {
    this.#budget = budget;
  }

  /** The run of consecutive records that includes `offset`, if that record is cached. */
  get(offset: number): RecordRun | undefined {
    return this.#entries.get(offset)?.run;
  }

  /**
   * Caches the records of one log read, except offsets that are cached already or that `isWanted`
   * rejects.
   * @param bytes the memory that the records keep alive.
   * @param chunks the buffers of the read. The cache takes over the caller's reference to each.
   */
  add(
    runs: readonly RecordRun[],
    bytes: number,
    chunks: readonly Uint8Array[] = [],
    isWanted?: (offset: number) => boolean,
  ): void {
    const entries = this.#entries;
    const page: Page = {
      bytes: chunks.reduce(addUnusedBytes, bytes),
      runs,
      chunks,
      entries,
      recordCount: 0,
      unfinished: 0,
    };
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
    else releaseAll(chunks);
  }

  delete(offset: number): void {
    const page = this.#entries.get(offset)?.page;
    if (page === undefined) return;
    this.#entries.delete(offset);
    invariant(page.unfinished > 0, "a cached record belongs to an empty page");
    page.unfinished -= 1;
    if (page.unfinished === 0) this.#budget.evict(page);
  }

  /**
   * Drops the records of jobs that were just delivered for the first time, since few jobs are delivered
   * twice. A short range stays cached: dropping it would free little, and a retry would cost a whole log
   * read.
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

/** Adds to `bytes` the rest of a pooled chunk's buffer, which is in use for as long as the chunk is. */
function addUnusedBytes(bytes: number, chunk: Uint8Array): number {
  return isLeased(chunk) ? bytes + chunk.buffer.byteLength - chunk.length : bytes;
}
