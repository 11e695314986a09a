// Tracks a log's in-flight disk reads, so that one hanging log cannot exhaust the thread pool.

import { ClusterError, type PartitionId, partitionKey } from "@varve/model";
import type { Clock } from "@varve/runtime";

/**
 * The time without a completed read after which a log's reads count as stalled. No read on a healthy disk takes
 * this long.
 */
export const readMsMax = 5_000;

export class PendingReads {
  readonly #clock: Clock;
  #count = 0;
  #lastSearch: Promise<unknown> = Promise.resolve();
  /** When a read last completed, or the first pending one started. */
  #sinceMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isIdle(): boolean {
    return this.#count === 0;
  }

  /** Whether no read has completed for `readMsMax`, so that new ones would hang too. */
  get areStalled(): boolean {
    return this.#count > 0 && this.#clock.monotonicMs() - this.#sinceMs >= readMsMax;
  }

  async reject(id: PartitionId): Promise<never> {
    throw new ClusterError("KAFKA_STORAGE_ERROR", `${partitionKey(id)}: disk reads are stalled`);
  }

  /**
   * Runs a long disk operation on the log, such as a search by timestamp, after the earlier ones have finished.
   * Such operations can be slow on a healthy disk too, so no timeout applies.
   */
  serialize<Value>(search: () => Promise<Value>): Promise<Value> {
    const found = this.#lastSearch.then(search);
    this.#lastSearch = found.catch(() => {});
    return found;
  }

  async track<Value>(reading: Promise<Value>): Promise<Value> {
    if (this.#count === 0) this.#sinceMs = this.#clock.monotonicMs();
    this.#count += 1;
    try {
      return await reading;
    } finally {
      this.#count -= 1;
      this.#sinceMs = this.#clock.monotonicMs();
    }
  }
}
