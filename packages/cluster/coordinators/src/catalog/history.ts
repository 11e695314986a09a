// The recent writes to a watched table. All watchers share them, so a slow one costs nothing more.

import type { CatalogUpdate, CatalogUpdates } from "@varve/api";
import { SortedMap } from "@varve/metadata";
import type { TableWrite } from "./decisions.ts";
import { entryBytes } from "./keys.ts";
import { historyBytesMax, historyMsMax, responseBytesTarget, updateOverheadBytes } from "./limits.ts";

export function writeBytes({ updates }: TableWrite): number {
  return updates.reduce((sum, update) => sum + updateBytes(update), updateOverheadBytes);
}

function updateBytes(update: CatalogUpdate): number {
  return updateOverheadBytes + entryBytes(update.entry ?? update);
}

export class History {
  /** The table's revision before the oldest write that is kept. */
  #base: number;
  /** The table's recent writes, by version. */
  #writes = SortedMap.empty<number, TableWrite & { readonly atMs: number }>();
  #bytes = 0;
  /** The callbacks of waiting watchers, which are called after each write. */
  readonly listeners: Set<() => void> = new Set();

  constructor(revision: number) {
    this.#base = revision;
  }

  /**
   * Remembers a committed write for the table's watchers.
   * @param nowMs monotonic.
   */
  add(write: TableWrite, nowMs: number): void {
    this.#writes = this.#writes.set(write.version, { ...write, atMs: nowMs });
    this.#bytes += writeBytes(write);
    this.trim(nowMs);
    for (const listener of this.listeners) listener();
  }

  /** Drops the oldest writes that exceed the limit on size or on age. */
  trim(nowMs: number): void {
    for (const oldest of this.#writes.values()) {
      if (this.#bytes <= historyBytesMax && nowMs - oldest.atMs <= historyMsMax) break;
      this.#writes = this.#writes.delete(oldest.version);
      this.#bytes -= writeBytes(oldest);
      this.#base = oldest.version;
    }
  }

  /**
   * Returns the updates after the revision `after` to keys with this prefix. `after` must match a revision
   * exactly, so a watcher also notices writes that the log has lost.
   */
  since(after: number, prefix: string): CatalogUpdates {
    if (after !== this.#base && !this.#writes.has(after)) return { updates: [], revision: undefined };
    const updates: CatalogUpdate[] = [];
    let revision = after;
    let bytes = 0;
    for (const [version, write] of this.#writes.entriesAbove(after)) {
      if (bytes >= responseBytesTarget) break;
      revision = version;
      for (const update of write.updates) {
        if (!update.key.startsWith(prefix)) continue;
        updates.push(update);
        bytes += updateBytes(update);
      }
    }
    return { updates, revision };
  }
}
