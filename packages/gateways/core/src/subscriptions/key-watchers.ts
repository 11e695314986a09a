// The idle subscribers of single keys of one topic. A new record wakes only those of its key, so the others cost nothing.

import { getOrInsert } from "@varve/model";
import type { Chunk } from "./chunk.ts";

export class KeyWatchers {
  readonly #byHash = new Map<number, Set<() => void>>();

  get isEmpty(): boolean {
    return this.#byHash.size === 0;
  }

  /**
   * Watches the topic's new records for a key's hash.
   * @param wake is called just before a partition's `head` passes an offset that may hold the key.
   * @returns a function that ends the watch.
   */
  watch(hash: number, wake: () => void): () => void {
    const watchers = getOrInsert(this.#byHash, hash, () => new Set());
    watchers.add(wake);
    return () => {
      if (watchers.delete(wake) && watchers.size === 0) this.#byHash.delete(hash);
    };
  }

  /** Wakes the watchers whose key may have a record in the chunk. */
  wakeFor(chunk: Chunk): void {
    if (chunk.gap !== undefined) this.wakeAll();
    else if (!this.isEmpty) for (const hash of chunk.byKeyHash.keys()) this.#wake(hash);
  }

  wakeAll(): void {
    for (const hash of this.#byHash.keys()) this.#wake(hash);
  }

  #wake(hash: number): void {
    for (const wake of this.#byHash.get(hash) ?? []) wake();
  }
}
