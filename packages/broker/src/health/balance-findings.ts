// Reports a plan that is stalled or cannot start, and hints at a cluster that needs balancing.

import type { BalanceStatus, HealthFinding } from "@varve/api";
import { type BrokerImage, effectiveSetting, type MetadataImage } from "@varve/metadata";
import { colocationPenalty, type NodeId } from "@varve/model";
import { type Clock, TimeSlicer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { LocalFinding } from "../health-sources.ts";

/** A balancing plan that makes no progress for this long is reported as a problem. */
export const stalledMsMax = 60_000;
/** Two brokers are unevenly loaded if their replica counts differ by more than both this count and this fraction. */
const [gapMax, gapShareMax] = [3, 0.25];

/**
 * Reports a balancing plan that is stalled or cannot start, or a cluster that needs balancing. These findings
 * concern the whole cluster, so only the broker that was asked for health reports them.
 */
export async function balanceFindings(context: BrokerContext, signal: AbortSignal): Promise<readonly HealthFinding[]> {
  const { clock, link, metadata, nodeId, settings } = context;
  const { image } = metadata;
  const isRunning = image.balancePlan?.state === "running";
  const asksController = isRunning || effectiveSetting(image, settings, "auto.balance.enable");
  const described = asksController ? await link.describeBalance(signal) : undefined;
  const findings = [
    isRunning ? stalled(described?.status) : await uneven(image, clock),
    blocked(described?.autoBalanceObstacle),
  ];
  return findings.flatMap((finding) => (finding === undefined ? [] : { ...finding, brokerId: nodeId }));
}

function blocked(obstacle: string | undefined): LocalFinding | undefined {
  if (obstacle === undefined) return undefined;
  return {
    kind: "auto-balance-blocked",
    severity: "warning",
    what: `automatic balancing cannot start: ${obstacle}`,
    next: "`varve cluster balance` has the details, or `varve cluster decommission ID --dry-run` if a broker is lost",
    resources: [],
  };
}

function stalled(status: BalanceStatus | undefined): LocalFinding | undefined {
  if (status === undefined || status.stalledMs < stalledMsMax) return undefined;
  const { goal, stalledMs, obstacles } = status;
  const cause = obstacles.join("; ") || "its new replicas do not catch up";
  return {
    kind: "balance-stalled",
    severity: "problem",
    what: `the ${goal} has made no progress for ${Math.floor(stalledMs / 1000)} s: ${cause}`,
    next: "it goes on once the cause is gone; `varve cluster balance --cancel` ends it",
    resources: [],
  };
}

/**
 * Reports that the brokers are unevenly loaded. It does so only if some replica could move to a much emptier
 * broker, since racks may rule that out.
 */
async function uneven({ brokers, topics }: MetadataImage, clock: Clock): Promise<LocalFinding | undefined> {
  const all = [...brokers.values()];
  if (all.length < 2 || all.some(({ isFenced, demotion }) => isFenced || demotion)) return undefined;
  const slicer = new TimeSlicer(clock);
  const counts = new Map<NodeId, number>(all.map(({ id }) => [id, 0]));
  for (const { partitions } of topics.values()) {
    for (const { replicas, targetReplicas } of partitions.values())
      for (const id of targetReplicas.length === 0 ? replicas : targetReplicas) counts.set(id, counts.get(id)! + 1);
    if (slicer.shouldYield) await slicer.yieldNow();
  }
  const countOf = ({ id }: BrokerImage) => counts.get(id)!;
  const isGap = (more: number, fewer: number) => more - fewer > Math.max(gapMax, gapShareMax * more);
  const countMax = Math.max(...counts.values());
  const emptier = all.filter((broker) => isGap(countMax, countOf(broker)));
  emptier.sort((some, other) => countOf(other) - countOf(some));
  // The emptiest of each rack stands for it.
  const takers = [...new Map(emptier.map((broker) => [broker.rack, broker])).values()];
  for (const { partitions } of takers.length === 0 ? [] : topics.values()) {
    for (const { replicas } of partitions.values()) {
      const holders = replicas.map((id) => brokers.get(id)!);
      for (const from of holders) {
        const penaltyOn = (broker: BrokerImage) =>
          holders.reduce((sum, other) => sum + (other === from ? 0 : colocationPenalty(broker, other)), 0);
        const to = takers.find(
          (one) => isGap(countOf(from), countOf(one)) && !holders.includes(one) && penaltyOn(one) <= penaltyOn(from),
        );
        if (to === undefined) continue;
        return {
          kind: "uneven-replicas",
          severity: "warning",
          what: `replicas are uneven: broker ${from.id} has ${countOf(from)}, and broker ${to.id} has ${countOf(to)}`,
          next: "`varve cluster balance` shows a plan that evens them out",
          resources: [],
        };
      }
      if (slicer.shouldYield) await slicer.yieldNow();
    }
  }
  return undefined;
}
