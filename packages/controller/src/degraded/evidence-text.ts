// Formats the nodes and durations in a verdict's evidence.

import type { NodeId } from "@varve/model";

const namedNodesMax = 5;
const units = [
  ["days", 86_400_000],
  ["hours", 3_600_000],
  ["minutes", 60_000],
  ["s", 1_000],
] as const;

/** As in "node 2" or "nodes 1, 2". */
export function namedNodes(ids: readonly NodeId[]): string {
  const distinct = [...new Set(ids)].sort((one, other) => one - other);
  const rest = distinct.length > namedNodesMax ? ` and ${distinct.length - namedNodesMax} more` : "";
  return `${distinct.length === 1 ? "node" : "nodes"} ${distinct.slice(0, namedNodesMax).join(", ")}${rest}`;
}

/** Rounds to the largest unit of which there are at least two. */
export function duration(ms: number): string {
  const [unit, unitMs] = units.find(([, size]) => Math.round(ms / size) >= 2) ?? ["ms", 1];
  return `${Math.round(ms / unitMs)} ${unit}`;
}
