// The entries of a partition in the order of their due times, including those that the open transaction has written.
// Timers need that order, since each may read and change what the next one sees.

import FlatQueue from "flatqueue";
import { dueOf, type Entry, never } from "../stores/entry.ts";
import type { Store } from "../stores/store.ts";

/**
 * Orders a partition's timers and expiring keys by due time, including uncommitted ones. An instance
 * serves one transaction.
 */
export class DueEntries {
  readonly #store: Store;
  readonly #current: (key: string) => Entry | undefined;
  /**
   * The state keys, ordered by when their timer fires or their value expires. Deleting or rescheduling
   * a key leaves a stale item, which is skipped later.
   */
  readonly #heap = new FlatQueue<string>();
  /** The time before which all timers and expiries have been loaded from the store into the heap. */
  #loadedMs: number;
  #loadCount = 16;

  /**
   * Starts ordering a store's timers and expiries for one transaction.
   * @param current reads a key's value, including the transaction's uncommitted changes.
   */
  constructor(store: Store, current: (key: string) => Entry | undefined) {
    this.#store = store;
    this.#current = current;
    this.#loadedMs = store.nextDueMs;
  }

  /** A lower bound on the time at which the next timer fires or the next key expires. */
  get nextMs(): number {
    return Math.min(this.#heap.peekValue() ?? never, this.#loadedMs);
  }

  add(key: string, entry: Entry | null | undefined): void {
    if (dueOf(entry) !== never) this.#heap.push(key, dueOf(entry));
  }

  /**
   * Yields the state keys whose timers or expiries are due by `limitMs`, earliest first. The caller
   * must delete or reschedule each key, or it is yielded again.
   */
  async *keys(limitMs: number): AsyncGenerator<string> {
    const heap = this.#heap;
    while (this.nextMs <= limitMs) {
      if ((heap.peekValue() ?? never) > this.#loadedMs) await this.#load();
      else if (dueOf(this.#current(heap.peek()!)) === heap.peekValue()) yield heap.peek()!;
      else heap.pop();
    }
    heap.shrink();
  }

  async #load(): Promise<void> {
    const keys = await this.#store.dueKeys(Number.MAX_SAFE_INTEGER, this.#loadCount);
    for (const key of keys) this.add(key, this.#current(key));
    this.#loadedMs = keys.length < this.#loadCount ? never : dueOf(this.#store.get(keys.at(-1)!));
    this.#loadCount *= 4;
  }
}
