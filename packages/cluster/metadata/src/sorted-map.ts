// A persistent sorted map, stored as a list of short sorted runs. An update copies one run and the
// list (about a microsecond for 10,000 keys); a diff skips shared runs.

import { countWhile, runAtOnce, type Steps } from "@varve/model";

/**
 * The most keys in one run (sorted chunk) of the map. 10,000 keys make about 100 runs, which balances the cost of
 * copying one run against that of copying the list of runs in each update.
 */
const runLengthMax = 128;

interface SortedRun<K, V> {
  readonly keys: readonly K[];
  readonly values: readonly V[];
}

/** How the value of one key differs between two maps. */
export type Change<K, V> =
  | { readonly kind: "added"; readonly key: K; readonly after: V }
  | { readonly kind: "removed"; readonly key: K; readonly before: V }
  | { readonly kind: "changed"; readonly key: K; readonly before: V; readonly after: V };

/**
 * An immutable sorted map whose versions share unchanged parts. Keys are strings in order of code units, or
 * numbers; never both. Values are compared by identity.
 */
export class SortedMap<K extends string | number, V> {
  readonly size: number;
  /** The map's entries, divided into sorted chunks (runs). No run is empty, and keys ascend within and across them. */
  private readonly runs: readonly SortedRun<K, V>[];

  private constructor(size: number, runs: readonly SortedRun<K, V>[]) {
    this.size = size;
    this.runs = runs;
  }

  private static readonly emptyMap: SortedMap<string, never> = new SortedMap<string, never>(0, []);

  static empty<K extends string | number, V>(): SortedMap<K, V> {
    return SortedMap.emptyMap as unknown as SortedMap<K, V>;
  }

  static of<K extends string | number, V>(entries: Iterable<readonly [K, V]>): SortedMap<K, V> {
    let map = SortedMap.empty<K, V>();
    for (const [key, value] of entries) map = map.set(key, value);
    return map;
  }

  get(key: K): V | undefined {
    const run = this.runs[runOf(this.runs, key)];
    if (run === undefined) return undefined;
    const at = lowerBound(run.keys, key);
    return run.keys[at] === key ? run.values[at] : undefined;
  }

  has(key: K): boolean {
    const run = this.runs[runOf(this.runs, key)];
    return run !== undefined && run.keys[lowerBound(run.keys, key)] === key;
  }

  /** Returns a map in which `key` has this value, in O(√size). That is the same map if the key already has it. */
  set(key: K, value: V): SortedMap<K, V> {
    const index = Math.max(runOf(this.runs, key), 0);
    const run = this.runs[index];
    if (run === undefined) return new SortedMap(1, [{ keys: [key], values: [value] }]);
    const at = lowerBound(run.keys, key);
    if (run.keys[at] === key) {
      if (run.values[at] === value) return this;
      return new SortedMap(this.size, this.runs.with(index, { keys: run.keys, values: run.values.with(at, value) }));
    }
    const keys = run.keys.toSpliced(at, 0, key);
    const values = run.values.toSpliced(at, 0, value);
    if (keys.length <= runLengthMax) return new SortedMap(this.size + 1, this.runs.with(index, { keys, values }));
    // Ascending inserts leave full runs; other inserts split in half.
    const splitAt = at === run.keys.length && index === this.runs.length - 1 ? runLengthMax : keys.length >> 1;
    const left = { keys: keys.slice(0, splitAt), values: values.slice(0, splitAt) };
    const right = { keys: keys.slice(splitAt), values: values.slice(splitAt) };
    return new SortedMap(this.size + 1, this.runs.toSpliced(index, 1, left, right));
  }

  /** Returns a map without `key`, in O(√size). That is the same map if the key is absent. */
  delete(key: K): SortedMap<K, V> {
    const index = runOf(this.runs, key);
    const run = this.runs[index];
    if (run === undefined) return this;
    const at = lowerBound(run.keys, key);
    if (run.keys[at] !== key) return this;
    if (this.size === 1) return SortedMap.empty();
    const keys = run.keys.toSpliced(at, 1);
    const values = run.values.toSpliced(at, 1);
    const next = this.runs[index + 1];
    // Merge small neighbours, so that deletions do not leave many tiny runs.
    if (next !== undefined && keys.length + next.keys.length <= runLengthMax >> 1) {
      const joined = { keys: keys.concat(next.keys), values: values.concat(next.values) };
      return new SortedMap(this.size - 1, this.runs.toSpliced(index, 2, joined));
    }
    return new SortedMap(
      this.size - 1,
      keys.length === 0 ? this.runs.toSpliced(index, 1) : this.runs.with(index, { keys, values }),
    );
  }

  /**
   * Returns a map with every value passed through `change`, without the keys for which that returns undefined. It
   * shares unchanged parts with this map. O(size).
   */
  withValues(change: (value: V) => V | undefined): SortedMap<K, V> {
    return runAtOnce(this.withValuesInSteps(change));
  }

  /**
   * Maps every value as `withValues` does, but yields after each chunk of keys, so that the work can be spread
   * over time slices.
   */
  *withValuesInSteps(change: (value: V) => V | undefined): Steps<SortedMap<K, V>> {
    const runs: SortedRun<K, V>[] = [];
    let size = 0;
    for (const run of this.runs) {
      const changed = changedRun(run, change);
      if (changed.keys.length > 0) runs.push(changed);
      size += changed.keys.length;
      yield;
    }
    return size === 0 ? SortedMap.empty() : new SortedMap(size, runs);
  }

  *[Symbol.iterator](): Generator<readonly [K, V]> {
    for (const { keys, values } of this.runs)
      for (let at = 0; at < keys.length; at += 1) yield [keys[at]!, values[at]!];
  }

  *keys(): Generator<K> {
    for (const { keys } of this.runs) yield* keys;
  }

  *values(): Generator<V> {
    for (const { values } of this.runs) yield* values;
  }

  /** Entries whose key lies above `key`, in order. */
  *entriesAbove(key: K): Generator<readonly [K, V]> {
    for (let index = Math.max(runOf(this.runs, key), 0); index < this.runs.length; index += 1) {
      const { keys, values } = this.runs[index]!;
      for (let at = 0; at < keys.length; at += 1) if (keys[at]! > key) yield [keys[at]!, values[at]!];
    }
  }

  /**
   * Yields the changes from `before` to this map, in key order. Parts that both maps share are skipped, so it
   * takes about O(changes + size / 100).
   */
  *changesSince(before: SortedMap<K, V>): Generator<Change<K, V>> {
    if (before === this) return;
    const old = new Cursor(before.runs);
    const now = new Cursor(this.runs);
    for (;;) {
      while (old.at === 0 && now.at === 0 && old.run !== undefined && old.run === now.run) {
        old.skipRun();
        now.skipRun();
      }
      const from = old.key;
      const to = now.key;
      if (from === undefined && to === undefined) return;
      if (to === undefined || (from !== undefined && from < to)) {
        yield { kind: "removed", key: from!, before: old.value };
        old.step();
      } else if (from === undefined || to < from) {
        yield { kind: "added", key: to, after: now.value };
        now.step();
      } else {
        if (old.value !== now.value) yield { kind: "changed", key: to, before: old.value, after: now.value };
        old.step();
        now.step();
      }
    }
  }
}

function changedRun<K, V>(run: SortedRun<K, V>, change: (value: V) => V | undefined): SortedRun<K, V> {
  const changed = run.values.map(change);
  if (changed.every((value, at) => value === run.values[at])) return run;
  const isKept = (_: unknown, at: number) => changed[at] !== undefined;
  return { keys: run.keys.filter(isKept), values: changed.filter((value) => value !== undefined) };
}

/** An iterator over a sorted map's entries that can also skip a whole chunk (run) of them. */
class Cursor<K, V> {
  at = 0;
  run: SortedRun<K, V> | undefined;
  private index = 0;
  private readonly runs: readonly SortedRun<K, V>[];

  constructor(runs: readonly SortedRun<K, V>[]) {
    this.runs = runs;
    this.run = runs[0];
  }

  get key(): K | undefined {
    return this.run?.keys[this.at];
  }

  get value(): V {
    return this.run!.values[this.at]!;
  }

  step(): void {
    this.at += 1;
    if (this.at === this.run!.keys.length) this.skipRun();
  }

  skipRun(): void {
    this.index += 1;
    this.run = this.runs[this.index];
    this.at = 0;
  }
}

/** The index of the last sorted chunk (run) whose first key is not above `key`; -1 if there is none. */
function runOf<K, V>(runs: readonly SortedRun<K, V>[], key: K): number {
  return countWhile(runs, ({ keys }) => keys[0]! <= key) - 1;
}

/** The first position whose key is not below `key`. */
function lowerBound<K>(keys: readonly K[], key: K): number {
  return countWhile(keys, (each) => each < key);
}
