// The key indexes of a store's logs. Together they have a bound on their memory, and on their work at once.

import { Semaphore, shedLargestFirst } from "@varve/runtime";
import type { KeyIndexes, KeyIndexStatus } from "../log-keys.ts";
import type { SharedContext } from "./index-context.ts";
import { KeyIndex } from "./key-index.ts";
import type { IndexedLog } from "./run-set.ts";

/** The most memory for the newest entries of all indexes. Near it, the largest write theirs to disk. */
const newestBytesMax = 16_777_216;

export class StoreIndexes implements KeyIndexes {
  memoryBytes = 0;
  readonly #shared: SharedContext;
  readonly #indexes = new Set<KeyIndex>();
  /** The memory at which the newest entries are next added up. The rest, for runs, cannot be freed. */
  #checkAtBytes = newestBytesMax;

  constructor(ports: Omit<SharedContext, "permits" | "onMemory">) {
    const permits = { follow: new Semaphore(4), flush: new Semaphore(4), upkeep: new Semaphore(2) };
    this.#shared = { ...ports, permits, onMemory: (bytes) => this.#onMemory(bytes) };
  }

  /** Opens a log's index; see `KeyIndex`. */
  open(log: IndexedLog, settledEnd: () => number, formerClosed?: Promise<unknown>): KeyIndex {
    const index = new KeyIndex(this.#shared, log, settledEnd, formerClosed);
    this.#indexes.add(index);
    return index;
  }

  /** Closes an index; see `KeyIndex.close`. */
  close(index: KeyIndex, deletesFiles?: boolean): Promise<void> {
    this.#indexes.delete(index);
    return index.close(deletesFiles);
  }

  *statuses(): Iterable<KeyIndexStatus> {
    for (const index of this.#indexes) yield index.status;
  }

  shed(bytes: number): number {
    const flush = (index: KeyIndex) => {
      const { newestBytes } = index;
      if (newestBytes > 0) index.flushNewest();
      return newestBytes;
    };
    return shedLargestFirst(this.#indexes, bytes, ({ newestBytes }) => ({ heapBytes: newestBytes }), flush);
  }

  #onMemory(bytes: number): void {
    this.memoryBytes += bytes;
    this.#checkAtBytes = Math.min(this.#checkAtBytes, this.memoryBytes + newestBytesMax / 4);
    if (this.memoryBytes <= this.#checkAtBytes) return;
    this.#checkAtBytes = this.memoryBytes + newestBytesMax / 4;
    const newestBytes = [...this.#indexes].reduce((sum, index) => sum + index.newestBytes, 0);
    this.shed(newestBytes - 0.75 * newestBytesMax);
  }
}
