// The rules of a memory budget that fills up, and the words for them. Pure.

import type { MemoryOwner, MemoryUse } from "@varve/runtime";
import { bytesOf, type Forecast } from "./forecast.ts";

/** Owners drop what they can load again. At 1, the largest owner gets no new entities. */
export const sheddingRatio = 0.9;
/** No owner gets new entities, or else each could grow until it is the largest. */
export const closedRatio = 1.05;
/** Existing entities stop growing. The space below is theirs alone, so a flood of new ones does not stop them. */
const criticalRatio = 1.1;
/** See `Addition.grown`. */
const assuredGrowthShare = 0.03;
/** An owner below this share of the budget endangers nothing, and is never rejected or shed. */
export const harmlessShare = 0.02;

const remedies: Readonly<Record<MemoryOwner, string>> = {
  groups: "delete unused groups with `varve group rm`, or lower offsets.retention.minutes",
  transactions: "reuse transactional ids, or lower transactional.id.expiration.ms",
  producers: "reuse producers, or lower producer.id.expiration.ms",
  queues: "finish or purge waiting jobs, or delete unused queues with `varve queue rm`",
  catalog: "delete unused schedules, schemas, retained messages, sessions or declarations",
  metadata: "delete unused topics with `varve topic rm`",
  gateways: "close unused connections and subscriptions",
};

export type Addition =
  | { readonly kind: "new"; readonly use?: MemoryUse | undefined }
  | {
      readonly kind: "growth";
      /**
       * By how much the local state has grown since new entities were stopped. An upgrade or an election
       * can put a failover's forecast far above the budget at once. That alone must not stop existing work.
       */
      readonly grown: MemoryUse;
    };

/** Whether the forecast forbids an addition to the owner's state on the local broker. */
export function forbids(forecast: Forecast, owner: MemoryOwner, addition: Addition): boolean {
  const { bound, budgetBytes, usedBytes, owners, localOwners, failedId } = forecast;
  // The clients of a restarted node must all get back in, so a possible failover does not keep them out.
  if (owner === "gateways" && failedId !== undefined) return false;
  const addedBytes = addition.kind === "new" && addition.use !== undefined ? bytesOf(bound, addition.use) : 0;
  const ratio = (usedBytes + addedBytes) / budgetBytes;
  if (ratio < 1 || localOwners?.has(owner) === false) return false;
  const ownedBytes = (owners.get(owner) ?? 0) + addedBytes;
  if (ownedBytes < harmlessShare * budgetBytes) return false;
  if (addition.kind === "new") return ratio >= closedRatio || ownedBytes >= Math.max(...owners.values());
  if (ratio < criticalRatio) return false;
  return failedId === undefined || bytesOf(bound, addition.grown) >= assuredGrowthShare * budgetBytes;
}

export function largestOwner({ owners }: Forecast): string {
  return [...owners].reduce((largest, entry) => (entry[1] > largest[1] ? entry : largest), ["", -1])[0];
}

export function sizeText(bytes: number): string {
  return bytes < 10 * 1_048_576 ? `${Math.ceil(bytes / 1_024)} KiB` : `${Math.round(bytes / 1_048_576)} MiB`;
}

export function forecastText(forecast: Forecast): string {
  const { nodeId, failedId, budgetBytes, usedBytes, inheritedBytes, owners } = forecast;
  const percent = Math.floor((100 * usedBytes) / budgetBytes);
  const reserve =
    failedId === undefined ? "" : `, counting ${sizeText(inheritedBytes)} that it inherits if broker ${failedId} fails`;
  const owner = largestOwner(forecast);
  return `broker ${nodeId} uses ${percent}% of its memory budget of ${sizeText(budgetBytes)}${reserve}; the largest owner is ${owner}, with ${sizeText(owners.get(owner) ?? 0)}`;
}

export function remedyText(forecast: Forecast): string {
  const more = forecast.bound === "heap" ? "a larger heap with NODE_OPTIONS=--max-old-space-size=MIB" : "more memory";
  const remedy = remedies[largestOwner(forecast) as MemoryOwner] ?? "delete unused state";
  return `${remedy}; or give the brokers ${more}`;
}
