// Compares the brokers' observations, and names those that are degraded, with the cause and the
// evidence. A pure function; demotion-plan.ts decides what follows from it.

import type { Suspect } from "@varve/api";
import {
  type DemotionCause,
  evidenceLengthMax,
  isBlockingCause,
  type NodeId,
  nodeOfBroker,
  roundedDuration,
} from "@varve/model";
import { namedNodes } from "./evidence-text.ts";
import { blameLinks } from "./link-blame.ts";
import type { ObservedBroker } from "./observed-broker.ts";
import { findSlowBrokers } from "./slowness.ts";

/** A broker whose oldest running disk commit has taken this long may be about to report a disk stall. */
const doubtfulCommitMs = 1_000;

export interface Verdict {
  /** The brokers that seem degraded, each once, with the cause and the evidence. */
  readonly suspects: readonly Suspect[];
  /**
   * The brokers with early signs of a disk stall or a blocked network link. Such signs demote no broker, but delay
   * a demoted one's readmission.
   */
  readonly doubtful: readonly NodeId[];
  /** The brokers on which writes stall, or may be about to. If they are not a minority, the fault is a shared one. */
  readonly troubled: readonly NodeId[];
  /** The suspects that delay commits too little for a demotion. */
  readonly mild: readonly NodeId[];
}

/** @param followsLeaders whether a demotion has shown that a lack of CPU only moves to the next leader. */
export function judgeBrokers(
  brokers: readonly ObservedBroker[],
  controllerId: NodeId,
  followsLeaders = false,
): Verdict {
  const suspects = new Map<NodeId, Suspect>();
  /**
   * Marks the brokers for which there is evidence of `cause` as suspects. A fault has several symptoms, so the
   * first cause that fits a broker stands.
   */
  const name = (cause: DemotionCause, evidenceOf: (broker: ObservedBroker) => string | undefined) => {
    for (const broker of brokers) {
      const evidence = suspects.has(broker.id) ? undefined : evidenceOf(broker)?.slice(0, evidenceLengthMax);
      if (evidence !== undefined) suspects.set(broker.id, { brokerId: broker.id, cause, evidence });
    }
  };
  const local = brokers.find(({ id }) => id === controllerId);
  name("silent", (broker) => silenceEvidence(broker, brokers, local, controllerId));
  name("stall", ({ observations }) => observations?.stall);
  const links = blameLinks(
    brokers.filter(({ id }) => !suspects.has(id)),
    controllerId,
  );
  name("link", ({ id }) => links.get(id));
  const slow = findSlowBrokers(brokers, (id) => suspects.has(id));
  for (const [brokerId, { cause, evidence, isSevere, isCurable }] of slow)
    if (isSevere && isCurable && !(followsLeaders && cause === "cpu"))
      suspects.set(brokerId, { brokerId, cause, evidence });
  name("clock", ({ observations }) => clockEvidence(observations?.clockErrorMs));
  const mild = [...slow].flatMap(([id, { isSevere }]) => (isSevere || suspects.has(id) ? [] : id));
  for (const [brokerId, { cause, evidence }] of slow)
    if (!suspects.has(brokerId)) suspects.set(brokerId, { brokerId, cause, evidence, obstacle: "inconclusive" });

  const doubtful = brokers
    .filter(({ id, observations }) => links.has(id) || (observations?.pendingCommitMs ?? 0) >= doubtfulCommitMs)
    .map(({ id }) => id);
  const blocking = [...suspects.values()].filter(stopsWrites).map(({ brokerId }) => brokerId);
  // A long commit on a disk that is known to be slow is no sign of a new fault.
  const isExplained = (id: NodeId) =>
    !links.has(id) && suspects.get(id)?.cause === "disk" && suspects.get(id)?.obstacle === undefined;
  const troubled = new Set([...blocking, ...doubtful.filter((id) => !isExplained(id))]);
  return { suspects: [...suspects.values()], doubtful, troubled: [...troubled], mild };
}

/** Whether a write that waits for this degraded broker stops, rather than slows. */
export function stopsWrites({ cause, obstacle }: Suspect): boolean {
  return isBlockingCause(cause) && obstacle !== "inconclusive";
}

/**
 * Describes which nodes got no response from a broker, if two agree on that: the controller's node and another
 * broker. Undefined otherwise. A broker on the controller's node shares its network links, so it counts as the
 * second only if there is no other.
 */
function silenceEvidence(
  { id, isSilentToController }: ObservedBroker,
  brokers: readonly ObservedBroker[],
  local: ObservedBroker | undefined,
  controllerId: NodeId,
): string | undefined {
  const isSilentToLocal = local?.silentPeers.includes(id) === true;
  if (!isSilentToController && !isSilentToLocal) return undefined;
  const others = brokers.filter((other) => other.id !== id && nodeOfBroker(other.id) !== controllerId);
  const witnesses = others.filter(({ silentPeers }) => silentPeers.includes(id)).map((other) => nodeOfBroker(other.id));
  const isSilent = others.length > 0 ? witnesses.length > 0 : isSilentToController && isSilentToLocal;
  return isSilent ? `${namedNodes([controllerId, ...witnesses])} got no response from it` : undefined;
}

function clockEvidence(errorMs: number | undefined): string | undefined {
  if (errorMs === undefined) return undefined;
  return `its clock is ${roundedDuration(errorMs)} ${errorMs > 0 ? "ahead of" : "behind"} the majority's`;
}
