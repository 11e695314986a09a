// Computes how full a broker's memory budget is, now and after the failure of one broker. Pure.

import type { MemoryReport, OwnedMemory } from "@varve/api";
import { effectiveMinInSync, type MetadataImage } from "@varve/metadata";
import type { NodeId, PartitionId } from "@varve/model";

/** One broker's state against one of its two budgets. */
export interface Forecast {
  readonly nodeId: NodeId;
  /** The broker whose failure the forecast assumes, if any. */
  readonly failedId: NodeId | undefined;
  readonly bound: "heap" | "total";
  readonly budgetBytes: number;
  /** Includes `inheritedBytes`. */
  readonly usedBytes: number;
  readonly inheritedBytes: number;
  /** `usedBytes` by owner. */
  readonly owners: ReadonlyMap<string, number>;
  /** The owners whose growth on the local broker adds to this forecast. Undefined means all. */
  readonly localOwners: ReadonlySet<string> | undefined;
}

export interface Succession {
  readonly leader: NodeId | undefined;
  /** Undefined if no broker could load the partition's state without its leader. */
  readonly successor: NodeId | undefined;
}

/**
 * Predicts the controller's election: the first ISR member that may lead. A new leader loads nothing
 * below min ISR. So three brokers of which one is down reserve no space for a second failure.
 */
export function successionOf({ topics, brokers }: MetadataImage, id: PartitionId): Succession {
  const topic = topics.get(id.topicId);
  const state = topic?.partitions.get(id.partition);
  if (topic === undefined || state === undefined) return { leader: undefined, successor: undefined };
  const { leader } = state;
  const others = state.inSyncReplicas.filter((nodeId) => nodeId !== leader);
  if (others.length < effectiveMinInSync(topic.config["min.insync.replicas"], state))
    return { leader, successor: undefined };
  const mayLead = (nodeId: NodeId) => !brokers.get(nodeId)?.isDraining && !brokers.get(nodeId)?.demotion;
  return { leader, successor: others.find(mayLead) ?? others[0] };
}

export function fillRatio({ usedBytes, budgetBytes }: Forecast): number {
  return usedBytes / budgetBytes;
}

export function bytesOf(bound: Forecast["bound"], use: { heapBytes: number; bufferBytes?: number }): number {
  return use.heapBytes + (bound === "heap" ? 0 : (use.bufferBytes ?? 0));
}

/**
 * Every case in which the local broker's state counts, fullest first: the present, the failure of
 * each peer that it succeeds, and its own failure for each of its successors.
 */
export function forecasts(
  local: MemoryReport,
  peers: ReadonlyMap<NodeId, MemoryReport>,
  succession: (id: PartitionId) => Succession,
): Forecast[] {
  // A report can be older than an election. Its entry must not count beside that of the new leader.
  const stillLed = ({ nodeId, led }: MemoryReport) => led.filter(({ id }) => succession(id).leader === nodeId);
  const bySuccessor = (report: MemoryReport) => Map.groupBy(stillLed(report), ({ id }) => succession(id).successor);
  const held = (report: MemoryReport) => [...report.resident, ...stillLed(report)];
  const own = held(local);
  const all = measure(local, own, undefined, []);
  for (const peer of peers.values()) {
    const inherited = bySuccessor(peer).get(local.nodeId);
    if (inherited !== undefined) all.push(...measure(local, own, peer.nodeId, inherited));
  }
  for (const [nodeId, inherited] of bySuccessor(local)) {
    if (nodeId === undefined) continue;
    // An older release sends no report. It is presumed to be as large and as full as this broker.
    const report = peers.get(nodeId) ?? local;
    const localOwners = new Set(inherited.map(({ owner }) => owner));
    for (const forecast of measure(report, held(report), local.nodeId, inherited))
      all.push({ ...forecast, nodeId, localOwners });
  }
  return all.sort((one, other) => fillRatio(other) - fillRatio(one));
}

function measure(
  { nodeId, heapBudgetBytes, totalBudgetBytes }: MemoryReport,
  held: readonly OwnedMemory[],
  failedId: NodeId | undefined,
  inherited: readonly OwnedMemory[],
): Forecast[] {
  return (["heap", "total"] as const).map((bound) => {
    const owners = new Map<string, number>();
    const add = (sum: number, entry: OwnedMemory) => {
      const bytes = bytesOf(bound, entry);
      owners.set(entry.owner, (owners.get(entry.owner) ?? 0) + bytes);
      return sum + bytes;
    };
    const inheritedBytes = inherited.reduce(add, 0);
    const usedBytes = held.reduce(add, inheritedBytes);
    const budgetBytes = bound === "heap" ? heapBudgetBytes : totalBudgetBytes;
    return { nodeId, failedId, bound, budgetBytes, usedBytes, inheritedBytes, owners, localOwners: undefined };
  });
}
