// Keeps each node's memory figures in the metadata, so that any broker can tell what a node that is down would
// have to load. This is a stored format: docs/formats/metadata.md.

import type { CopiedMemory, MemoryReport } from "@varve/api";
import { hasNode, type MetadataImage, settingsOf } from "@varve/metadata";
import type { NodeId } from "@varve/model";
import type { MemoryUse } from "@varve/runtime";
import { type AbsentNode, type NodeRole, ownedBy } from "./forecast.ts";
import { replicaMemory } from "./metadata-memory.ts";

const budgetKey = "budget";
const tablePrefix = "catalog ";
/** The kinds of state that a broker builds when it opens its own logs. Each is also the key of its figure. */
const logOwners: readonly string[] = ["segments", "producers"];
/** A node's figures are stored again once they are off by this fraction of one of its budgets. */
const driftShareMax = 0.02;

/** The number of replicas on each broker, by the topics of an image. */
const replicaCounts = new WeakMap<MetadataImage["topics"], ReadonlyMap<NodeId, number>>();

export function roleOf({ brokers }: MetadataImage, nodeId: NodeId): NodeRole {
  return brokers.has(nodeId) ? "broker" : "controller";
}

/** Returns the figures to store for the node of a report, or undefined if the stored ones are close enough. */
export function changedFigures(image: MetadataImage, report: MemoryReport): Map<string, string> | undefined {
  const { nodeId, heapBudgetBytes, totalBudgetBytes, resident, copies } = report;
  const figures = new Map<string, Required<MemoryUse>>([
    [budgetKey, { heapBytes: heapBudgetBytes, bufferBytes: totalBudgetBytes }],
    ...logOwners.map((owner) => [owner, ownedBy(owner, resident)] as const),
    ...copies.filter(({ owner }) => owner === "catalog").map((copy) => [tablePrefix + copy.name, copy] as const),
  ]);
  const stored = settingsOf(image, "node-memory", nodeId);
  let driftBytes = stored.size === figures.size ? 0 : Number.POSITIVE_INFINITY;
  for (const [key, { heapBytes, bufferBytes }] of figures) {
    const text = stored.get(key);
    const old = parseFigure(text);
    driftBytes += Math.abs(heapBytes - old.heapBytes) + Math.abs(bufferBytes - old.bufferBytes);
    if (text === undefined) driftBytes = Number.POSITIVE_INFINITY;
  }
  if (driftBytes < driftShareMax * Math.min(heapBudgetBytes, totalBudgetBytes)) return undefined;
  return new Map(Array.from(figures, ([key, { heapBytes, bufferBytes }]) => [key, `${heapBytes} ${bufferBytes}`]));
}

/** Reads the stored figures of the cluster's nodes for which `isAbsent` holds. */
export function readAbsentNodes(image: MetadataImage, isAbsent: (nodeId: NodeId) => boolean): AbsentNode[] {
  const nodes: AbsentNode[] = [];
  for (const [name, figures] of image.settings["node-memory"]) {
    const nodeId = Number(name) as NodeId;
    if (!isAbsent(nodeId) || !hasNode(image, nodeId) || !figures.has(budgetKey)) continue;
    const { heapBytes: heapBudgetBytes, bufferBytes: totalBudgetBytes } = parseFigure(figures.get(budgetKey));
    const logs = [
      { owner: "metadata", ...replicaMemory(replicaCountOf(image, nodeId)) },
      ...logOwners.map((owner) => ({ owner, ...parseFigure(figures.get(owner)) })),
    ];
    const tables = [...figures].flatMap(([key, text]): CopiedMemory[] =>
      key.startsWith(tablePrefix)
        ? [{ owner: "catalog", name: key.slice(tablePrefix.length), ...parseFigure(text) }]
        : [],
    );
    nodes.push({ nodeId, role: roleOf(image, nodeId), heapBudgetBytes, totalBudgetBytes, logs, tables });
  }
  return nodes;
}

/** Parses a figure's two numbers. The second one of a budget is that for the heap and buffers together. */
function parseFigure(text = "0 0"): Required<MemoryUse> {
  const [heapBytes = 0, bufferBytes = 0] = text.split(" ").map(Number);
  return { heapBytes, bufferBytes };
}

function replicaCountOf({ topics }: MetadataImage, nodeId: NodeId): number {
  if (!replicaCounts.has(topics)) {
    const counts = new Map<NodeId, number>();
    for (const { partitions } of topics.values())
      for (const { replicas } of partitions.values())
        for (const id of replicas) counts.set(id, (counts.get(id) ?? 0) + 1);
    replicaCounts.set(topics, counts);
  }
  return replicaCounts.get(topics)!.get(nodeId) ?? 0;
}
