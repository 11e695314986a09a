// Handles a leader's ISR change, with the checks of Kafka's AlterPartition in the same order.
// Rejects stale epochs, and replicas that restarted since the leader heard from them (KIP-903).

import type { InSyncChange, Outcome } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId } from "@varve/model";
import type { Decision } from "./decision.ts";
import { decideEach, type FoundPartition } from "./each-partition.ts";
import type { PartitionChange } from "./partition-change.ts";

/**
 * Applies a leader's ISR changes, with one outcome per partition.
 * @throws {ClusterError} STALE_BROKER_EPOCH; INVALID_REQUEST when there are too many changes.
 */
export function alterInSync(
  image: MetadataImage,
  brokerId: NodeId,
  brokerEpoch: number,
  changes: readonly InSyncChange[],
): Decision<readonly Outcome<{ readonly partitionEpoch: number }>[]> {
  requireBrokerEpoch(image, brokerId, brokerEpoch);
  return decideEach(
    image,
    changes,
    (found, change) => validateChange(image, brokerId, found, change),
    ({ partitionEpoch }) => ({ partitionEpoch }),
  );
}

function validateChange(
  image: MetadataImage,
  brokerId: NodeId,
  { name, state }: FoundPartition,
  change: InSyncChange,
): PartitionChange {
  const { leaderEpoch, partitionEpoch, inSyncReplicas } = change;
  if (leaderEpoch > state.leaderEpoch || partitionEpoch > state.partitionEpoch) {
    throw new ClusterError("NOT_CONTROLLER", `${name}: the leader's epochs are newer than this controller's`);
  }
  if (leaderEpoch < state.leaderEpoch) {
    throw new ClusterError(
      "FENCED_LEADER_EPOCH",
      `${name}: leader epoch ${leaderEpoch} is stale; the current one is ${state.leaderEpoch}`,
    );
  }
  if (state.leader !== brokerId)
    throw new ClusterError("INVALID_REQUEST", `${name}: the leader is ${state.leader ?? "none"}, not ${brokerId}`);
  if (partitionEpoch < state.partitionEpoch) {
    const what = `${name}: partition epoch ${partitionEpoch} is stale; the current one is ${state.partitionEpoch}`;
    throw new ClusterError("INVALID_UPDATE_VERSION", what);
  }
  const proposed = inSyncReplicas.map(({ nodeId }) => nodeId);
  const nonReplicas = proposed.filter((node) => !state.replicas.includes(node));
  if (nonReplicas.length > 0)
    throw new ClusterError("INVALID_REQUEST", `${name}: ${nonReplicas.join(", ")} are not among its replicas`);
  if (new Set(proposed).size < proposed.length)
    throw new ClusterError("INVALID_REQUEST", `${name}: ${proposed.join(", ")} name a replica twice`);
  if (!proposed.includes(brokerId))
    throw new ClusterError("INVALID_REQUEST", `${name}: its leader ${brokerId} is not among ${proposed.join(", ")}`);
  for (const { nodeId, incarnation } of inSyncReplicas) {
    const broker = image.brokers.get(nodeId);
    if (broker === undefined || broker.isFenced)
      throw new ClusterError("INELIGIBLE_REPLICA", `${name}: broker ${nodeId} is fenced`);
    if (broker.incarnation !== incarnation) {
      throw new ClusterError(
        "INELIGIBLE_REPLICA",
        `${name}: broker ${nodeId} has registered again since its leader heard from it`,
      );
    }
  }
  return { inSyncReplicas: proposed };
}

export function requireBrokerEpoch(image: MetadataImage, brokerId: NodeId, brokerEpoch: number): void {
  const registered = image.brokers.get(brokerId)?.epoch;
  if (registered === brokerEpoch) return;
  const what = registered === undefined ? "is not registered" : `is registered with epoch ${registered}`;
  throw new ClusterError("STALE_BROKER_EPOCH", `broker ${brokerId} sent epoch ${brokerEpoch} but ${what}`);
}
