// Why a broker that is up leads no partition and holds no ISR seat. See docs/decisions/0064-degraded-nodes.md.

/**
 * The causes for demoting a running broker (removing it from leaderships and ISRs), the most harmful first.
 * - `silent`: the broker responds to nothing.
 * - `stall`: its disk makes no progress.
 * - `link`: it cannot exchange data with other brokers, in one direction or both.
 * - `operator`: an operator has demoted it, perhaps for one of the faults above.
 * - `disk`, `cpu`: its fsyncs, or its event loop, are far slower than those of its peers.
 * - `clock`: its wall clock disagrees with the majority. That delays no ack, so it stays in the ISRs.
 */
export const demotionCauses = ["silent", "stall", "link", "operator", "disk", "cpu", "clock"] as const;
export type DemotionCause = (typeof demotionCauses)[number];

/**
 * Whether a broker with this fault would block the writes that wait for it, rather than just slow them. The fault
 * is the cause of its demotion (its removal from leaderships and ISRs).
 */
export function isBlockingCause(cause: DemotionCause): boolean {
  return cause === "silent" || cause === "stall" || cause === "link";
}

/** Compares two causes for demoting a broker (removing it from leaderships and ISRs); the more harmful sorts first. */
export function compareCauses(one: DemotionCause, other: DemotionCause): number {
  return demotionCauses.indexOf(one) - demotionCauses.indexOf(other);
}

export const evidenceLengthMax = 500;

export interface Demotion {
  readonly cause: DemotionCause;
  /** What was observed when the broker was demoted (removed from leaderships and ISRs), as text for an operator. */
  readonly evidence: string;
  /**
   * How long a demoted broker must be healthy before it may lead and join ISRs again; 0 if an operator has demoted
   * it.
   */
  readonly quietMs: number;
  /**
   * Whether a broker that was removed from its ISRs for a fault may rejoin them for now, because another broker is
   * about to stop.
   */
  readonly isRecalled: boolean;
}
