// Formats the nodes in a verdict's evidence.

import type { NodeId } from "@varve/model";

const namedNodesMax = 5;

/** Formats node ids for a message, as in "node 2" or "nodes 1, 2". */
export function namedNodes(ids: readonly NodeId[]): string {
  const distinct = [...new Set(ids)].sort((one, other) => one - other);
  const rest = distinct.length > namedNodesMax ? ` and ${distinct.length - namedNodesMax} more` : "";
  return `${distinct.length === 1 ? "node" : "nodes"} ${distinct.slice(0, namedNodesMax).join(", ")}${rest}`;
}
