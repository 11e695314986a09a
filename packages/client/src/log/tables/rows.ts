// The rows of a table, and the listeners that watch them.

import { brandClass, getOrInsert } from "@varve/model";
import type { TableChange } from "./contract.ts";

/**
 * Stands in for a table's value that cannot be read, as when it fails its schema. Reading its key throws the
 * stored error.
 */
export class FailedRow {
  static {
    brandClass(FailedRow, "FailedRow");
  }

  readonly error: Error;

  constructor(error: Error) {
    this.error = error;
  }
}

interface Watcher<Value> {
  /** Rises with each `watch`, since listeners are called in the order in which they were added. */
  readonly order: number;
  readonly listener: (change: TableChange<Value>) => void;
}

export class Rows<Value> {
  /** The watchers of each key. Those of all keys are under undefined. No set is empty. */
  readonly #watchers = new Map<string | undefined, Set<Watcher<Value>>>();
  #watchCount = 0;
  /**
   * The table's value for each key. A key whose latest record is invalid keeps its last valid value here, to be
   * reported as `previous` in its next change.
   */
  readonly #values = new Map<string, Value | undefined>();
  readonly #failures = new Map<string, FailedRow>();
  readonly #freezes: boolean;

  constructor(freezes: boolean) {
    this.#freezes = freezes;
  }

  get size(): number {
    return this.#values.size;
  }

  get firstFailure(): Error | undefined {
    return this.#failures.values().next().value?.error;
  }

  /**
   * Returns a key's value.
   * @throws the error of a failed row.
   */
  get(key: string): Value | undefined {
    const failure = this.#failures.get(key);
    if (failure !== undefined) throw failure.error;
    return this.#values.get(key);
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  /** Whether `row` is what the key was last set to. */
  holds(key: string, row: unknown): boolean {
    return (this.#failures.get(key) ?? this.#values.get(key)) === row;
  }

  /**
   * Iterates over all keys and values of the table.
   * @throws the error of a key whose latest record is invalid, since a total without that key would be wrong.
   */
  *entries(): Iterator<[string, Value]> {
    for (const key of this.#values.keys()) yield [key, this.get(key) as Value];
  }

  /** Sets a key's row and tells the listeners. An undefined `value` deletes the key. */
  set(key: string, value: Value | FailedRow | undefined): void {
    const previous = this.#values.get(key);
    if (value instanceof FailedRow) {
      this.#failures.set(key, value);
      this.#values.set(key, previous);
      return;
    }
    this.#failures.delete(key);
    if (this.#freezes) deepFreeze(value);
    if (value !== undefined) this.#values.set(key, value);
    else if (!this.#values.delete(key)) return;
    if (this.#watchers.size === 0) return;
    const [ofAll, ofKey] = [this.#watchers.get(undefined), this.#watchers.get(key)];
    const watchers = [...(ofAll ?? []), ...(ofKey ?? [])].sort((one, other) => one.order - other.order);
    // An earlier listener may have stopped a later one.
    for (const watcher of watchers)
      if (ofAll?.has(watcher) || ofKey?.has(watcher)) watcher.listener.call(undefined, { key, value, previous });
  }

  /** Adds a listener for one key, or for all. Returns a function that removes it. */
  watch(listener: Watcher<Value>["listener"], key: string | undefined): () => void {
    const watcher = { order: this.#watchCount++, listener };
    const watchers = getOrInsert(this.#watchers, key, () => new Set()).add(watcher);
    return () => {
      if (watchers.delete(watcher) && watchers.size === 0) this.#watchers.delete(key);
    };
  }

  clear(): void {
    this.#values.clear();
    this.#failures.clear();
  }
}

/**
 * Freezes a row's plain objects and arrays. Leaves instances of classes alone, since freezing can break their
 * methods.
 */
function deepFreeze(row: unknown): void {
  if (!isPlain(row)) return;
  const found = new Set([row]);
  for (const part of found)
    for (const child of Object.values(Object.freeze(part))) if (isPlain(child)) found.add(child);
}

/** Whether the value is an array or a plain object. */
export function isPlain(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null;
}
