// Keeps each node's memory figures in the metadata, so that any broker can tell what a node that is down would
// have to load. This is a stored format: docs/formats/metadata.md.

import type { CopiedMemory, MemoryReport } from "@varve/api";
import { hasNode, type MetadataImage, type SettingTexts, settingsOf } from "@varve/metadata";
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
/**
 * A report lists a table only while its watch runs, and a new watch starts empty. So a table's stored figure does
 * not shrink or go for this long after a node or the watch has started, or the watch has ended.
 */
const tableSettleMs = 60_000;

/** Two byte counts: the heap, and then the buffers of some state or the total of a budget. */
type Figure = readonly [number, number];

/** The number of replicas on each broker, by the topics of an image. */
const replicaCounts = new WeakMap<MetadataImage["topics"], ReadonlyMap<NodeId, number>>();

export function roleOf({ brokers }: MetadataImage, nodeId: NodeId): NodeRole {
  return brokers.has(nodeId) ? "broker" : "controller";
}

/** Decides when the figures of one node must be stored again. */
export class FigureTracker {
  /** By the key of a table's figure, whether the node's reports list the table, and since which monotonic time. */
  readonly #tables = new Map<string, { readonly isListed: boolean; readonly sinceMs: number }>();

  /** Returns the figures to store for the node's newest report, or undefined if the stored ones are close enough. */
  changedFigures(image: MetadataImage, report: MemoryReport, nowMs: number): Map<string, string> | undefined {
    const { nodeId, heapBudgetBytes, totalBudgetBytes, resident, copies } = report;
    const figures = new Map<string, Figure>([[budgetKey, [heapBudgetBytes, totalBudgetBytes]]]);
    for (const owner of logOwners) figures.set(owner, figureOf(ownedBy(owner, resident)));
    for (const copy of copies) if (copy.owner === "catalog") figures.set(tablePrefix + copy.name, figureOf(copy));
    const stored = settingsOf(image, "node-memory", nodeId);
    this.#keepUnsettledTables(figures, stored, nowMs);
    let driftBytes = stored.size === figures.size ? 0 : Number.POSITIVE_INFINITY;
    for (const [key, [first, second]] of figures) {
      const old = parseFigure(stored.get(key));
      driftBytes += stored.has(key) ? Math.abs(first - old[0]) + Math.abs(second - old[1]) : Number.POSITIVE_INFINITY;
    }
    if (driftBytes < driftShareMax * Math.min(heapBudgetBytes, totalBudgetBytes)) return undefined;
    return new Map(Array.from(figures, ([key, figure]) => [key, figure.join(" ")]));
  }

  /** Raises `figures` to the stored ones for the tables that have recently entered or left the reports. */
  #keepUnsettledTables(figures: Map<string, Figure>, stored: SettingTexts, nowMs: number): void {
    for (const key of new Set([...stored.keys(), ...figures.keys()])) {
      if (!key.startsWith(tablePrefix)) continue;
      const isListed = figures.has(key);
      if (this.#tables.get(key)?.isListed !== isListed) this.#tables.set(key, { isListed, sinceMs: nowMs });
      if (nowMs - this.#tables.get(key)!.sinceMs >= tableSettleMs) continue;
      const [heapBytes, bufferBytes] = figures.get(key) ?? [0, 0];
      const old = parseFigure(stored.get(key));
      figures.set(key, [Math.max(heapBytes, old[0]), Math.max(bufferBytes, old[1])]);
    }
  }
}

/** Reads the stored figures of the cluster's nodes for which `isAbsent` holds. */
export function readAbsentNodes(image: MetadataImage, isAbsent: (nodeId: NodeId) => boolean): AbsentNode[] {
  const nodes: AbsentNode[] = [];
  for (const [name, figures] of image.settings["node-memory"]) {
    const nodeId = Number(name) as NodeId;
    if (!isAbsent(nodeId) || !hasNode(image, nodeId) || !figures.has(budgetKey)) continue;
    const [heapBudgetBytes, totalBudgetBytes] = parseFigure(figures.get(budgetKey));
    const logs = [
      { owner: "metadata", ...replicaMemory(replicaCountOf(image, nodeId)) },
      ...logOwners.map((owner) => ({ owner, ...parseUse(figures.get(owner)) })),
    ];
    const tables = [...figures].flatMap(([key, text]): CopiedMemory[] =>
      key.startsWith(tablePrefix) ? [{ owner: "catalog", name: key.slice(tablePrefix.length), ...parseUse(text) }] : [],
    );
    nodes.push({ nodeId, role: roleOf(image, nodeId), heapBudgetBytes, totalBudgetBytes, logs, tables });
  }
  return nodes;
}

function figureOf({ heapBytes, bufferBytes }: Required<MemoryUse>): Figure {
  return [heapBytes, bufferBytes];
}

function parseFigure(text = "0 0"): Figure {
  const [first = 0, second = 0] = text.split(" ").map(Number);
  return [first, second];
}

function parseUse(text: string | undefined): Required<MemoryUse> {
  const [heapBytes, bufferBytes] = parseFigure(text);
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
