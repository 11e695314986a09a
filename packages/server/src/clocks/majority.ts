// The pure rules for comparing wall clocks: whose clocks count, and what their majority says.
//
// Clocks are compared by their origins. A clock's origin is its time minus this node's monotonic time, so
// it stays the same until that clock steps or drifts.

import type { BrokerImage } from "@varve/metadata";
import type { Voter } from "../config/voters.ts";

/**
 * The largest difference at which two nodes' clocks count as agreeing. It is far above NTP's error, and far below
 * any usual retention or expiry.
 */
export const toleranceMs = 5_000;
/**
 * How many nodes vote on the true time: brokers are added to the controllers until there are this many. The limit
 * keeps a node's cost from growing with the cluster.
 */
const referenceCount = 5;

export type Verdict =
  | { readonly kind: "agrees" }
  | { readonly kind: "differs"; readonly majorityOriginMs: number }
  | { readonly kind: "no-majority" };

export interface Readings {
  /** The clocks that the other voting nodes have reported, each as its wall time minus this node's monotonic time. */
  readonly originsMs: readonly number[];
  /** Whether the node whose clock is judged is itself among the voting nodes. */
  readonly hasVote: boolean;
  /** The number of nodes whose clocks vote. */
  readonly voteCount: number;
}

type Candidate = Pick<BrokerImage, "id" | "host" | "clusterAddress" | "isFenced">;

/**
 * Chooses the nodes whose clocks vote on the true time: the controllers, and then the first live brokers on other
 * hosts.
 */
export function referenceNodes(controllers: readonly Voter[], brokers: Iterable<Candidate>): readonly Voter[] {
  const nodes = [...controllers];
  const isChosen = ({ id }: Candidate) => nodes.some(({ nodeId }) => nodeId === id);
  const candidates = [...brokers].sort((a, b) => a.id - b.id);
  // The brokers of one host read the same clock, which must not outvote the others.
  const hosts = new Set(candidates.filter(isChosen).map(({ host }) => host));
  for (const broker of candidates) {
    if (nodes.length >= referenceCount) break;
    if (broker.isFenced || isChosen(broker) || (broker.host !== "" && hosts.has(broker.host))) continue;
    nodes.push({ nodeId: broker.id, address: broker.clusterAddress });
    hosts.add(broker.host);
  }
  return nodes;
}

/** The number of clocks that make a majority. It is at least two, since one clock cannot show which of two is wrong. */
export function majorityOf(voteCount: number): number {
  return Math.max(2, Math.floor(voteCount / 2) + 1);
}

/**
 * Decides whether a clock agrees with the majority.
 * @param originMs the clock's wall time minus this node's monotonic time.
 * @param withinMs how close it must be to a majority of the clocks.
 */
export function judge(originMs: number, readings: Readings, withinMs: number = toleranceMs): Verdict {
  const majority = majorityOf(readings.voteCount);
  const sorted = readings.originsMs.toSorted((a, b) => a - b);
  const near = sorted.filter((otherMs) => Math.abs(otherMs - originMs) <= withinMs);
  if (near.length + (readings.hasVote ? 1 : 0) >= majority) return { kind: "agrees" };
  for (let first = 0; first + majority <= sorted.length; first += 1) {
    if (sorted[first + majority - 1]! - sorted[first]! > toleranceMs) continue;
    // Of two middle clocks, the earlier one expires nothing too soon.
    const majorityOriginMs = sorted[first + Math.floor((majority - 1) / 2)]!;
    return Math.abs(majorityOriginMs - originMs) <= withinMs
      ? { kind: "agrees" }
      : { kind: "differs", majorityOriginMs };
  }
  return { kind: "no-majority" };
}
