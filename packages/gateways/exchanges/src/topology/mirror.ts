// Follows the catalog's table into this node's copy of the declarations.

import { type CatalogApi, type CatalogUpdate, exchangesTable } from "@varve/api";
import { TableFollower } from "@varve/gateway";
import type { Clock } from "@varve/runtime";
import { retryMs } from "../limits.ts";
import { Declarations } from "./declarations.ts";
import { decodeEntry, type Entry } from "./entries.ts";

/**
 * A listener for changes in this node's copy of the exchanges, queues and bindings. It is called after each
 * changed entry, perhaps before the rest of that write or snapshot is applied.
 */
export type EntryListener = (before: Entry | undefined, after: Entry | undefined) => void;

export class Mirror extends TableFollower {
  readonly state: Declarations = new Declarations();
  readonly listeners: Set<EntryListener> = new Set();

  constructor(clock: Clock, catalog: CatalogApi, signal: AbortSignal) {
    super({ clock, catalog, table: exchangesTable, signal });
    // A failure needs no log line: callers learn the cause when the lease cannot be renewed.
    void this.follow({ reset: () => this.state.entries.keys(), apply: (update) => this.#apply(update) }, retryMs);
  }

  reach(version: number, signal: AbortSignal): Promise<void> {
    return this.until(() => this.version >= version, signal);
  }

  #apply({ key, entry: stored }: CatalogUpdate): void {
    if (this.state.versionOf(key) === (stored?.version ?? 0)) return;
    const after = stored && decodeEntry(stored);
    const before = this.state.set(key, after);
    for (const listener of this.listeners) listener(before, after);
  }
}
