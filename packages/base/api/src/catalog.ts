// The catalog: replicated tables of small entries, for code inside a node. Clients cannot call it.

import type { NodeId } from "@varve/model";

/**
 * A table in the catalog, the cluster's internal key-value store. A feature declares its table as a constant, and
 * need not create it. The `name` and `shardBy` of a table that has stored entries must never change.
 */
export interface CatalogTable {
  /** The table's name: 1 to 64 of `a-z`, `0-9`, `.` and `-`. Errors show it, so use a plural such as "schedules". */
  readonly name: string;
  /**
   * How entries are spread over the catalog's partitions (shards). "table" keeps them all in one. "key" spreads
   * them by the part of the key before its first `catalogKeySeparator`, or by the whole key if it has none.
   */
  readonly shardBy: "table" | "key";
  /**
   * The most entries of the table in each partition (shard) of the catalog; at most 4,000,000. A write that grows
   * the table past this or `bytesMax` is rejected.
   */
  readonly entriesMax: number;
  /** The most bytes of the table's keys and values in each partition of the catalog; at most 4,000,000,000. */
  readonly bytesMax: number;
}

export const catalogKeySeparator = "\0";

export const catalogLimits: {
  /** The longest catalog key, in bytes of UTF-8. A key is never empty. */
  readonly keyBytesMax: number;
  readonly changesPerWriteMax: number;
  /** The most bytes of all keys and values in one catalog write. */
  readonly writeBytesMax: number;
  readonly pageEntriesMax: number;
} = { keyBytesMax: 4_096, changesPerWriteMax: 1_000, writeBytesMax: 2_097_152, pageEntriesMax: 1_000 };

/**
 * A broker as the owner of catalog entries. The ownership lasts from its registration, or its return from fencing,
 * until the controller fences it.
 */
export interface CatalogOwner {
  readonly nodeId: NodeId;
  readonly epoch: number;
}

export interface CatalogOwnership extends CatalogOwner {
  /** What happens to the entry when the owner is fenced. "release" keeps it, with `releasedAtMs` and no owner. */
  readonly onFenced: "delete" | "release";
}

export interface CatalogEntry {
  readonly key: string;
  /** The entry's value. The bytes are shared, so do not modify them. */
  readonly value: Uint8Array;
  /**
   * The version of the write that stored the entry. It is positive, and higher than that of any earlier write to
   * the same partition (shard) of the catalog.
   */
  readonly version: number;
  /** When the entry expires, in Unix milliseconds. The catalog deletes it soon after; until then it is visible. */
  readonly expiresAtMs?: number | undefined;
  readonly owner?: CatalogOwnership | undefined;
  /** When the entry lost its owner, in Unix milliseconds. The next put clears this. */
  readonly releasedAtMs?: number | undefined;
}

/**
 * A put or deletion of one catalog key. `ifVersion` is the version that the entry must have: 0 if it must be
 * absent, undefined for any.
 */
export type CatalogChange =
  /** Replaces the whole entry, including its expiry and owner. */
  | ({ readonly kind: "put"; readonly ifVersion?: number | undefined } & Omit<CatalogEntry, "version" | "releasedAtMs">)
  | { readonly kind: "delete"; readonly key: string; readonly ifVersion?: number | undefined }
  | { readonly kind: "check"; readonly key: string; readonly ifVersion: number };

export type CatalogWriteResult =
  /** The write was applied, and every entry that it put has this version. */
  | { readonly kind: "written"; readonly version: number }
  /** Nothing was changed, nor will be. `key` is the first whose `ifVersion` did not match. */
  | { readonly kind: "conflict"; readonly key: string; readonly current: CatalogEntry | undefined };

export interface CatalogQuery {
  readonly prefix?: string | undefined;
  /** The last key of the previous page. */
  readonly after?: string | undefined;
  /**
   * The most entries in the page: by default, and at most, `catalogLimits.pageEntriesMax`. Large entries make a
   * page shorter.
   */
  readonly limit?: number | undefined;
}

export interface CatalogPage {
  /** The page's entries, ascending by key as `<` compares strings. Not empty if `more` is set. */
  readonly entries: readonly CatalogEntry[];
  readonly more: boolean;
}

/** A committed change of one key. */
export interface CatalogUpdate {
  readonly key: string;
  readonly version: number;
  /** The key's new entry, or undefined if the key was deleted. */
  readonly entry: CatalogEntry | undefined;
  readonly cause: "write" | "expiry" | "fencing";
}

export type CatalogWatchEvent =
  /**
   * Tells the reader to discard all entries, since a snapshot follows as updates. It is the first event, and
   * repeats if updates were lost.
   */
  | { readonly kind: "reset" }
  /**
   * Changes of keys, in order within each partition of the catalog. Before "synced", a deleted key may be one that
   * the snapshot omitted.
   */
  | { readonly kind: "updates"; readonly updates: readonly CatalogUpdate[] }
  /** The snapshot is complete. From here to the next "reset" every update arrives, and a write is never split. */
  | { readonly kind: "synced" };

/**
 * Reads, writes and watches the catalog, the cluster's internal key-value store, from any broker. `get` and
 * `write` are linearizable, and so is the part of a listed page that comes from one partition (shard). Calls,
 * including a watch, retry through failovers for 20 s, then throw COORDINATOR_NOT_AVAILABLE with the cause.
 */
export interface CatalogApi {
  get(table: CatalogTable, key: string, signal: AbortSignal): Promise<CatalogEntry | undefined>;
  list(table: CatalogTable, query: CatalogQuery, signal: AbortSignal): Promise<CatalogPage>;
  /**
   * Applies all changes or none, at most once. The keys are distinct and, in a table sharded by key,
   * equal up to their first separator.
   * @throws {ClusterError} REQUEST_TIMED_OUT if the outcome is unknown, as it is once `signal` aborts.
   * Any other error means that nothing changed: INVALID_REQUEST, MESSAGE_TOO_LARGE, POLICY_VIOLATION
   * (the table is full), STALE_BROKER_EPOCH (an owner is fenced).
   */
  write(table: CatalogTable, changes: readonly CatalogChange[], signal: AbortSignal): Promise<CatalogWriteResult>;
  /**
   * Follows the keys that start with `prefix` until the loop is left or `signal` aborts. It fetches
   * only as fast as it is read; a reader that falls too far behind gets a "reset".
   */
  watch(table: CatalogTable, prefix: string, signal: AbortSignal): AsyncIterable<CatalogWatchEvent>;
}

/**
 * Direct access to one table's entries in one partition (shard) of the catalog, the cluster's internal key-value
 * store, for code that runs on that partition's leader.
 */
export interface HostedTable {
  readonly shard: number;
  readonly leaderEpoch: number;
  /**
   * Aborts when this broker stops leading the table's partition of the catalog. The service that uses the table
   * must then stop; another broker may already run it.
   */
  readonly signal: AbortSignal;
  readonly size: number;
  /** Returns a key's entry. Like `list`, it includes writes that are not yet committed. */
  get(key: string): CatalogEntry | undefined;
  list(query: CatalogQuery): CatalogPage;
  /**
   * Applies changes to the table as `CatalogApi.write` does, but synchronously and without retries. The write is
   * fenced: it commits only if no later leader has loaded the table's partition.
   * @throws {ClusterError} also NOT_COORDINATOR (unloaded; the outcome is unknown) and COORDINATOR_NOT_AVAILABLE
   * (nothing changed; try again later).
   */
  write(changes: readonly CatalogChange[]): Promise<CatalogWriteResult>;
  /**
   * Resolves once everything read from the table is committed, and this broker is known to have led the table's
   * partition at the time of the call. Await it, or a write, before acting on an entry.
   * @throws as `write`
   */
  confirm(): Promise<void>;
}

/**
 * Background code for one table of the catalog (the cluster's internal key-value store). It runs on the leader of
 * each catalog partition that has entries of the table.
 */
export interface CatalogService {
  /** Called for each write that commits after the start, in order, including the service's own. Must not throw. */
  updated(updates: readonly CatalogUpdate[]): void;
}

/** The catalog, the cluster's internal key-value store, as the code inside one broker uses it. */
export interface Catalog extends CatalogApi {
  /**
   * Registers a service that runs on the leader of a table's entries. Call it before the broker starts. `start` is
   * called once each time this broker loads a catalog partition, as soon as the table has an entry there. It reads
   * the existing entries itself, in steps, and must not throw.
   */
  host(table: CatalogTable, start: (hosted: HostedTable) => CatalogService): void;
  /**
   * This broker's identity as an owner of catalog entries; undefined while it is fenced. When the epoch changes,
   * the broker has lost the entries that it owned under the earlier one. A broker that receives no metadata learns
   * of that late.
   */
  readonly owner: CatalogOwner | undefined;
  /**
   * A number that rises whenever the cluster is promoted from a standby or restored, after which its catalog may
   * lack the last writes. It is 0 before that.
   */
  readonly promotedEpoch: number;
}
