// One table's entries in a shard, indexed by key, expiry and owner.

import type { CatalogEntry, CatalogOwner, CatalogPage } from "@varve/api";
import { SortedList } from "@varve/model";
import { EntityAmounts } from "@varve/runtime";
import { type EntityLimit, entityLimitsOf } from "./entity-limits.ts";
import { entryBytes } from "./keys.ts";
import { responseBytesTarget } from "./limits.ts";
import type { TableLimits } from "./records.ts";

interface Owned {
  readonly owner: CatalogOwner;
  readonly entries: Set<CatalogEntry>;
}

export class TableState {
  /** The version of the last write. */
  revision = 0;
  /** The total size of the entries' keys and values. */
  bytes = 0;
  valueBytes = 0;
  /** The table's limits, as the last write that put an entry declared them. They are stored from feature level 8. */
  limits: TableLimits | undefined;
  readonly entityUses: readonly (readonly [EntityLimit, EntityAmounts])[];
  readonly #entries = new Map<string, CatalogEntry>();
  readonly #keys = new SortedList<string>((a, b) => a < b);
  readonly #byExpiry = new SortedList<CatalogEntry>(expiresBefore);
  readonly #byOwner = new Map<string, Owned>();

  constructor(name: string) {
    this.entityUses = entityLimitsOf(name).map((limit) => [limit, new EntityAmounts()]);
  }

  /** The number of entities in the table, such as schema subjects, that are tracked against a per-entity limit. */
  get entityCount(): number {
    return this.entityUses.reduce((sum, [, { size }]) => sum + size, 0);
  }

  get size(): number {
    return this.#entries.size;
  }

  keys(): Iterable<string> {
    return this.#entries.keys();
  }

  get(key: string): CatalogEntry | undefined {
    return this.#entries.get(key);
  }

  /** Stores a key's entry, or deletes the key if `entry` is undefined. */
  set(key: string, entry: CatalogEntry | undefined): void {
    const before = this.#entries.get(key);
    if (before !== undefined) this.#unindex(before);
    if (entry === undefined) {
      if (this.#entries.delete(key)) this.#keys.delete(key);
      return;
    }
    if (before === undefined) this.#keys.add(key);
    this.#entries.set(key, entry);
    this.#index(entry);
  }

  page(prefix: string, after: string, limit: number): CatalogPage {
    const entries: CatalogEntry[] = [];
    let bytes = 0;
    for (const key of this.#keys.from(prefix > after ? prefix : after)) {
      if (!key.startsWith(prefix)) break;
      if (key === after) continue;
      if (entries.length >= limit || bytes >= responseBytesTarget) return { entries, more: true };
      const entry = this.#entries.get(key)!;
      entries.push(entry);
      bytes += entryBytes(entry);
    }
    return { entries, more: false };
  }

  /** The Unix time at which the table's next entry expires; Infinity if none does. */
  get nextExpiryMs(): number {
    return this.#byExpiry.first?.expiresAtMs ?? Number.POSITIVE_INFINITY;
  }

  *expired(nowMs: number): Generator<CatalogEntry> {
    for (const entry of this.#byExpiry.from()) {
      if (entry.expiresAtMs! > nowMs) return;
      yield entry;
    }
  }

  *ownedBy(matches: (owner: CatalogOwner) => boolean): Generator<CatalogEntry> {
    for (const { owner, entries } of this.#byOwner.values()) if (matches(owner)) yield* entries;
  }

  #countUses(entry: CatalogEntry, sign: 1 | -1): void {
    for (const [{ keys, amountOf }, amounts] of this.entityUses) {
      const entity = keys.exec(entry.key)?.[1];
      if (entity !== undefined) amounts.add(entity, sign * (amountOf?.(entry) ?? 1));
    }
  }

  #index(entry: CatalogEntry): void {
    const { owner } = entry;
    this.bytes += entryBytes(entry);
    this.valueBytes += entry.value.length;
    this.#countUses(entry, 1);
    if (entry.expiresAtMs !== undefined) this.#byExpiry.add(entry);
    if (owner === undefined) return;
    const owned = this.#byOwner.get(ownerKey(owner)) ?? { owner, entries: new Set() };
    owned.entries.add(entry);
    this.#byOwner.set(ownerKey(owner), owned);
  }

  #unindex(entry: CatalogEntry): void {
    const { owner } = entry;
    this.bytes -= entryBytes(entry);
    this.valueBytes -= entry.value.length;
    this.#countUses(entry, -1);
    if (entry.expiresAtMs !== undefined) this.#byExpiry.delete(entry);
    if (owner === undefined) return;
    const { entries } = this.#byOwner.get(ownerKey(owner))!;
    entries.delete(entry);
    if (entries.size === 0) this.#byOwner.delete(ownerKey(owner));
  }
}

function expiresBefore(a: CatalogEntry, b: CatalogEntry): boolean {
  return a.expiresAtMs === b.expiresAtMs ? a.key < b.key : a.expiresAtMs! < b.expiresAtMs!;
}

function ownerKey({ nodeId, epoch }: CatalogOwner): string {
  return `${nodeId}:${epoch}`;
}
