// Reports the catalog to the memory budget and the limits: its shards, and the copies that watchers keep.

import type { CatalogTable, CatalogWatchEvent } from "@varve/api";
import { type CatalogShard, catalogEntityLimitNames, copiedEntryMemory } from "@varve/coordinators";
import { type Holder, type LimitUse, type MemoryUse, totalUse } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { ShardHost } from "../coordinators/shard-host.ts";

/** Adds up the memory of the entries that one watch on the catalog (the internal key-value store) has delivered. */
class CopyTotals {
  heapBytes = 0;
  bufferBytes = 0;
  readonly table: string;
  /** The memory of each delivered entry, by key. It is kept because a deletion does not say how large its entry was. */
  readonly #entries = new Map<string, Required<MemoryUse>>();

  constructor(table: string) {
    this.table = table;
  }

  apply(event: CatalogWatchEvent): void {
    if (event.kind === "synced") return;
    if (event.kind === "reset") {
      this.#entries.clear();
      this.heapBytes = 0;
      this.bufferBytes = 0;
      return;
    }
    for (const { key, entry } of event.updates) {
      this.#count(key, -1);
      if (entry === undefined) this.#entries.delete(key);
      else this.#entries.set(key, copiedEntryMemory(this.table, key, entry.value));
      this.#count(key, 1);
    }
  }

  #count(key: string, sign: 1 | -1): void {
    const use = this.#entries.get(key);
    if (use === undefined) return;
    this.heapBytes += sign * use.heapBytes;
    this.bufferBytes += sign * use.bufferBytes;
  }
}

export class CatalogBudget {
  readonly #host: ShardHost<CatalogShard>;
  readonly #copies = new Set<CopyTotals>();
  /**
   * The definitions, with their limits, of the catalog's key-value tables that were written to, by name. Only the
   * gateways' code defines tables, so there are few.
   */
  readonly #declared = new Map<string, CatalogTable>();

  constructor({ memory, limits }: Pick<BrokerContext, "memory" | "limits">, host: ShardHost<CatalogShard>) {
    this.#host = host;
    host.reportMemory(
      "catalog",
      (shard) => totalUse(shard.memory(), ([, use]) => use),
      (shard) => Array.from(shard.memory(), ([table, use]) => holderOf(`table ${table}`, use)),
    );
    memory.add("catalog", {
      use: () => totalUse(this.#copies, (copy) => copy),
      copies: () => Array.from(this.#copies, (copy) => [copy.table, copy] as const),
      holders: () => Array.from(this.#copies, (copy) => holderOf(`the copy of table ${copy.table}`, copy)),
    });
    limits.watch("catalog-entries", () => this.#uses("entries"));
    limits.watch("catalog-bytes", () => this.#uses("bytes"));
    for (const limit of catalogEntityLimitNames)
      limits.watch(limit, () => host.shards().flatMap((shard) => [...shard.entityUses(limit)]));
  }

  /** Notes a catalog table's limits. A table that was last written below feature level 8 has none stored. */
  declare(table: CatalogTable): void {
    this.#declared.set(table.name, table);
  }

  /** Passes on the events of a catalog watch, and counts its entries in the memory budget for as long as it runs. */
  async *counted(table: CatalogTable, events: AsyncIterable<CatalogWatchEvent>): AsyncIterable<CatalogWatchEvent> {
    const copy = new CopyTotals(table.name);
    this.#copies.add(copy);
    try {
      for await (const event of events) {
        copy.apply(event);
        yield event;
      }
    } finally {
      this.#copies.delete(copy);
    }
  }

  *#uses(unit: "entries" | "bytes"): Iterable<LimitUse> {
    for (const [partition, shard] of this.#host.loaded()) {
      for (const usage of shard.usage()) {
        const max = (usage.limits ?? this.#declared.get(usage.table))?.[`${unit}Max`];
        if (max !== undefined) yield { place: `shard ${partition} of table ${usage.table}`, used: usage[unit], max };
      }
    }
  }
}

function holderOf(name: string, { heapBytes, bufferBytes }: Required<MemoryUse>): Holder {
  return { name, amount: heapBytes + bufferBytes };
}
