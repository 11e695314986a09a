// The ordered key-value store port, modelled on LevelDB. A store may silently drop a corrupt batch,
// so callers must validate what they read.

export type StoreOperation =
  | { readonly type: "put"; readonly key: string; readonly value: Uint8Array }
  | { readonly type: "delete"; readonly key: string };

export interface KeyValueStore {
  get(key: string): Promise<Uint8Array | undefined>;
  /**
   * Writes a batch of operations atomically, in call order. It is durable when the call resolves, and values must
   * not change until then.
   */
  write(operations: readonly StoreOperation[]): Promise<void>;
  /** Iterates over the entries with `from` ≤ key < `to`, ordered by code unit. */
  entries(from: string, to: string): AsyncIterable<readonly [key: string, value: Uint8Array]>;
  close(): Promise<void>;
}

/**
 * Opens or creates a store under the data directory.
 * @throws {DiskError} locked, io.
 * @throws {CorruptionError} if the store is corrupt. Later reads can throw this too.
 */
export type OpenKeyValueStore = (directory: string) => Promise<KeyValueStore>;
