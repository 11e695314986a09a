// Each broker's memory budget, and the owners of the state that fills it.

import type { NodeRow } from "@varve/rest-api";
import { bytes } from "../text/format.ts";
import { Card } from "../ui/page.tsx";
import { column, numberColumn, Table } from "../ui/table.tsx";

type Row = NonNullable<NonNullable<NodeRow["details"]>["memory"]> & { readonly nodeId: number };

/**
 * The used fractions of the memory budget from which health warns (`warn`) and the broker rejects new state
 * (`bad`).
 */
const budgetShares = { warn: 0.8, bad: 1 };

export function MemoryCard({ nodes }: { nodes: readonly NodeRow[] }) {
  const rows = nodes.flatMap(({ nodeId, details }): Row[] => (details?.memory ? [{ nodeId, ...details.memory }] : []));
  if (rows.length === 0) return null;
  const inUse = rows.flatMap(({ owners }) => owners.filter(({ usedBytes }) => usedBytes > 0));
  const names = [...new Set(inUse.map(({ owner }) => owner))].sort();
  const columns = [
    column<Row>("Broker", ({ nodeId }) => <strong>Broker {nodeId}</strong>),
    column<Row>("Budget", (row) => <Fill row={row} />),
    ...names.map((name) =>
      numberColumn<Row>(
        name.charAt(0).toUpperCase() + name.slice(1),
        ({ owners }) => owners.find(({ owner }) => owner === name)?.usedBytes ?? 0,
        bytes,
      ),
    ),
    numberColumn<Row>("Kept for a failover", ({ failoverBytes }) => failoverBytes, bytes),
  ];
  return (
    <Card title="Memory by owner">
      <Table columns={columns} rows={rows} />
    </Card>
  );
}

function Fill({ row: { owners, failoverBytes, budgetBytes } }: { row: Row }) {
  const total = owners.reduce((sum, { usedBytes }) => sum + usedBytes, failoverBytes);
  const share = total / budgetBytes;
  const tone = share >= budgetShares.bad ? "bad" : share >= budgetShares.warn ? "warn" : "";
  return (
    <div class="disk">
      {bytes(total)} of {bytes(budgetBytes)}
      <progress class={tone} aria-label="Share of the memory budget in use" value={share} />
    </div>
  );
}
