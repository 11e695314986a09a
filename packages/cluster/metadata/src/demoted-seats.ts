// Decides which demoted brokers stay in an ISR. Leaders and the controller apply this same rule, so
// that neither undoes the other's change.

import { compareCauses, getOrInsert, type NodeId } from "@varve/model";
import { effectiveMinInSync, isMoveInSync, type MetadataImage } from "./image.ts";
import type { PartitionState } from "./record.ts";

const demotedByBrokers = new WeakMap<MetadataImage["brokers"], readonly NodeId[]>();

/**
 * Lists the brokers that should leave the ISRs because the controller has demoted them as degraded, the most
 * harmful first. One with only a wrong clock stays, since that is not worth losing a replica.
 */
export function unseatedBrokers({ brokers }: Pick<MetadataImage, "brokers">): readonly NodeId[] {
  const ids = getOrInsert(demotedByBrokers, brokers, () =>
    [...brokers.values()]
      .filter(({ demotion }) => demotion?.isRecalled === false && demotion.cause !== "clock")
      .sort((one, other) => compareCauses(one.demotion!.cause, other.demotion!.cause))
      .map(({ id }) => id),
  );
  return ids;
}

/**
 * Returns an ISR without the brokers that are demoted as degraded, except those that min ISR needs, and those that
 * a reassignment needs in order to end.
 * @param unseated the demoted brokers, from `unseatedBrokers`.
 */
export function withoutDemoted(
  members: readonly NodeId[],
  unseated: readonly NodeId[],
  minInSyncReplicas: number,
  assignment: Pick<PartitionState, "replicas" | "targetReplicas" | "addingReplicas">,
): readonly NodeId[] {
  let kept = members;
  for (const node of unseated) {
    if (!kept.includes(node) || kept.length <= effectiveMinInSync(minInSyncReplicas, assignment)) continue;
    const others = kept.filter((member) => member !== node);
    const isNeededByMove =
      isMoveInSync(minInSyncReplicas, { ...assignment, inSyncReplicas: kept }) &&
      !isMoveInSync(minInSyncReplicas, { ...assignment, inSyncReplicas: others });
    if (!isNeededByMove) kept = others;
  }
  return kept;
}
