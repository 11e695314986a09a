// A store caches the committed state of one changelog partition.

import type { Changes, Entry } from "./entry.ts";

/** Up to where a store reflects its changelog. */
export interface StoreCheckpoint {
  /**
   * Identifies the changelog that the store was built from: the cluster id, the topic id, and the
   * epoch of the last mirror promotion.
   */
  readonly source: string;
  /** The next changelog offset to apply to the store. */
  readonly offset: number;
  /**
   * The wall time at which the store was last known to be current. If that is long ago, compaction
   * may have removed tombstones that the store needs.
   */
  readonly currentAtMs: number;
}

export interface Store {
  /** How far the store has applied its changelog. Undefined for an empty store. */
  readonly checkpoint: StoreCheckpoint | undefined;
  /** The earliest time at which a stored entry may close or expire, or infinity if none will. */
  readonly nextDueMs: number;
  get(key: string): Entry | undefined;
  /** The keys of up to `countMax` entries that are due at `timeMs`, earliest first. */
  dueKeys(timeMs: number, countMax: number): Promise<readonly string[]>;
  /**
   * Yields the keys with this prefix, in no particular order. A key that stays in the store
   * throughout the iteration is never missed.
   */
  keys(prefix: string): AsyncGenerator<string, void>;
  /** Stores the changes and the checkpoint atomically, also across a power failure. */
  apply(changes: Changes, checkpoint: StoreCheckpoint): Promise<void>;
  clear(): Promise<void>;
}

/** The stores of one instance of a pipeline. */
export interface Stores {
  open(partition: number): Promise<Store>;
  close(): Promise<void>;
}
