// Computes how full a broker's memory budget is, now and after the failure of one broker. Pure.

import type { CopiedMemory, MemoryReport, OwnedMemory } from "@varve/api";
import { effectiveMinInSync, type MetadataImage } from "@varve/metadata";
import type { NodeId, PartitionId } from "@varve/model";
import { type MemoryUse, memoryOwners, totalUse } from "@varve/runtime";

/** The role by which warnings and errors name a node. A node with both roles has the memory budget of a broker. */
export type NodeRole = "broker" | "controller";

/** The name under which a report lists the measured memory that no owner's estimate explains. */
export const unowned = "other";
/** The owners of which every node may hold a copy. */
const copiedOwners: readonly string[] = ["metadata", "catalog"];
/** The owners that must leave space for a failover. Connections need not: a restarted node's clients must get back in. */
const storedOwners: ReadonlySet<string> = new Set(
  memoryOwners.filter((one) => one !== "gateways" && one !== "clients"),
);

/** How full one node's memory budget is, now or after one broker fails. Each node has two budgets: heap and total. */
export interface Forecast {
  readonly nodeId: NodeId;
  /** The role of the node. It is set only for a peer whose role may differ from that of the local node. */
  readonly role?: NodeRole;
  /** Set if the node has stopped reporting. The forecast is then what it would load on its return. */
  readonly isAbsent?: true;
  /** The broker whose failure the forecast assumes, if any. */
  readonly failedId: NodeId | undefined;
  readonly bound: "heap" | "total";
  readonly budgetBytes: number;
  /** The memory that the node's state takes, including `inheritedBytes`. */
  readonly usedBytes: number;
  readonly inheritedBytes: number;
  /** `usedBytes` by owner. */
  readonly owners: ReadonlyMap<string, number>;
  /** The owners whose growth on the local broker this forecast limits. Undefined means all. */
  readonly localOwners: ReadonlySet<string> | undefined;
}

/** A peer's memory report, with the local node's state sizes (apart from led partitions) when the report arrived. */
export interface PeerReport extends MemoryReport {
  readonly localResident: readonly OwnedMemory[];
}

/** What the metadata says of a node that does not report its memory. */
export interface AbsentNode extends Pick<MemoryReport, "nodeId" | "heapBudgetBytes" | "totalBudgetBytes"> {
  readonly role: NodeRole;
  /** The memory of the node's replicas, with their segments and producers. */
  readonly logs: readonly OwnedMemory[];
  /** The catalog tables that the node copies, with their sizes when it last ran. */
  readonly tables: readonly CopiedMemory[];
}

/** A failed broker, and what a node inherits from it. */
type Failover = readonly [failedId: NodeId | undefined, inherited: readonly OwnedMemory[]];

export interface Succession {
  readonly leader: NodeId | undefined;
  /**
   * The broker that would lead the partition if its leader failed. Undefined if no broker could then load its
   * state.
   */
  readonly successor: NodeId | undefined;
}

/**
 * Predicts which broker would succeed a partition's leader: the first other ISR member that may lead. There is no
 * successor if the ISR would fall below min ISR, because a new leader then loads no state. So three brokers of
 * which one is down reserve no memory for a second failure.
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
 * Forecasts how full the memory budgets are in every case that involves the local broker's state: now, after it
 * takes over from each peer that could fail, and after each of its successors takes over from it. The fullest
 * forecast comes first.
 */
export function forecasts(
  local: MemoryReport,
  peers: ReadonlyMap<NodeId, MemoryReport>,
  succession: (id: PartitionId) => Succession,
): Forecast[] {
  const { held, bySuccessor } = reportReaders(succession);
  const own = held(local);
  const all = measure(local, own);
  for (const peer of peers.values()) {
    const inherited = bySuccessor(peer).get(local.nodeId);
    if (inherited !== undefined) all.push(...measure(local, own, [peer.nodeId, inherited], storedOwners));
  }
  for (const [nodeId, inherited] of bySuccessor(local)) {
    if (nodeId === undefined) continue;
    // A peer that has not reported yet is presumed to be as large and as full as this broker.
    const report = peers.get(nodeId) ?? local;
    const localOwners = new Set(inherited.map(({ owner }) => owner));
    all.push(...measure({ ...report, nodeId }, held(report), [local.nodeId, inherited], localOwners));
  }
  return all.sort((one, other) => fillRatio(other) - fillRatio(one));
}

/**
 * Forecasts how full the peers' memory budgets are, to limit the state that every node copies: the metadata, and
 * the catalog if the peer keeps copies of its tables. Each peer has forecasts for the present and for its largest
 * failover. The fullest comes first.
 */
export function copyForecasts(
  local: MemoryReport,
  peers: ReadonlyMap<NodeId, PeerReport>,
  succession: (id: PartitionId) => Succession,
  roleOf: (nodeId: NodeId) => NodeRole,
): Forecast[] {
  const { held, bySuccessor } = reportReaders(succession);
  const largest = new Map<NodeId | undefined, { failover: Failover; bytes: number }>();
  for (const report of [local, ...peers.values()]) {
    for (const [nodeId, inherited] of bySuccessor(report)) {
      const bytes = inherited.reduce((sum, entry) => sum + bytesOf("total", entry), 0);
      if (bytes > (largest.get(nodeId)?.bytes ?? 0))
        largest.set(nodeId, { failover: [report.nodeId, inherited], bytes });
    }
  }
  const all = [...peers.values()].flatMap((peer) => {
    const copiesTables = peer.resident.some(({ owner, heapBytes }) => owner === "catalog" && heapBytes > 0);
    const localOwners = new Set(copiesTables ? copiedOwners : ["metadata"]);
    const role = roleOf(peer.nodeId);
    // A broker's copies have grown since its report by as much as the local ones.
    const unreported = role === "broker" ? growthOf(localOwners, peer.localResident, local.resident) : [];
    const own = [...held(peer), ...unreported];
    const failover = largest.get(peer.nodeId)?.failover;
    const cases = [...measure(peer, own), ...(failover === undefined ? [] : measure(peer, own, failover))];
    return cases.map((forecast) => ({ ...forecast, role, localOwners }));
  });
  return all.sort((one, other) => fillRatio(other) - fillRatio(one));
}

/**
 * Forecasts the memory that nodes which do not report would use on their return, when they have no connections and
 * lead nothing. A table takes as much as its largest copy on a running node. If none copies it, then no gateway
 * adds to it, and its largest stored size stands.
 */
export function absentForecasts(
  local: MemoryReport,
  peers: Iterable<MemoryReport>,
  absent: readonly AbsentNode[],
): Forecast[] {
  if (absent.length === 0) return [];
  const image = local.copies.filter(({ owner }) => owner === "metadata");
  const running = largestByName([local, ...peers].flatMap(({ copies }) => copies));
  const stored = largestByName(absent.flatMap(({ tables }) => tables));
  return absent.flatMap((node) => {
    const tables = node.tables.map(({ name }) => running.get(name) ?? stored.get(name)!);
    const localOwners = new Set(tables.length > 0 ? copiedOwners : ["metadata"]);
    const cases = measure(node, [...image, ...tables, ...node.logs]);
    return cases.map((forecast): Forecast => ({ ...forecast, role: node.role, localOwners, isAbsent: true }));
  });
}

function largestByName(copies: readonly CopiedMemory[]): Map<string, CopiedMemory> {
  const ascending = copies.toSorted((one, other) => bytesOf("total", one) - bytesOf("total", other));
  return new Map(ascending.map((copy) => [copy.name, copy]));
}

/** Computes by how much each of these kinds of state has grown, which is never below 0. */
function growthOf(
  owners: Iterable<string>,
  before: readonly OwnedMemory[],
  now: readonly OwnedMemory[],
): OwnedMemory[] {
  return Array.from(owners, (owner) => {
    const [old, current] = [ownedBy(owner, before), ownedBy(owner, now)];
    const heapBytes = Math.max(0, current.heapBytes - old.heapBytes);
    return { owner, heapBytes, bufferBytes: Math.max(0, current.bufferBytes - old.bufferBytes) };
  });
}

/** Adds up the entries of one kind of state. */
export function ownedBy(owner: string, entries: readonly OwnedMemory[]): Required<MemoryUse> {
  return totalUse(
    entries.filter((entry) => entry.owner === owner),
    (entry) => entry,
  );
}

function reportReaders(succession: (id: PartitionId) => Succession) {
  // A report can be older than an election. Its entry must not count beside that of the new leader.
  const stillLed = ({ nodeId, led }: MemoryReport) => led.filter(({ id }) => succession(id).leader === nodeId);
  return {
    held: (report: MemoryReport): OwnedMemory[] => [...report.resident, ...stillLed(report)],
    bySuccessor: (report: MemoryReport) => Map.groupBy(stillLed(report), ({ id }) => succession(id).successor),
  };
}

function measure(
  { nodeId, heapBudgetBytes, totalBudgetBytes }: Pick<MemoryReport, "nodeId" | "heapBudgetBytes" | "totalBudgetBytes">,
  held: readonly OwnedMemory[],
  [failedId, inherited]: Failover = [undefined, []],
  localOwners?: ReadonlySet<string>,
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
    return { nodeId, failedId, bound, budgetBytes, usedBytes, inheritedBytes, owners, localOwners };
  });
}
