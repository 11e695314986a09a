// The entries of a partition in the order of their due times, including those that the open transaction has written.
// Timers need that order, since each may read and change what the next one sees.

import { DueHeap } from "../stores/due-heap.ts";
import { dueOf, type Entry, never } from "../stores/entry.ts";
import type { Store } from "../stores/store.ts";

/**
 * Orders a partition's state entries by due time, including uncommitted entries. An instance serves
 * one transaction.
 */
export class DueEntries {
  readonly #store: Store;
  readonly #current: (key: string) => Entry | undefined;
  /**
   * The entries' keys by due time. A heap item is stale once its entry is gone or has another due
   * time.
   */
  readonly #heap = new DueHeap();
  /** Every stored entry that is due before this time has been added to the heap. */
  #loadedMs: number;
  #loadCount = 16;

  /** @param current reads an entry as the transaction sees it. */
  constructor(store: Store, current: (key: string) => Entry | undefined) {
    this.#store = store;
    this.#current = current;
    this.#loadedMs = store.nextDueMs;
  }

  /** A lower bound on the time at which the next entry closes or expires. */
  get nextMs(): number {
    return Math.min(this.#heap.firstMs, this.#loadedMs);
  }

  add(key: string, entry: Entry | null | undefined): void {
    if (dueOf(entry) !== never) this.#heap.push(dueOf(entry), key);
  }

  /** Yields the key of the earliest entry for as long as one is due. The caller must change that entry. */
  async *keys(limitMs: number): AsyncGenerator<string> {
    const heap = this.#heap;
    while (this.nextMs <= limitMs) {
      if (heap.firstMs > this.#loadedMs) await this.#load();
      else if (dueOf(this.#current(heap.firstKey)) === heap.firstMs) yield heap.firstKey;
      else heap.removeFirst();
    }
  }

  async #load(): Promise<void> {
    const keys = await this.#store.dueKeys(Number.MAX_SAFE_INTEGER, this.#loadCount);
    for (const key of keys) this.add(key, this.#current(key));
    this.#loadedMs = keys.length < this.#loadCount ? never : dueOf(this.#store.get(keys.at(-1)!));
    this.#loadCount *= 4;
  }
}
