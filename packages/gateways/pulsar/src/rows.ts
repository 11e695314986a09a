// Reads all pages of a catalog listing.

import type { JsonTable, Row } from "@varve/gateway";

export async function allRows<Value>(table: JsonTable<Value>, prefix: string, signal: AbortSignal) {
  const rows: Row<Value>[] = [];
  for (;;) {
    const { items, more } = await table.list({ prefix, after: rows.at(-1)?.key }, signal);
    rows.push(...items);
    if (!more) return rows;
  }
}
