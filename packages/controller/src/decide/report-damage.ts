// Handles a report of corrupt replicas. If another live replica is complete, the reporter leaves
// the ISR and ELR, and catches up again in a new leader epoch.

import type { CorruptReplica, Outcome } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId } from "@varve/model";
import { requireBrokerEpoch } from "./alter-in-sync.ts";
import type { Decision } from "./decision.ts";
import { decideEach, type FoundPartition } from "./each-partition.ts";
import type { PartitionChange } from "./partition-change.ts";

/**
 * Takes corrupt replicas out of the ISR where another replica is complete. See `ControllerApi.reportDamage`.
 * @throws {ClusterError} STALE_BROKER_EPOCH.
 */
export function reportDamage(
  image: MetadataImage,
  brokerId: NodeId,
  brokerEpoch: number,
  replicas: readonly CorruptReplica[],
): Decision<readonly Outcome<{ readonly leaderEpoch: number }>[]> {
  requireBrokerEpoch(image, brokerId, brokerEpoch);
  return decideEach(
    image,
    replicas,
    (found, { leaderEpoch }) => changeFor(found, brokerId, leaderEpoch),
    ({ leaderEpoch }) => ({ leaderEpoch }),
  );
}

function changeFor({ name, state, rules }: FoundPartition, brokerId: NodeId, leaderEpoch: number): PartitionChange {
  if (!state.replicas.includes(brokerId))
    throw new ClusterError("INVALID_REQUEST", `${name}: broker ${brokerId} holds no replica of it`);
  if (leaderEpoch > state.leaderEpoch)
    throw new ClusterError("NOT_CONTROLLER", `${name}: epoch ${leaderEpoch} is newer than this controller's`);
  if (leaderEpoch < state.leaderEpoch) {
    throw new ClusterError(
      "FENCED_LEADER_EPOCH",
      `${name}: leader epoch ${leaderEpoch} is stale; the current one is ${state.leaderEpoch}`,
    );
  }
  const others = [...state.inSyncReplicas, ...state.eligibleReplicas].filter((node) => node !== brokerId);
  if (others.every((node) => rules.brokerState(node) === "down")) {
    throw new ClusterError(
      "ELIGIBLE_LEADERS_NOT_AVAILABLE",
      `${name}: no live replica other than ${brokerId} holds all committed records`,
    );
  }
  return { lossy: brokerId, isLogLost: true, isNewEpoch: true };
}
