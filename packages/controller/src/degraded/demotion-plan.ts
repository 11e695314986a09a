// Turns a verdict into the demotions that should be in force. A pure function: node-judge.ts keeps
// the time, and writes the difference.

import type { DemotionObstacle, Suspect } from "@varve/api";
import type { BrokerImage } from "@varve/metadata";
import { compareCauses, countNodes, type Demotion, type NodeId } from "@varve/model";
import { stopsWrites } from "./verdict.ts";

export interface PlanInput {
  /** Every registered broker. */
  readonly brokers: readonly Pick<BrokerImage, "id" | "isFenced" | "demotion">[];
  readonly suspects: readonly Suspect[];
  /** Why no broker may be demoted automatically, if so. */
  readonly obstacle: "disabled" | undefined;
  /**
   * Whether writes may be stalling on more than a minority of the nodes, or were a moment ago. The fault is then
   * not one node's, so no further broker is demoted.
   */
  readonly isWidespread: boolean;
  /** Whether a broker that is not demoted is about to stop. */
  readonly isAnyStopping: boolean;
  /** Whether a demoted broker has been healthy for long enough (its quiet period) to be readmitted. */
  readonly hasRecovered: (id: NodeId) => boolean;
  /** Returns how long the broker would have to stay healthy to be readmitted after a new demotion. */
  readonly nextQuietMs: (id: NodeId) => number;
}

export interface DemotionPlan {
  /** The demotions that differ from those in force; undefined readmits the broker. */
  readonly changes: ReadonlyMap<NodeId, Demotion | undefined>;
  /** The brokers that seem degraded, with the reason for each that is not demoted. */
  readonly suspects: readonly Suspect[];
}

/** Returns the largest number of nodes that is still a minority of the nodes on which these brokers run. */
export function minorityOf(brokerIds: Iterable<NodeId>): number {
  return (countNodes(brokerIds) - 1) >> 1;
}

export function planDemotions(input: PlanInput): DemotionPlan {
  const { brokers, obstacle, isAnyStopping, nextQuietMs } = input;
  const suspects = new Map(input.suspects.filter((one) => !one.obstacle).map((one) => [one.brokerId, one]));
  const chosen = obstacle === undefined ? chooseMinority(input, suspects) : [];
  const changes = new Map<NodeId, Demotion | undefined>();
  const obstacles = new Map<NodeId, DemotionObstacle>();
  for (const { id, isFenced, demotion } of brokers) {
    const suspect = suspects.get(id);
    // A fenced broker keeps its demotion, since a flapping node would otherwise lose it in each outage.
    const isKept = demotion?.cause === "operator" || (demotion !== undefined && isFenced && obstacle === undefined);
    if (!isKept && !chosen.includes(id)) {
      obstacles.set(id, obstacle ?? "no-minority");
      if (demotion !== undefined) changes.set(id, undefined);
      continue;
    }
    const isBlocking = suspect !== undefined && stopsWrites(suspect);
    const isRecalled = isAnyStopping && !isBlocking && !isFenced;
    // Each change is a metadata record, so the stored cause follows the evidence only if the new fault stops
    // writes, or must take the broker out of the ISRs.
    const isWorse = suspect !== undefined && (isBlocking || demotion?.cause === "clock");
    if (demotion === undefined || (isWorse && !isKept && suspect.cause !== demotion.cause)) {
      const { cause, evidence } = suspect!;
      changes.set(id, { cause, evidence, quietMs: demotion?.quietMs ?? nextQuietMs(id), isRecalled });
    } else if (demotion.isRecalled !== isRecalled) changes.set(id, { ...demotion, isRecalled });
  }
  return { changes, suspects: input.suspects.map((one) => ({ obstacle: obstacles.get(one.brokerId), ...one })) };
}

/**
 * Chooses the unfenced brokers that should be demoted for being degraded, on at most a minority of the nodes. A
 * broker that stops writes displaces one that slows them, and either displaces one with a wrong clock. Among
 * equals, those that are demoted already stay so, to keep demotions from wandering.
 */
function chooseMinority(
  { brokers, isWidespread, hasRecovered }: PlanInput,
  suspects: ReadonlyMap<NodeId, Suspect>,
): readonly NodeId[] {
  const candidates = brokers.flatMap(({ id, isFenced, demotion }) => {
    const suspect = suspects.get(id);
    if (isFenced || demotion?.cause === "operator") return [];
    if (demotion === undefined ? suspect === undefined || isWidespread : hasRecovered(id)) return [];
    const { cause } = suspect ?? demotion!;
    const harm = suspect !== undefined && stopsWrites(suspect) ? 0 : cause === "clock" ? 4 : 2;
    return [{ id, rank: harm + (demotion === undefined ? 1 : 0), cause }];
  });
  candidates.sort((one, other) => one.rank - other.rank || compareCauses(one.cause, other.cause));
  const nodesMax = minorityOf(brokers.map(({ id }) => id));
  const chosen: NodeId[] = [];
  for (const { id } of candidates) if (countNodes([...chosen, id]) <= nodesMax) chosen.push(id);
  return chosen;
}
