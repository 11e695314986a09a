// Defines which faults may legally lose an acked record, and finds them in a history.

import type { Acks } from "@varve/api";
import type { HistoryEvent, KeyRules } from "../history.ts";

/**
 * Loss is legal once the fault `by` has hit `nodes` distinct nodes; fewer leave a copy.
 * "instability" is any period from a fault until recovery, during which the leader may change.
 */
export interface LossCondition {
  readonly by: "disk-lost" | "power-cut" | "any-death" | "instability";
  readonly nodes: number;
}

export type ReplicationRules = Pick<KeyRules, "replicas" | "inSyncMin" | "isUnclean">;

/** Responses may also be stale during such a period. */
export const instability: LossCondition = { by: "instability", nodes: 1 };
const anyDeath: LossCondition = { by: "any-death", nodes: 1 };
const powerCut: LossCondition = { by: "power-cut", nodes: 1 };

/** @param isSynced whether records were fsynced before they were committed. */
export function lossConditionOfCommitted(
  isSynced: boolean,
  { replicas, inSyncMin, isUnclean }: ReplicationRules,
): LossCondition {
  if (isUnclean) return instability;
  if (isSynced) return { by: "disk-lost", nodes: inSyncMin };
  // A crashed replica cannot tell whether its page cache survived, so its peers assume it did not.
  return replicas === 1 ? powerCut : { by: "any-death", nodes: inSyncMin };
}

/** @param durability undefined if it may have been either. */
export function lossConditionOfAck(
  acks: Acks,
  durability: "fsync" | "replicated" | undefined,
  replication: ReplicationRules,
): LossCondition {
  if (acks === "all") return lossConditionOfCommitted(durability === "fsync", replication);
  if (replication.replicas > 1) return instability;
  // With durability=fsync, recovery truncates records that were acked before their group commit.
  return durability === "replicated" ? powerCut : anyDeath;
}

type Counted = Exclude<LossCondition["by"], "instability">;

interface NodeFault {
  readonly index: number;
  readonly node: string;
}

/** Reports when loss conditions were met. All positions are history indexes. */
export class FaultTimeline {
  readonly #faults: Readonly<Record<Counted, readonly NodeFault[]>>;
  /** Periods from a fault to the next "rest" event. The initial elections count as one. */
  readonly #instability: readonly { readonly from: number; readonly to: number }[];
  /** Per condition and starting fault: the index at which enough nodes have been hit. */
  readonly #reached = new Map<string, readonly number[]>();

  constructor(events: readonly HistoryEvent[]) {
    const named = (...faults: readonly string[]) =>
      events.flatMap((event) =>
        event.f === "fault" && faults.includes(event.fault) ? [{ index: event.index, node: event.node }] : [],
      );
    this.#faults = {
      "disk-lost": named("disk-lost"),
      "power-cut": named("disk-lost", "power-cut"),
      "any-death": named("disk-lost", "power-cut", "process-death"),
    };
    this.#instability = unstablePeriodsOf(events);
  }

  /** Whether the condition was met within the open interval. */
  happened(condition: LossCondition, after: number, before: number): boolean {
    if (condition.by === "instability") return this.#instability.some(({ from, to }) => from < before && to > after);
    const first = firstAbove(this.#faults[condition.by], after);
    return (this.#reachedBy(condition.by, condition.nodes)[first] ?? Number.POSITIVE_INFINITY) < before;
  }

  /** Numbers the periods between possible losses, and returns the one that contains `position`. */
  eraAt(condition: LossCondition, position: number): number {
    if (condition.by === "instability") return this.#instability.filter(({ from }) => from < position).length;
    const events = this.#faults[condition.by];
    const reached = this.#reachedBy(condition.by, condition.nodes);
    let era = 0;
    for (let at = 0; at < events.length; era++) {
      const end = reached[at] ?? Number.POSITIVE_INFINITY;
      if (end >= position) break;
      at = firstAbove(events, end);
    }
    return era;
  }

  #reachedBy(by: Counted, nodes: number): readonly number[] {
    const name = `${by} ${nodes}`;
    let reached = this.#reached.get(name);
    if (reached === undefined) {
      reached = reachedOf(this.#faults[by], nodes);
      this.#reached.set(name, reached);
    }
    return reached;
  }
}

function reachedOf(events: readonly NodeFault[], nodes: number): readonly number[] {
  return events.map((_, from) => {
    const seen = new Set<string>();
    for (const { index, node } of events.slice(from)) if (seen.add(node).size === nodes) return index;
    return Number.POSITIVE_INFINITY;
  });
}

function unstablePeriodsOf(events: readonly HistoryEvent[]): readonly { readonly from: number; readonly to: number }[] {
  const periods: { from: number; to: number }[] = [{ from: -1, to: Number.POSITIVE_INFINITY }];
  for (const event of events) {
    const last = periods.at(-1) as { from: number; to: number };
    const isOpen = last.to === Number.POSITIVE_INFINITY;
    if (event.f === "rest" && isOpen) last.to = event.index;
    if (event.f === "fault" && !isOpen) periods.push({ from: event.index, to: Number.POSITIVE_INFINITY });
  }
  return periods;
}

/** The array index of the first event after `position`, or the array's length. */
function firstAbove(events: readonly NodeFault[], position: number): number {
  let [from, to] = [0, events.length];
  while (from < to) {
    const middle = (from + to) >> 1;
    if ((events[middle] as NodeFault).index > position) to = middle;
    else from = middle + 1;
  }
  return from;
}
