// Decides what a full memory budget rejects, and builds the warning texts. Pure.

import type { MemoryOwner, MemoryUse } from "@varve/runtime";
import { bytesOf, type Forecast, type NodeRole, unowned } from "./forecast.ts";

/** The fill from which owners drop what they can load again, or spill it to disk. */
export const sheddingRatio = 0.9;
/** The fill from which every owner's growth is limited. The first threshold of `rules` is a fill of 1. */
export const exhaustedRatio = 1.1;

/** Reads, acks and deletions; what existing work needs to go on; and new entities. */
type WorkClass = "free" | "growth" | "new";

/**
 * What each class of work may do at the two thresholds. A full budget that shedding cannot relieve stops only the
 * largest owner, so that one flood does not stop the others. In an exhausted one, each owner may still grow by
 * `reserve`, a fraction of the budget: an upgrade or an election can exhaust it at once, and clients must then get
 * back in. Free work never asks the budget.
 */
const rules: Readonly<Record<WorkClass, { stopsLargestWhenFull: boolean; reserve: number }>> = {
  free: { stopsLargestWhenFull: false, reserve: Number.POSITIVE_INFINITY },
  growth: { stopsLargestWhenFull: false, reserve: 0.04 },
  new: { stopsLargestWhenFull: true, reserve: 0.02 },
};

/** The highest fill that one owner's flood reaches. */
export const floodedRatio: number = exhaustedRatio + rules.growth.reserve;

const remedies: Readonly<Record<MemoryOwner, string>> = {
  groups: "delete unused groups with `varve group rm`, or set offsets.retention.minutes",
  transactions: "reuse transactional ids, or lower transactional.id.expiration.ms",
  producers: "reuse producers, or lower producer.id.expiration.ms",
  queues: "finish or purge waiting jobs in the largest queues, or delete unused queues with `varve queue rm`",
  results: "keep job results for less time, with a lower share.result.retention.ms",
  catalog: "delete unused schedules, schemas, retained messages, sessions or declarations",
  metadata: "delete unused topics with `varve topic rm`, or unused users and ACLs",
  segments: "delete old records with a lower retention.ms, and give their topics a larger segment.bytes and segment.ms",
  gateways: "close unused connections and subscriptions",
  clients: "close unused clients, or spread them over more brokers",
};

export interface Addition {
  readonly owner: MemoryOwner;
  readonly kind: WorkClass;
  /** The estimated memory of the entity to add, if it can take megabytes, as a topic can. */
  readonly use: MemoryUse | undefined;
  /** By how much the owner has grown since the budget became exhausted. */
  readonly grown: MemoryUse;
  /** Whether the owners are shedding all that the budget has asked them to. */
  readonly isRelieved: boolean;
}

/** Whether a forecast is too full for an addition on the local node. */
export function forbids(forecast: Forecast, { owner, kind, use, grown, isRelieved }: Addition): boolean {
  const { bound, budgetBytes, usedBytes, owners, localOwners } = forecast;
  // A broker's estimate of an addition is mostly its replicas, of which a peer that is only a controller has none.
  const addedBytes = use === undefined || forecast.role === "controller" ? 0 : bytesOf(bound, use);
  const ratio = (usedBytes + addedBytes) / budgetBytes;
  if (ratio < 1 || localOwners?.has(owner) === false) return false;
  const { stopsLargestWhenFull, reserve } = rules[kind];
  const isLargest = (owners.get(owner) ?? 0) + addedBytes >= (owners.get(largestOwner(forecast)) ?? 0);
  if (stopsLargestWhenFull && isLargest && !isRelieved) return true;
  return ratio >= exhaustedRatio && bytesOf(bound, grown) + addedBytes >= reserve * budgetBytes;
}

export function largestOwner({ owners }: Forecast): string {
  const ranked = [...owners].filter(([owner]) => owner !== unowned);
  return ranked.reduce((largest, entry) => (entry[1] > largest[1] ? entry : largest), ["", -1])[0];
}

/** Whether the forecast's largest owner sheds by moving its state to disk. */
export function spills(forecast: Forecast): boolean {
  return ["queues", "results"].includes(largestOwner(forecast));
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
  const [ownedBytes, unownedBytes] = [owners.get(owner) ?? 0, owners.get(unowned) ?? 0];
  const rest = unownedBytes > ownedBytes ? `, but ${sizeText(unownedBytes)} belong to no owner` : "";
  const uses = forecast.isAbsent ? "is down, and on its return would use" : "uses";
  return `${role} ${nodeId} ${uses} ${percent}% of its memory budget of ${sizeText(budgetBytes)}${reserve}; the largest owner is ${owner}, with ${sizeText(ownedBytes)}${rest}`;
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
