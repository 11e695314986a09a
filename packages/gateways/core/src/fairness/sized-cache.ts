// A cache of what a gateway can compute or fetch again, with a size that follows the node's memory.

import type { Allowance, StateMemory } from "@varve/runtime";

/** The size of a cache on the smallest node. */
const cacheBytesMin = 2_097_152;
/** The cache's own objects for one entry. */
const entryBytes = 128;

/** @param bytesMax the cache's heap on a large node. */
export function cacheAllowance(memory: Pick<StateMemory, "allowance">, bytesMax: number): Allowance {
  return memory.allowance(bytesMax, cacheBytesMin);
}

/** Evicts the least recently used entries, but keeps the newest one even if that alone exceeds the allowance. */
export class SizedCache<Key, Value> {
  /** The least recently used is first. */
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

  /** @param bytes the heap that the key and the value retain. */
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
