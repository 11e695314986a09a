// Decides which demoted brokers stay in an ISR. Leaders and the controller apply this same rule, so
// that neither undoes the other's change.

import { compareCauses, featureLevels, getOrInsert, isBlockingCause, type NodeId } from "@varve/model";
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

/** Lists the unseated brokers that only slow writes down. That is not worth a partition's second in-sync copy. */
export function slowBrokers(image: Pick<MetadataImage, "brokers" | "featureLevel">): readonly NodeId[] {
  // An older controller would remove such a broker each time that a leader adds it.
  if (image.featureLevel < featureLevels.safeDefaults) return [];
  return unseatedBrokers(image).filter((id) => {
    const { cause } = image.brokers.get(id)!.demotion!;
    return cause !== "operator" && !isBlockingCause(cause);
  });
}

/**
 * Returns an ISR without the brokers that are demoted as degraded, except those that min ISR needs, those that
 * a reassignment needs in order to end, and a slow one that holds the second copy.
 * @param unseated the demoted brokers, from `unseatedBrokers`.
 * @param slow those of them that `slowBrokers` lists.
 */
export function withoutDemoted(
  members: readonly NodeId[],
  unseated: readonly NodeId[],
  minInSyncReplicas: number,
  assignment: Pick<PartitionState, "replicas" | "targetReplicas" | "addingReplicas">,
  slow: readonly NodeId[] = [],
): readonly NodeId[] {
  let kept = members;
  for (const node of unseated) {
    if (!kept.includes(node) || kept.length <= effectiveMinInSync(minInSyncReplicas, assignment)) continue;
    if (kept.length <= 2 && slow.includes(node)) continue;
    const others = kept.filter((member) => member !== node);
    const isNeededByMove =
      isMoveInSync(minInSyncReplicas, { ...assignment, inSyncReplicas: kept }) &&
      !isMoveInSync(minInSyncReplicas, { ...assignment, inSyncReplicas: others });
    if (!isNeededByMove) kept = others;
  }
  return kept;
}
