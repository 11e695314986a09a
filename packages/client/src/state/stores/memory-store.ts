// The default store, on the JavaScript heap.

import FlatQueue from "flatqueue";
import { type Changes, dueOf, type Entry, never } from "./entry.ts";
import type { Store, StoreCheckpoint, Stores } from "./store.ts";

/**
 * The in-memory state store keeps a heap of expiry times, in which deleted and rescheduled keys leave
 * outdated items. The heap is rebuilt once its size exceeds twice the number of keys plus this
 * allowance, which keeps a small store from rebuilding it constantly.
 */
const staleItemsMin = 1_024;

export const memoryStores: Stores = { open: async () => new MemoryStore(), close: async () => {} };

class MemoryStore implements Store {
  checkpoint: StoreCheckpoint | undefined;
  readonly #entries = new Map<string, Entry>();
  /**
   * The stored keys, ordered by when they close or expire. Deleting or rescheduling a key leaves a
   * stale item behind. Stale items are removed from the top, so that the first item gives the next due
   * time.
   */
  #due = new FlatQueue<string>();

  get nextDueMs(): number {
    return this.#due.peekValue() ?? never;
  }

  get(key: string): Entry | undefined {
    return this.#entries.get(key);
  }

  async dueKeys(timeMs: number, countMax: number): Promise<readonly string[]> {
    const found = new Map<string, number>();
    while (found.size < countMax && this.nextDueMs <= timeMs) {
      const dueMs = this.nextDueMs;
      found.set(this.#due.pop()!, dueMs);
      this.#dropStale();
    }
    // They stay due until a transaction that changes them has committed.
    for (const [key, dueMs] of found) this.#due.push(key, dueMs);
    return [...found.keys()];
  }

  async *keys(prefix: string): AsyncGenerator<string, void> {
    for (const key of this.#entries.keys()) if (key.startsWith(prefix)) yield key;
  }

  async apply(changes: Changes, checkpoint: StoreCheckpoint): Promise<void> {
    for (const [key, entry] of changes) {
      const dueMs = dueOf(entry);
      if (dueMs !== never && dueMs !== dueOf(this.#entries.get(key))) this.#due.push(key, dueMs);
      if (entry === null) this.#entries.delete(key);
      else this.#entries.set(key, entry);
    }
    if (this.#due.length > 2 * this.#entries.size + staleItemsMin) this.#rebuildHeap();
    this.#dropStale();
    // The queue refers to removed keys until it shrinks.
    this.#due.shrink();
    this.checkpoint = checkpoint;
  }

  async clear(): Promise<void> {
    this.#entries.clear();
    this.#rebuildHeap();
    this.checkpoint = undefined;
  }

  #dropStale(): void {
    const due = this.#due;
    while (due.length > 0 && dueOf(this.#entries.get(due.peek()!)) !== due.peekValue()) due.pop();
  }

  #rebuildHeap(): void {
    this.#due = new FlatQueue<string>();
    for (const [key, entry] of this.#entries) if (dueOf(entry) !== never) this.#due.push(key, dueOf(entry));
  }
}
