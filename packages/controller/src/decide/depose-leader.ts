// Moves the leaderships of a broker that stops writes, in the cases that a demotion does not cover.

import { effectiveMinInSync, type MetadataImage } from "@varve/metadata";
import type { NodeId, Steps } from "@varve/model";
import { changesOfBroker } from "./broker-partitions.ts";
import type { Decision } from "./decision.ts";

/**
 * Takes leaderships from an unresponsive (silent) broker, by removing it from the ISR of each partition that it
 * leads where min ISR holds without it. Elsewhere no `acks=all` write would gain from a new leader. The broker
 * stays in the ISRs that it follows, since a leader that still takes it for caught up would add it again at once.
 * @param silent every broker that is silent, including `brokerId`.
 * @returns the number of partitions changed.
 */
export function* deposeSilentLeader(
  image: MetadataImage,
  brokerId: NodeId,
  silent: readonly NodeId[],
): Steps<Decision<number>> {
  const records = yield* changesOfBroker(image, brokerId, (state, { config }) => {
    if (state.leader !== brokerId) return {};
    const inSyncReplicas = state.inSyncReplicas.filter((node) => !silent.includes(node));
    return inSyncReplicas.length >= effectiveMinInSync(config["min.insync.replicas"], state) ? { inSyncReplicas } : {};
  });
  return { records, response: records.length };
}

/**
 * Moves each partition that a stalled broker leads, and in whose ISR no working follower is left, to an eligible
 * leader replica (ELR). Nothing has committed since that replica left the ISR, so it has every committed record.
 * @param blocking every broker on which writes stall, including `brokerId`.
 * @returns the number of partitions changed.
 */
export function* replaceStrandedLeader(
  image: MetadataImage,
  brokerId: NodeId,
  blocking: readonly NodeId[],
): Steps<Decision<number>> {
  const isWorking = (node: NodeId) => image.brokers.get(node)?.isFenced === false && !blocking.includes(node);
  const records = yield* changesOfBroker(image, brokerId, (state, { config }) => {
    if (state.leader !== brokerId || state.inSyncReplicas.some(isWorking)) return {};
    const successor = state.eligibleReplicas.find(isWorking);
    const needed = effectiveMinInSync(config["min.insync.replicas"], state);
    return successor !== undefined && state.replicas.filter(isWorking).length >= needed
      ? { inSyncReplicas: [successor] }
      : {};
  });
  return { records, response: records.length };
}

/**
 * Gives a broker that is demoted for its links each partition whose leader reaches too few replicas for min ISR,
 * while this broker reaches enough and has every committed record. A demotion judges nodes, and so may keep the
 * leader on the side with fewer replicas.
 * @param isCut whether the link between two brokers fails.
 * @returns the number of partitions changed.
 */
export function* replaceCutOffLeaders(
  image: MetadataImage,
  brokerId: NodeId,
  isCut: (one: NodeId, other: NodeId) => boolean,
): Steps<Decision<number>> {
  const records = yield* changesOfBroker(image, brokerId, (state, { config }) => {
    const { leader, replicas, inSyncReplicas, eligibleReplicas } = state;
    if (leader === undefined || !isCut(leader, brokerId)) return {};
    const hasMinIsr = (node: NodeId) =>
      replicas.filter((other) => image.brokers.get(other)?.isFenced === false && !isCut(node, other)).length >=
      effectiveMinInSync(config["min.insync.replicas"], state);
    const isComplete = inSyncReplicas.includes(brokerId) || eligibleReplicas.includes(brokerId);
    return isComplete && hasMinIsr(brokerId) && !hasMinIsr(leader) ? { inSyncReplicas: [brokerId] } : {};
  });
  return { records, response: records.length };
}
