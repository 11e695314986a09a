// Decides what a nearly full memory budget rejects, and builds the warning texts. Pure.

import { type MemoryOwner, type MemoryUse, totalUse } from "@varve/runtime";
import { bytesOf, type Forecast, type NodeRole } from "./forecast.ts";

/**
 * The fill ratio of the memory budget from which caches drop what they can load again. From a ratio of 1, new
 * entities (such as topics or queues) of the kind that uses the most memory are rejected.
 */
export const sheddingRatio = 0.9;
/**
 * The fill ratio of the memory budget from which all new entities, such as topics or queues, are rejected. Without
 * this bound, each kind of state could grow until it is the largest.
 */
export const closedRatio = 1.05;
/**
 * The fill ratio of the memory budget at which existing entities, such as queues and groups, stop growing. The
 * memory between `closedRatio` and this ratio is reserved for their growth. A kind of state may use more of that
 * reserve only while it has used less than remains free, so a flood of one kind takes half and leaves the rest to
 * the others.
 */
export const exhaustedRatio = 1.15;
/**
 * The fraction of the memory budget by which state may always grow in three cases: essential additions such as
 * small settings, client connections, and growth that would overflow only after a failover. An upgrade or an
 * election can fill the budget at once, and that alone must not stop existing work.
 */
const assuredGrowthShare = 0.03;
/**
 * The fraction of the memory budget that each user may add as essential dependencies, such as dead-letter topics,
 * while other growth is rejected.
 */
export const dependencyShare = 0.01;
/** A kind of state that takes less than this fraction of the memory budget may always grow, and keeps its caches. */
export const harmlessShare = 0.02;

const remedies: Readonly<Record<MemoryOwner, string>> = {
  groups: "delete unused groups with `varve group rm`, or set offsets.retention.minutes",
  transactions: "reuse transactional ids, or lower transactional.id.expiration.ms",
  producers: "reuse producers, or lower producer.id.expiration.ms",
  queues: "finish or purge waiting jobs, or delete unused queues with `varve queue rm`",
  results: "keep job results for less time, with a lower share.result.retention.ms",
  catalog: "delete unused schedules, schemas, retained messages, sessions or declarations",
  metadata: "delete unused topics with `varve topic rm`, or unused users and ACLs",
  segments: "delete old records with a lower retention.ms, and give their topics a larger segment.bytes and segment.ms",
  gateways: "close unused connections and subscriptions",
  clients: "close unused clients, or spread them over more brokers",
};

export interface Addition {
  readonly kind: "new" | "growth" | "essential";
  /**
   * The estimated memory of the entity to add. It is given only for entities that can take megabytes, such as
   * topics.
   */
  readonly use: MemoryUse | undefined;
  /** By how much each kind of local state has grown since the budget began to reject new entities. */
  readonly grown: ReadonlyMap<MemoryOwner, MemoryUse>;
}

/** Whether a memory forecast is too full to allow an addition to one kind of state (`owner`) on the local broker. */
export function forbids(forecast: Forecast, owner: MemoryOwner, addition: Addition): boolean {
  const { bound, budgetBytes, usedBytes, owners, localOwners, failedId } = forecast;
  // The clients of a restarted node must all get back in, so a possible failover does not keep them out.
  if ((owner === "gateways" || owner === "clients") && failedId !== undefined) return false;
  // A broker's estimate of an addition is mostly its replicas, of which a peer that is only a controller has none.
  const addedBytes = addition.use === undefined || forecast.role === "controller" ? 0 : bytesOf(bound, addition.use);
  const ratio = (usedBytes + addedBytes) / budgetBytes;
  if (ratio < 1 || localOwners?.has(owner) === false) return false;
  const ownedBytes = (owners.get(owner) ?? 0) + addedBytes;
  if (ownedBytes < harmlessShare * budgetBytes) return false;
  if (addition.kind === "new") {
    if (ownedBytes >= Math.max(...owners.values())) return true;
    // A new subscription may be that of a consumer whose node has failed, so another owner's flood does not stop it.
    if (owner !== "gateways") return ratio >= closedRatio;
  }
  const shareOf = (use: MemoryUse) => bytesOf(bound, use) / budgetBytes;
  const grown = shareOf(addition.grown.get(owner)!);
  if (addition.kind === "essential") return ratio >= exhaustedRatio && grown >= assuredGrowthShare;
  // An operator has to connect to free memory.
  if (owner === "clients" && grown < assuredGrowthShare) return false;
  if (failedId !== undefined && shareOf(totalUse(addition.grown.values(), (use) => use)) < assuredGrowthShare)
    return false;
  // An owner that has shrunk may take that space back at any fill, as clients do when they reconnect.
  return Math.min(grown, ratio - closedRatio) >= Math.max(0, exhaustedRatio - ratio);
}

export function largestOwner({ owners }: Forecast): string {
  return [...owners].reduce((largest, entry) => (entry[1] > largest[1] ? entry : largest), ["", -1])[0];
}

export function sizeText(bytes: number): string {
  return bytes < 10 * 1_048_576 ? `${Math.ceil(bytes / 1_024)} KiB` : `${Math.round(bytes / 1_048_576)} MiB`;
}

export function forecastText(forecast: Forecast, localRole: NodeRole): string {
  const { nodeId, role = localRole, failedId, budgetBytes, usedBytes, inheritedBytes, owners } = forecast;
  const percent = Math.floor((100 * usedBytes) / budgetBytes);
  const reserve =
    failedId === undefined ? "" : `, counting ${sizeText(inheritedBytes)} that it inherits if broker ${failedId} fails`;
  const owner = largestOwner(forecast);
  const uses = forecast.isAbsent ? "is down, and on its return would use" : "uses";
  return `${role} ${nodeId} ${uses} ${percent}% of its memory budget of ${sizeText(budgetBytes)}${reserve}; the largest owner is ${owner}, with ${sizeText(owners.get(owner) ?? 0)}`;
}

export function remedyText(forecast: Forecast, localRole: NodeRole): string {
  const more = forecast.bound === "heap" ? "a larger heap with NODE_OPTIONS=--max-old-space-size=MIB" : "more memory";
  const remedy = remedies[largestOwner(forecast) as MemoryOwner] ?? "delete unused state";
  if (forecast.isAbsent) {
    const removal = `varve cluster ${forecast.role === "broker" ? "decommission" : "remove"} ${forecast.nodeId}`;
    return `${remedy}; or start node ${forecast.nodeId} with ${more}; or remove it with \`${removal}\``;
  }
  return `${remedy}; or give the ${forecast.role ?? localRole}s ${more}`;
}
