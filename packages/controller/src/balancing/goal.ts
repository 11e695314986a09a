// Turns a request into the plan to store: which brokers are emptied, and which may receive replicas.

import type { BalanceRequest } from "@varve/api";
import type { BalancePlan, MetadataImage, PartitionState } from "@varve/metadata";
import { ClusterError, type NodeId, nodeOfBroker } from "@varve/model";

export interface PlanRequest extends BalanceRequest {
  /** The lost brokers that automatic balancing wants to empty, without removing them. */
  readonly lost?: readonly NodeId[];
}

export function runningPlan({ balancePlan }: MetadataImage): BalancePlan | undefined {
  return balancePlan?.state === "running" ? balancePlan : undefined;
}

/**
 * Builds the balancing plan for a request. It inherits the running plan's moves, and its progress if the goal is
 * the same.
 * @returns undefined if the request names only brokers that are decommissioned already.
 * @throws {ClusterError} as `BalancingApi.balanceCluster`.
 */
export function planFor(image: MetadataImage, request: PlanRequest, nowMs: number): BalancePlan | undefined {
  checkThrottle(request.throttleBytesPerSecond);
  const goal = request.decommission.length === 0 ? "balance" : "decommission";
  const last = image.balancePlan;
  const running = runningPlan(image);
  const brokers = goal === "balance" ? brokersToBalance(image, request) : brokersToDecommission(image, request);
  if (brokers === undefined) return undefined;
  const isAutomatic = request.lost !== undefined;
  const continued = running?.goal === goal && running.isAutomatic === isAutomatic ? running : undefined;
  // Automatic balancing repeats a balance that a decommission has cut short.
  const balancedBefore = running?.goal === "balance" ? [] : (last?.balancedBrokers ?? []);
  return {
    planId: continued?.planId ?? (last?.planId ?? 0) + 1,
    goal,
    state: "running",
    isAutomatic,
    allowsSharedDomains: request.allowsSharedDomains || continued?.allowsSharedDomains === true,
    throttleBytesPerSecond: request.throttleBytesPerSecond ?? running?.throttleBytesPerSecond ?? 0,
    startedMs: continued?.startedMs ?? nowMs,
    ...brokers,
    balancedBrokers: goal === "balance" ? brokers.members : balancedBefore,
    running: running?.running ?? [],
    movesDone: continued?.movesDone ?? 0,
    bytesDone: continued?.bytesDone ?? 0,
    movesQueued: 0,
    bytesQueued: 0,
  };
}

/**
 * Checks that a throttle rate is a whole, non-negative number.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function checkThrottle(rate: number | undefined): void {
  if (rate !== undefined && !(Number.isSafeInteger(rate) && rate >= 0))
    throw new ClusterError("INVALID_REQUEST", `a throttle must be a whole number of bytes per second, not ${rate}`);
}

type PlanBrokers = Pick<BalancePlan, "members" | "leaving">;

function brokersToBalance(image: MetadataImage, { lost = [] }: PlanRequest): PlanBrokers {
  const running = runningPlan(image);
  if (running?.goal === "decommission") {
    const what = `${running.leaving.length === 1 ? "broker" : "each of brokers"} ${running.leaving.join(", ")} is being decommissioned`;
    throw new ClusterError("INVALID_REQUEST", `${what}; wait for that, or run \`varve cluster balance --cancel\``);
  }
  const brokers = [...image.brokers.values()];
  // A balance without a broker that is down would have to be undone when the broker returns.
  const down = brokers.find(({ id, isFenced }) => isFenced && !lost.includes(id) && holdsReplicas(image, id));
  if (down !== undefined)
    throw impossible(`broker ${down.id} is down; start it, or run \`varve cluster decommission ${down.id}\``);
  const members = brokers.filter(({ id, isFenced }) => !isFenced && !lost.includes(id)).map(({ id }) => id);
  return { members, leaving: lost };
}

/** The brokers that a request decommissions. A node's id stands for all its brokers. */
function brokersToDecommission(image: MetadataImage, { decommission }: PlanRequest): PlanBrokers | undefined {
  const unknown = decommission.find((id) => !image.brokers.has(id) && !image.retiredBrokers.has(id));
  if (unknown !== undefined) throw new ClusterError("BROKER_ID_NOT_REGISTERED", `no broker ${unknown} is registered`);
  const requested = [...image.brokers.keys()].filter(
    (id) => decommission.includes(id) || decommission.includes(nodeOfBroker(id)),
  );
  if (requested.length === 0) return undefined;
  const running = runningPlan(image);
  const named = new Set([...requested, ...(running?.goal === "decommission" ? running.leaving : [])]);
  const brokers = [...image.brokers.values()];
  const leaving = brokers.filter(({ id }) => named.has(id)).map(({ id }) => id);
  const members = availableBrokers(image, leaving);
  if (members.length === 0) {
    const draining = brokers.find(({ id, isFenced, isDraining }) => isDraining && !isFenced && !named.has(id));
    const hint = draining && `, except broker ${draining.id}, which is draining or has a disk problem`;
    throw impossible(`too few brokers: no other broker is up${hint ?? ""}`);
  }
  const offline = findPartition(image, ({ leader, replicas }) => {
    return leader === undefined && replicas.some((id) => named.has(id));
  });
  if (offline === undefined) return { members, leaving };
  throw impossible(
    `${offline} has no leader to copy from; start its brokers, delete the topic, or give up its records: ` +
      "`varve partition move` it to a live broker, and run `varve partition elect --unclean`",
  );
}

/** The brokers that can take over from a decommissioned one now. */
export function availableBrokers({ brokers }: MetadataImage, leaving: readonly NodeId[]): readonly NodeId[] {
  return [...brokers.values()]
    .filter(({ id, isFenced, isDraining }) => !leaving.includes(id) && !isFenced && !isDraining)
    .map(({ id }) => id);
}

export function holdsReplicas(image: MetadataImage, brokerId: NodeId): boolean {
  return findPartition(image, ({ replicas }) => replicas.includes(brokerId)) !== undefined;
}

/** The name of the first partition that matches. */
function findPartition({ topics }: MetadataImage, matches: (state: PartitionState) => boolean): string | undefined {
  for (const { name, partitions } of topics.values())
    for (const [partition, state] of partitions) if (matches(state)) return `${name}-${partition}`;
  return undefined;
}

function impossible(why: string): ClusterError {
  return new ClusterError("INVALID_REPLICA_ASSIGNMENT", why);
}
