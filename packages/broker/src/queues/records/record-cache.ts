// Keeps the records of jobs that will be delivered soon. Records are views into the bytes
// of the read that found them, so memory is counted, and evicted, by whole reads.
//
// Those bytes may be pooled, and are reused after an eviction. So code that keeps a cached record beyond the current
// call must retain its batch, or copy the record.

import { OffsetMap } from "@varve/coordinators";
import { invariant } from "@varve/model";
import { isLeased, releaseAll } from "@varve/runtime";
import type { RecordRun } from "./record-run.ts";

/**
 * The fewest consecutive jobs that one delivery must have for their records to be dropped from the cache
 * at once. Dropping fewer would free little memory, and a retry would have to read the log again.
 */
const droppedRunMin = 16;
/**
 * The smallest fraction of one log read's cached records that a delivery must have for its records to be
 * dropped from the cache at once. Memory is freed only by whole reads, so dropping fewer would gain
 * little.
 */
const droppedShareMin = 0.25;
/**
 * Queues stop using large log reads when the broker's record cache is at least a quarter full and more
 * than this many queue partitions share it. Their large reads would evict each other's undelivered
 * records.
 */
const bulkReadersMax = 8;
/**
 * Queues stop using large log reads when the broker's record cache is at least a quarter full and holds
 * the results of more than this many reads. So many results fit only if most are small. Small results
 * mean that the queues have no backlog, so large reads would not help.
 */
const bulkPagesMax = 128;

/** The cached records of one log read. They share a buffer, so they are counted and evicted together. */
interface Page {
  readonly bytes: number;
  /**
   * The page's records. Eviction empties this list, because V8 can keep an object that was deleted from a
   * `Set` alive until a full garbage collection, and with it the records' buffer.
   */
  runs: readonly RecordRun[];
  /** The buffers that hold the page's records. Eviction releases them to the buffer pool. */
  chunks: readonly Uint8Array[];
  /** The cache entries of the page's whole queue partition. Eviction removes the page's offsets from this map. */
  readonly entries: OffsetMap<Entry>;
  recordCount: number;
  /**
   * How many of the page's records are still cached. The count falls as delivered or finished jobs' records
   * are dropped. At 0 the page is evicted, which frees its buffers.
   */
  cachedCount: number;
}

/** What the cache keeps for an offset: its {@link RecordRun} and {@link Page}. All offsets of a run share one entry. */
interface Entry {
  readonly run: RecordRun;
  readonly page: Page;
}

/** Bounds the total memory of a broker's record caches, by evicting the oldest log reads first. */
export class RecordCacheBudget {
  readonly #pages = new Set<Page>();
  /** How many cached log reads (pages) each queue partition has, keyed by its map of entries. */
  readonly #pageCounts = new Map<object, number>();
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** How much memory one cache can fill without evicting the records of the others. */
  get shareBytes(): number {
    return this.#bytesMax / Math.max(1, this.#pageCounts.size);
  }

  /** Whether a queue may read further ahead than it must, since few queues compete for the cache. */
  get allowsBulkReads(): boolean {
    if (this.#bytes < this.#bytesMax / 4) return true;
    return this.#pages.size <= bulkPagesMax && this.#pageCounts.size <= bulkReadersMax;
  }

  /**
   * Charges a new {@link Page} to the cache's memory limit, and evicts the oldest pages until it fits. The
   * new page stays even if it exceeds the limit by itself.
   */
  add(page: Page): void {
    this.#bytes += page.bytes;
    while (this.#bytes > this.#bytesMax && this.#pages.size > 0) this.evict(this.#pages.values().next().value!);
    this.#pages.add(page);
    this.#pageCounts.set(page.entries, (this.#pageCounts.get(page.entries) ?? 0) + 1);
  }

  evict(page: Page): void {
    if (!this.#pages.delete(page)) return;
    this.#bytes -= page.bytes;
    const pagesLeft = this.#pageCounts.get(page.entries)! - 1;
    if (pagesLeft > 0) this.#pageCounts.set(page.entries, pagesLeft);
    else this.#pageCounts.delete(page.entries);
    const { runs } = page;
    page.runs = [];
    releaseAll(page.chunks);
    page.chunks = [];
    if (page.cachedCount === 0) return;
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

  /** How much memory this cache can fill without evicting the records of other queue partitions. */
  get shareBytes(): number {
    return this.#budget.shareBytes;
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
      cachedCount: 0,
    };
    for (let at = 0; at < runs.length; at += 1) {
      const run = runs[at]!;
      const entry = { run, page };
      if (isWanted === undefined) page.recordCount += entries.fill(run.offset, run.end, entry);
      else {
        for (let offset = run.offset; offset < run.end; offset += 1)
          if (isWanted(offset)) page.recordCount += entries.fill(offset, offset + 1, entry);
      }
    }
    page.cachedCount = page.recordCount;
    if (page.recordCount > 0) this.#budget.add(page);
    else releaseAll(chunks);
  }

  delete(offset: number): void {
    this.#deleteRange(offset, offset + 1);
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
    this.#deleteRange(firstOffset, lastOffset + 1);
  }

  clear(): void {
    this.#entries.forEach(({ page }) => {
      this.#budget.evict(page);
    });
  }

  #deleteRange(start: number, end: number): void {
    for (let offset = start, count = 1; offset < end; offset += count, count = 1) {
      const page = this.#entries.get(offset)?.page;
      if (page === undefined) continue;
      count = this.#entries.deleteRun(offset, end);
      invariant(page.cachedCount >= count, "a cached record belongs to an empty page");
      page.cachedCount -= count;
      if (page.cachedCount === 0) this.#budget.evict(page);
    }
  }
}

/**
 * Returns `bytes` plus, if `chunk` is a view of a pooled buffer, the size of the rest of that buffer.
 * Caching the chunk keeps the whole buffer from being reused, so all of it counts as cache memory.
 */
function addUnusedBytes(bytes: number, chunk: Uint8Array): number {
  return isLeased(chunk) ? bytes + chunk.buffer.byteLength - chunk.length : bytes;
}
