// A catalog table of JSON values, with a copy on this node that follows its watch.

import type { CatalogApi, CatalogChange, CatalogEntry, CatalogQuery, CatalogTable } from "@varve/api";
import { decodeJson } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { type TableCopy, TableFollower } from "../catalog/table-follower.ts";
import type { JsonTable, Listing, Row } from "./contract.ts";

export interface JsonTableOptions {
  readonly clock: Clock;
  readonly catalog: CatalogApi;
  readonly table: CatalogTable;
  /** The prefix of the keys that this node caches and watches. */
  readonly prefix: string;
  readonly closing: AbortSignal;
}

type Listener<Value> = (key: string, row: Row<Value> | undefined) => void;

const watchRetryMs = 1_000;
const encoder = new TextEncoder();

/**
 * A table of JSON values in the cluster's key-value store (the catalog), with a cache on this node.
 * The cache starts loading on first use, and serves reads only while it is caught up with the store.
 */
export class CatalogJsonTable<Value> implements JsonTable<Value> {
  readonly #options: JsonTableOptions;
  readonly #copy = new Map<string, Row<Value>>();
  /**
   * Cached rows that this node knows to be replaced or deleted. They are not served, or a client could miss
   * its own write.
   */
  readonly #outdated = new WeakSet<Row<Value>>();
  readonly #listeners = new Set<Listener<Value>>();
  readonly #follower: TableFollower;
  readonly #target: TableCopy = { reset: () => this.#copy.keys(), apply: ({ key, entry }) => this.#apply(key, entry) };

  constructor(options: JsonTableOptions) {
    this.#options = options;
    this.#follower = new TableFollower({ ...options, signal: options.closing });
  }

  async get(key: string, signal: AbortSignal): Promise<Row<Value> | undefined> {
    const { catalog, table } = this.#options;
    const copied = this.#copy.get(key);
    const entry = await catalog.get(table, key, signal);
    if (copied !== undefined && copied.version === entry?.version) return copied;
    if (copied !== undefined) this.#outdated.add(copied);
    return entry && rowOf(entry);
  }

  async cached(key: string, signal: AbortSignal): Promise<Row<Value> | undefined> {
    return this.copied(key) ?? this.get(key, signal);
  }

  /** Reads a row from this node's cache only. Undefined if the cache lacks the row, or is known to be out of date. */
  copied(key: string): Row<Value> | undefined {
    this.#follow();
    const row = this.#follower.isCurrent ? this.#copy.get(key) : undefined;
    return row === undefined || this.#outdated.has(row) ? undefined : row;
  }

  async list(query: CatalogQuery, signal: AbortSignal): Promise<Listing<Row<Value>>> {
    const { entries, more } = await this.#options.catalog.list(this.#options.table, query, signal);
    return { items: entries.map(rowOf<Value>), more };
  }

  /**
   * Writes a row, or returns undefined if `ifVersion` does not match.
   * @param also changes of other keys, which are applied atomically with the write.
   */
  async put(
    key: string,
    value: Value,
    ifVersion: number | undefined,
    signal: AbortSignal,
    also: readonly CatalogChange[] = [],
  ): Promise<Row<Value> | undefined> {
    const bytes = encoder.encode(JSON.stringify(value));
    const version = await this.#write({ kind: "put", key, value: bytes, ifVersion }, also, signal);
    return version === undefined ? undefined : rowOf({ key, value: bytes, version });
  }

  async delete(
    key: string,
    ifVersion: number | undefined,
    signal: AbortSignal,
    also: readonly CatalogChange[] = [],
  ): Promise<boolean> {
    return (await this.#write({ kind: "delete", key, ifVersion }, also, signal)) !== undefined;
  }

  watch(listener: Listener<Value>): Disposable {
    this.#follow();
    this.#listeners.add(listener);
    for (const [key, row] of this.#copy) listener(key, row);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  async #write(
    change: CatalogChange,
    also: readonly CatalogChange[],
    signal: AbortSignal,
  ): Promise<number | undefined> {
    const result = await this.#options.catalog.write(this.#options.table, [change, ...also], signal);
    if (result.kind === "conflict") return undefined;
    const copied = this.#copy.get(change.key);
    if (copied !== undefined && copied.version < result.version) this.#outdated.add(copied);
    return result.version;
  }

  /**
   * Starts watching the stored table to keep this node's cache up to date, unless that has begun.
   * Failures are not logged: reads then bypass the cache, and report the cause to their callers.
   */
  #follow(): void {
    void this.#follower.follow(this.#target, watchRetryMs);
  }

  #apply(key: string, entry: CatalogEntry | undefined): void {
    if (this.#copy.get(key)?.version === entry?.version) return;
    const row = entry && rowOf<Value>(entry);
    if (row === undefined) this.#copy.delete(key);
    else this.#copy.set(key, row);
    for (const listener of this.#listeners) listener(key, row);
  }
}

function rowOf<Value>({ key, value, version }: CatalogEntry): Row<Value> {
  return { key, value: decodeJson<Value>(value), version };
}
