// The pure rules for comparing wall clocks: whose clocks count, and what their majority says.
//
// Clocks are compared by their origins. A clock's origin is its time minus this node's monotonic time, so
// it stays the same until that clock steps or drifts.

import type { BrokerImage } from "@varve/metadata";
import type { Voter } from "../config/voters.ts";

/** Clocks that are this close agree. It is far above NTP's error, and far below any usual retention or expiry. */
export const toleranceMs = 5_000;
/** Brokers join the reference nodes up to this count, so a node's cost does not grow with the cluster. */
const referenceCount = 5;

export type Verdict =
  | { readonly kind: "agrees" }
  | { readonly kind: "differs"; readonly majorityOriginMs: number }
  | { readonly kind: "no-majority" };

export interface Readings {
  /** The origins of the other reference nodes that have reported their clocks. */
  readonly originsMs: readonly number[];
  /** Whether the judged clock belongs to a reference node, and so has a vote. */
  readonly hasVote: boolean;
  /** How many reference nodes there are. */
  readonly voteCount: number;
}

type Candidate = Pick<BrokerImage, "id" | "host" | "clusterAddress" | "isFenced">;

/** The nodes whose clocks count: the controllers, and then the first live brokers on other hosts. */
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

/** At least two, since one clock cannot show which of two is wrong. */
export function majorityOf(voteCount: number): number {
  return Math.max(2, Math.floor(voteCount / 2) + 1);
}

/** Judges the clock with that origin. @param withinMs how close it must be to a majority of the clocks. */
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
