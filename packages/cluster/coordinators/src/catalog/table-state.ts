// One table's entries in a shard, indexed by key, expiry and owner.

import type { CatalogEntry, CatalogOwner, CatalogPage } from "@varve/api";
import { SortedMap } from "@varve/metadata";
import { entryBytes } from "./keys.ts";
import { responseBytesTarget } from "./limits.ts";

interface Owned {
  readonly owner: CatalogOwner;
  readonly entries: Set<CatalogEntry>;
}

export class TableState {
  /** The version of the last write. */
  revision = 0;
  /** Of keys and values. */
  bytes = 0;
  #entries = SortedMap.empty<string, CatalogEntry>();
  #byExpiry = SortedMap.empty<string, CatalogEntry>();
  readonly #byOwner = new Map<string, Owned>();

  get size(): number {
    return this.#entries.size;
  }

  get(key: string): CatalogEntry | undefined {
    return this.#entries.get(key);
  }

  /** @param entry undefined deletes the key. */
  set(key: string, entry: CatalogEntry | undefined): void {
    const before = this.#entries.get(key);
    if (before !== undefined) this.#unindex(before);
    if (entry !== undefined) this.#index(entry);
    this.#entries = entry === undefined ? this.#entries.delete(key) : this.#entries.set(key, entry);
  }

  page(prefix: string, after: string, limit: number): CatalogPage {
    const first = prefix > after ? this.get(prefix) : undefined;
    const entries = first === undefined ? [] : [first];
    let bytes = first === undefined ? 0 : entryBytes(first);
    for (const [key, entry] of this.#entries.entriesAbove(prefix > after ? prefix : after)) {
      if (!key.startsWith(prefix)) break;
      if (entries.length >= limit || bytes >= responseBytesTarget) return { entries, more: true };
      entries.push(entry);
      bytes += entryBytes(entry);
    }
    return { entries, more: false };
  }

  /** Infinity if no entry expires. */
  get nextExpiryMs(): number {
    const [first] = this.#byExpiry.values();
    return first?.expiresAtMs ?? Number.POSITIVE_INFINITY;
  }

  *expired(nowMs: number): Generator<CatalogEntry> {
    for (const entry of this.#byExpiry.values()) {
      if (entry.expiresAtMs! > nowMs) return;
      yield entry;
    }
  }

  *ownedBy(matches: (owner: CatalogOwner) => boolean): Generator<CatalogEntry> {
    for (const { owner, entries } of this.#byOwner.values()) if (matches(owner)) yield* entries;
  }

  #index(entry: CatalogEntry): void {
    const { owner } = entry;
    this.bytes += entryBytes(entry);
    if (entry.expiresAtMs !== undefined) this.#byExpiry = this.#byExpiry.set(expiryKey(entry), entry);
    if (owner === undefined) return;
    const owned = this.#byOwner.get(ownerKey(owner)) ?? { owner, entries: new Set() };
    owned.entries.add(entry);
    this.#byOwner.set(ownerKey(owner), owned);
  }

  #unindex(entry: CatalogEntry): void {
    const { owner } = entry;
    this.bytes -= entryBytes(entry);
    if (entry.expiresAtMs !== undefined) this.#byExpiry = this.#byExpiry.delete(expiryKey(entry));
    if (owner === undefined) return;
    const { entries } = this.#byOwner.get(ownerKey(owner))!;
    entries.delete(entry);
    if (entries.size === 0) this.#byOwner.delete(ownerKey(owner));
  }
}

/** Sorts by time, since a safe integer has at most 16 digits. */
function expiryKey({ expiresAtMs, key }: CatalogEntry): string {
  return String(expiresAtMs).padStart(16, "0") + key;
}

function ownerKey({ nodeId, epoch }: CatalogOwner): string {
  return `${nodeId}:${epoch}`;
}
