// The interface to a log's key index, which maps the hash of a key to the offsets of its records
// (docs/decisions/0076-key-index.md). An offset is only a hint: the record there may have another key, or be gone.

import type { PartitionId } from "@varve/model";

/** Offsets whose keys the index does not know. */
export interface UnindexedRange {
  readonly kind: "unindexed";
  readonly from: number;
  /** Set if the records cannot be read. Otherwise they are being indexed. */
  readonly corruption?: string | undefined;
}

export interface KeyOffsets {
  readonly kind: "offsets";
  /** In the direction of the search. Empty only if the whole range has none. */
  readonly offsets: readonly number[];
  /** Where the search goes on: the next `from`, or the next `until` of a backward search. */
  readonly next: number;
}

export interface LogKeys {
  /** The offset up to which new records are indexed. A watcher is woken before this passes a record of its hash. */
  readonly indexedEnd: number;
  /** Whether memory alone shows that no record from `from` to the log end has this hash. */
  surelyLacks(hash: number, from: number): boolean;
  /**
   * Finds the first few offsets with this hash in [from, until), or the last few. It leaves none out: a search that
   * meets an unindexed range returns that instead.
   * @param until at most the log end.
   */
  find(hash: number, from: number, until: number, isBackward?: boolean): Promise<KeyOffsets | UnindexedRange>;
  /**
   * Calls `wake` whenever a record with this hash is indexed or may be missed, until the returned function is called.
   * It must not touch the log.
   * @param hash undefined for any progress of the indexing in the background.
   */
  watch(hash: number | undefined, wake: () => void): () => void;
}

/** What one log's index is doing. */
export interface KeyIndexStatus {
  readonly id: PartitionId;
  readonly memoryBytes: number;
  /** The number of offsets that are not indexed, and so cannot be searched. */
  readonly unindexed: number;
  /** Since when that number has been above 0, on the monotonic clock. */
  readonly behindSinceMs: number | undefined;
  /** The last error of the indexing, until it gets past it. */
  readonly problem: string | undefined;
}

/** The key indexes of all logs of a store. */
export interface KeyIndexes {
  readonly memoryBytes: number;
  statuses(): Iterable<KeyIndexStatus>;
  /** Writes the newest entries to disk, for about `bytes` of memory. @returns the bytes that this will free. */
  shed(bytes: number): number;
}
