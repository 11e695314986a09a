// Keeps a copy of a table of the catalog (the cluster's key-value store) up to date on this node. The copy keeps
// its own index and limits.

import type { CatalogApi, CatalogTable, CatalogUpdate } from "@varve/api";
import { ClusterError } from "@varve/model";
import { type Clock, forEachInSlices, sleep } from "@varve/runtime";

export interface FollowedTable {
  readonly clock: Clock;
  readonly catalog: Pick<CatalogApi, "watch">;
  readonly table: CatalogTable;
  /** The prefix of the keys that this node's copy of the table holds. */
  readonly prefix?: string;
  readonly signal: AbortSignal;
}

export interface TableCopy {
  /**
   * Whether to apply a large write at once, for readers that must not see part of one. By default it is
   * time-sliced.
   */
  readonly isAtomic?: boolean;
  /**
   * Called when a snapshot of the table begins.
   * @returns the keys that the copy still has. Those that the snapshot lacks get deleted.
   */
  reset(): Iterable<string>;
  /**
   * Applies one change of the key-value table to this node's copy. A deletion that was noticed only by comparing
   * with a new snapshot has version 0.
   */
  apply(update: CatalogUpdate): void;
  /** Called when the snapshot of the table is complete. */
  synced?(): void;
  /**
   * Reports that watching the table for changes has failed. Called only for the first failure since the copy was
   * last synced.
   */
  interrupted?(error: ClusterError): void;
}

export class TableFollower {
  readonly #source: FollowedTable;
  readonly #waiters = new Set<() => void>();
  #following: Promise<void> | undefined;
  #version = 0;
  #isSynced = false;
  #isApplying = false;
  #isLive = false;

  constructor(source: FollowedTable) {
    this.#source = source;
  }

  /**
   * The table version up to which this node's copy has every write. Meaningful only for a table that is stored in
   * one partition.
   */
  get version(): number {
    return this.#version;
  }

  /**
   * Whether this node's copy of the table has loaded a complete snapshot. While one is loading, the copy mixes old
   * and new entries.
   */
  get isSynced(): boolean {
    return this.#isSynced;
  }

  /**
   * Whether this node's copy of the table is consistent: it has loaded a complete snapshot, and no large write is
   * only partly applied.
   */
  get isWhole(): boolean {
    return this.#isSynced && !this.#isApplying;
  }

  /**
   * Whether this node's copy of the table has loaded a complete snapshot and is receiving changes. If not, the
   * copy may be far behind.
   */
  get isCurrent(): boolean {
    return this.#isSynced && this.#isLive;
  }

  /**
   * Resolves once this node's copy of the table is consistent (`isWhole`) and `holds` returns true.
   * @throws the signal's reason.
   */
  until(holds: () => boolean, signal: AbortSignal): Promise<void> {
    if (this.isWhole && holds()) return Promise.resolve();
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const check = () => {
        if (!signal.aborted && !holds()) return;
        this.#waiters.delete(check);
        signal.removeEventListener("abort", check);
        if (signal.aborted) reject(signal.reason);
        else resolve();
      };
      this.#waiters.add(check);
      signal.addEventListener("abort", check);
    });
  }

  /**
   * Keeps `copy` up to date with the table until the signal aborts, and retries after failures. Only the first
   * call starts this work.
   */
  follow(copy: TableCopy, backoffMs: number): Promise<void> {
    this.#following ??= this.#follow(copy, backoffMs);
    return this.#following;
  }

  /**
   * Loads a snapshot of the table into `copy`, and then applies its changes, without retrying.
   * @throws as `CatalogApi.watch`.
   */
  async watch(copy: TableCopy): Promise<void> {
    const { clock, catalog, table, prefix = "", signal } = this.#source;
    /** The keys that the snapshot has not shown yet. */
    let unseen = new Set<string>();
    let version = 0;
    const apply = (update: CatalogUpdate) => {
      unseen.delete(update.key);
      version = Math.max(version, update.version);
      copy.apply(update);
    };
    for await (const event of catalog.watch(table, prefix, signal)) {
      if (event.kind === "reset") {
        this.#isSynced = false;
        unseen = new Set(copy.reset());
      } else if (event.kind === "synced") {
        await forEachInSlices(clock, unseen, (key) => apply({ key, version: 0, entry: undefined, cause: "write" }));
        this.#isSynced = true;
        this.#isLive = true;
        copy.synced?.();
      } else if (copy.isAtomic === true) {
        for (const update of event.updates) apply(update);
      } else {
        this.#isApplying = true;
        await forEachInSlices(clock, event.updates, apply);
        this.#isApplying = false;
      }
      if (!this.#isSynced) continue;
      this.#version = Math.max(this.#version, version);
      for (const check of this.#waiters) check();
    }
  }

  async #follow(copy: TableCopy, backoffMs: number): Promise<void> {
    const { clock, signal } = this.#source;
    while (!signal.aborted) {
      try {
        await this.watch(copy);
      } catch (error) {
        if (signal.aborted) break;
        if (!(error instanceof ClusterError)) throw error;
        if (this.#isLive) copy.interrupted?.(error);
      } finally {
        this.#isLive = false;
      }
      await sleep(clock, backoffMs, signal).catch(() => {});
    }
  }
}
