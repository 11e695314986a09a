// A cache of what a gateway can compute or fetch again, with a size that follows the node's memory.

import type { Allowance, StateMemory } from "@varve/runtime";

/** The size of a cache on the smallest node. */
const cacheBytesMin = 2_097_152;
/** The heap that the cache's own objects take for one entry. */
const entryBytes = 128;

/**
 * Returns a cache's size limit, scaled to this node's memory.
 * @param bytesMax the cache's heap on a large node.
 */
export function cacheAllowance(memory: Pick<StateMemory, "allowance">, bytesMax: number): Allowance {
  return memory.allowance(bytesMax, cacheBytesMin);
}

/**
 * A cache with a limit in bytes. It evicts the least recently used entries, but keeps the newest even if that
 * alone exceeds the limit.
 */
export class SizedCache<Key, Value> {
  /** The cached entries, with the least recently used first. */
  readonly #entries = new Map<Key, { readonly value: Value; readonly bytes: number }>();
  readonly #bytes: Allowance;

  constructor(bytes: Allowance) {
    this.#bytes = bytes;
  }

  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    return entry.value;
  }

  /**
   * Stores an entry.
   * @param bytes the heap that the key and the value retain.
   */
  set(key: Key, value: Value, bytes: number): void {
    this.delete(key);
    const othersMax = this.#bytes.max - entryBytes - bytes;
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes.held <= othersMax) break;
      this.delete(oldest);
    }
    this.#entries.set(key, { value, bytes: entryBytes + bytes });
    this.#bytes.held += entryBytes + bytes;
  }

  delete(key: Key): void {
    this.#bytes.held -= this.#entries.get(key)?.bytes ?? 0;
    this.#entries.delete(key);
  }

  clear(): void {
    this.#entries.clear();
    this.#bytes.held = 0;
  }
}
