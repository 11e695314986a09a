// Keeps an aggregate's large values decoded until the transaction ends. Parsing and writing a growing set for each
// record would take quadratic time. Meanwhile an entry holds a reference such as `#3` in place of the value's JSON.
//
// The results must be those of a value that passes through JSON after each record. If that could make a difference,
// or a value turns out to be invalid, the transaction aborts and its records are handled in that slower way.

import type { Entry } from "../stores/entry.ts";
import type { DeferredValues, PartitionState } from "../tasks/partition-state.ts";
import type { StateFormat } from "./value-format.ts";

/**
 * The JSON length from which an aggregate's value stays decoded during a transaction. Shorter
 * values are cheap enough to parse for each record.
 */
export const largeLengthMin = 256;

/**
 * Rewrites one value of the state store, by replacing each aggregate's text within it by
 * `resolve(text)`. During a transaction, large aggregates are stored as placeholders such as `#3`.
 * This function is used before the commit to swap those for the real JSON.
 */
export type EntryResolver = (entry: Entry, resolve: (json: string) => string) => Entry;

export function isReference(json: string): boolean {
  return json[0] === "#";
}

export class LargeValues implements DeferredValues {
  isChanged = false;
  readonly #state: PartitionState;
  readonly #format: StateFormat<unknown>;
  readonly #resolveEntry: EntryResolver;
  /**
   * The large aggregate values that are kept parsed, by the placeholder that stands for each in the
   * state. `json` is filled in just before the commit.
   */
  readonly #values = new Map<string, { value: unknown; json?: string }>();
  /**
   * The state keys whose large values are kept parsed, so that the state holds a placeholder such as
   * `#3` instead of their JSON.
   */
  readonly #keys = new Set<string>();
  /**
   * How many times the open transaction has updated an aggregate whose JSON is long enough to be worth
   * caching as a parsed object.
   */
  #changes = 0;
  /**
   * How many more updates of large aggregates must parse and serialize the value each time, instead of
   * reusing a cached object. Set when a cached object fails validation at the commit, so that
   * reprocessing finds the record to blame. Infinity once a JSON round trip has been seen to change a
   * value.
   */
  #slowChanges = 0;

  constructor(state: PartitionState, format: StateFormat<unknown>, resolveEntry: EntryResolver) {
    this.#state = state;
    this.#format = format;
    this.#resolveEntry = resolveEntry;
  }

  /**
   * Parses a large aggregate value, and keeps it parsed until the transaction ends.
   * @returns a placeholder such as `#3` to store in its place, or `json` itself while this optimization
   * is suspended.
   */
  hold(key: string, json: string): string {
    this.#changes += 1;
    if (this.#slowChanges > 0 || isReference(json)) return json;
    const reference = `#${this.#values.size}`;
    this.#values.set(reference, { value: this.#format.decode(json) });
    this.#keys.add(key);
    this.#state.changedLength += json.length;
    return reference;
  }

  /**
   * Returns the parsed aggregate value that a placeholder such as `#3` stands for, and notes that the
   * caller may change it in place.
   */
  take(reference: string): unknown {
    this.isChanged = true;
    return this.#values.get(reference)!.value;
  }

  set(reference: string, value: unknown): void {
    this.#values.get(reference)!.value = value;
  }

  /**
   * Returns the JSON of the large value that a placeholder such as `#3` stands for. The JSON exists
   * only once `settle` has serialized the values for the commit.
   */
  jsonOf(reference: string): string {
    return this.#values.get(reference)!.json!;
  }

  settle(): boolean {
    if (this.#keys.size === 0) return true;
    const objects = new Set<object>();
    const resolve = (json: string) => {
      if (!isReference(json)) return json;
      const held = this.#values.get(json)!;
      held.json = this.#format.encode(held.value);
      const isFaithful = isCopyOf(this.#format.decode(held.json), held.value, objects);
      if (!isFaithful) this.#slowChanges = Number.POSITIVE_INFINITY;
      return held.json;
    };
    try {
      for (const key of this.#keys) this.#state.put(key, this.#resolveEntry(this.#state.get(key)!, resolve));
    } catch {
      // The slower way fails the attempt of the record that is to blame.
      this.#slowChanges = Math.max(this.#slowChanges, this.#changes);
    }
    return this.#slowChanges === 0;
  }

  end(isCommitted: boolean): void {
    if (isCommitted) this.#slowChanges = Math.max(0, this.#slowChanges - this.#changes);
    this.#changes = 0;
    this.#values.clear();
    this.#keys.clear();
  }
}

/**
 * Whether serializing `value` to JSON loses nothing: it deeply equals `copy`, its round trip, and has
 * no shared object references, which JSON would duplicate.
 * @param objects the objects in all values compared so far.
 */
function isCopyOf(copy: unknown, value: unknown, objects: Set<object>): boolean {
  if (typeof value !== "object" || value === null || typeof copy !== "object" || copy === null) return copy === value;
  if (objects.has(value)) return false;
  objects.add(value);
  const entries = Object.entries(value).filter(([, field]) => field !== undefined);
  if (entries.length !== Object.keys(copy).length) return false;
  return entries.every(([name, field]) => isCopyOf(copy[name as never], field, objects));
}
