// A store caches the committed state of one changelog partition.

import type { Changes, Entry } from "./entry.ts";

/**
 * How far a pipeline's local state store has applied its changelog topic, so that a restart can resume the replay
 * there.
 */
export interface StoreCheckpoint {
  /**
   * Identifies the changelog topic that the state store was built from: the cluster id, the topic id,
   * and the leader epoch of the last failover to a mirror cluster. If any of them changes, the store
   * is rebuilt.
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
  /**
   * The earliest time at which a stored window, timer or expiring key may be due, or infinity if there
   * is none.
   */
  readonly nextDueMs: number;
  get(key: string): Entry | undefined;
  /**
   * Returns the keys of up to `countMax` windows, timers and expiring values that are due at `timeMs`,
   * earliest first.
   */
  dueKeys(timeMs: number, countMax: number): Promise<readonly string[]>;
  /**
   * Yields the keys with this prefix, in no particular order. A key that stays in the store
   * throughout the iteration is never missed.
   */
  keys(prefix: string): AsyncGenerator<string, void>;
  /**
   * Stores changed keys together with the changelog position that they reflect. The write is atomic,
   * also across a power failure.
   */
  apply(changes: Changes, checkpoint: StoreCheckpoint): Promise<void>;
  clear(): Promise<void>;
}

/** The state stores of one pipeline instance, one for each partition. */
export interface Stores {
  open(partition: number): Promise<Store>;
  close(): Promise<void>;
}
