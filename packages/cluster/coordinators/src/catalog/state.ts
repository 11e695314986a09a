// The state of a catalog shard, and how records change it.

import type { CatalogEntry } from "@varve/api";
import type { StateMachine } from "../shard/index.ts";
import { type CatalogRecord, catalogCodec, type Receipt, type Slot } from "./records.ts";
import { TableState } from "./table-state.ts";

export interface CatalogState {
  /** The version of the latest write to any table in this catalog partition. */
  revision: number;
  /** The catalog partition's tables by name. A table stays once it was written, even if empty, to keep its revision. */
  readonly tables: Map<string, TableState>;
  /** The last write attempt from each write slot of each broker, by `slotKey`, for detecting retries. */
  readonly receipts: Map<string, Receipt>;
}

const emptyTable = new TableState("");

/** Returns a table's state, or a shared empty one if it was never written. Do not modify the result. */
export function tableOf({ tables }: CatalogState, name: string): TableState {
  return tables.get(name) ?? emptyTable;
}

export function slotKey({ nodeId, slot }: Slot): string {
  return `${nodeId}:${slot}`;
}

export const catalogMachine: StateMachine<CatalogState, CatalogRecord> = {
  ...catalogCodec,
  initial: () => ({ revision: 0, tables: new Map(), receipts: new Map() }),
  replay(state, record) {
    if (record.kind === "receipt") {
      if (record.value === null) state.receipts.delete(slotKey(record.key));
      else state.receipts.set(slotKey(record.key), record.value);
      return;
    }
    const table = state.tables.get(record.key.table) ?? new TableState(record.key.table);
    state.tables.set(record.key.table, table);
    if (record.kind === "limits") {
      table.limits = record.value ?? undefined;
      return;
    }
    if (record.kind === "entry") {
      table.set(record.key.key, record.value === null ? undefined : entryOf(record.key.key, record.value));
    }
    table.revision = Math.max(table.revision, record.value?.version ?? 0);
    state.revision = Math.max(state.revision, table.revision);
  },
};

/** Builds a catalog entry. All entries get one object shape, which keeps access to them fast. */
function entryOf(key: string, stored: Omit<CatalogEntry, "key">): CatalogEntry {
  const { value, version, expiresAtMs, owner, releasedAtMs } = stored;
  return { key, value, version, expiresAtMs, owner, releasedAtMs };
}
