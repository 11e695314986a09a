// Reads the retained messages of one filter from the catalog, page by page.

import { type CatalogEntry, type CatalogPage, catalogLimits } from "@varve/api";
import { matchesFilter, type SubjectFilter } from "@varve/gateway";
import type { Allowance } from "@varve/runtime";
import type { CatalogReads } from "./read-limiter.ts";
import { prefixOf, skipAfter } from "./seek.ts";
import { keysStart, retainedTable, retainedTopicBytesMax } from "./table.ts";

/** The size of the first page of retained messages. Most filters match few topics, so pages start small and grow. */
const firstPageEntries = 128;
const entryOverheadBytes = 200;

/**
 * Bounds the pages of retained messages that wait for slow subscribers. The oldest are dropped, and read again
 * later.
 */
export class PageBudget {
  readonly #bytes: Allowance;
  readonly #held = new Map<RetainedScan, number>();

  constructor(bytes: Allowance) {
    this.#bytes = bytes;
  }

  add(scan: RetainedScan, bytes: number): void {
    for (const oldest of this.#held.keys()) {
      if (this.#bytes.held + bytes <= this.#bytes.max) break;
      oldest.dropPage();
    }
    this.#held.set(scan, bytes);
    this.#bytes.held += bytes;
  }

  remove(scan: RetainedScan): void {
    this.#bytes.held -= this.#held.get(scan) ?? 0;
    this.#held.delete(scan);
  }
}

export class RetainedScan {
  readonly #catalog: CatalogReads;
  readonly #budget: PageBudget;
  readonly #filter: SubjectFilter;
  /** The matching retained messages of the current page that have not been taken yet, in reverse order. */
  #entries: CatalogEntry[] = [];
  /** The storage key up to which all matching retained messages have been returned by `take`. */
  #takenUpTo = keysStart;
  /** Where the page after the current one starts; undefined if there is none. */
  #nextAfter: string | undefined = keysStart;
  #limit = firstPageEntries;
  #loading: Promise<void> | undefined;
  #isClosed = false;

  constructor(catalog: CatalogReads, budget: PageBudget, filter: SubjectFilter, after?: string) {
    this.#catalog = catalog;
    this.#budget = budget;
    this.#filter = filter;
    if (after !== undefined) this.#takenUpTo = this.#nextAfter = after;
  }

  /** Whether `take` has returned all retained messages that match the filter. */
  get isDone(): boolean {
    return this.#entries.length === 0 && this.#nextAfter === undefined;
  }

  /**
   * Returns the next retained message that matches the filter. Undefined if there are no more, or if `load` must
   * read a page first.
   */
  take(): CatalogEntry | undefined {
    const entry = this.#entries.pop();
    if (entry !== undefined) this.#takenUpTo = entry.key;
    if (this.#entries.length === 0) this.#budget.remove(this);
    return entry;
  }

  /**
   * Reads the next page of retained messages, unless one is loaded or being loaded. After a failure, it keeps
   * failing.
   */
  load(signal: AbortSignal): Promise<void> {
    if (this.#entries.length > 0 || this.#nextAfter === undefined) return Promise.resolve();
    this.#loading ??= this.#read(this.#nextAfter, signal);
    return this.#loading;
  }

  dropPage(): void {
    this.#budget.remove(this);
    this.#entries = [];
    this.#nextAfter = this.#takenUpTo;
    this.#limit = firstPageEntries;
  }

  close(): void {
    this.#isClosed = true;
    this.dropPage();
  }

  async #read(after: string, signal: AbortSignal): Promise<void> {
    const { entries, more } = await this.#page(after, signal);
    this.#loading = undefined;
    if (this.#isClosed) return;
    const last = more ? entries.at(-1)!.key : undefined;
    this.#takenUpTo = after;
    // Keys are limited in length, and the last key is always a valid place to go on from.
    const skipped = last && skipAfter(this.#filter, last);
    this.#nextAfter = skipped !== undefined && skipped.length > retainedTopicBytesMax ? last : skipped;
    this.#limit = Math.min(2 * this.#limit, catalogLimits.pageEntriesMax);
    this.#entries = entries.filter(({ key }) => matchesFilter(this.#filter, key, "/")).reverse();
    if (this.#entries.length === 0) return;
    // One entry may keep the whole response in memory.
    const bytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length + entryOverheadBytes, 0);
    this.#budget.add(this, bytes);
  }

  async #page(after: string, signal: AbortSignal): Promise<CatalogPage> {
    const { levels, rest } = this.#filter;
    const prefix = prefixOf(this.#filter);
    if (prefix.length > retainedTopicBytesMax) return { entries: [], more: false };
    if (rest !== "none" || levels.includes(null))
      return this.#catalog.list(retainedTable, { prefix, after, limit: this.#limit }, signal);
    const entry = after === prefix ? undefined : await this.#catalog.get(retainedTable, prefix, signal);
    return { entries: entry === undefined ? [] : [entry], more: false };
  }
}
