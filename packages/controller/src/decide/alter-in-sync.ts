// Handles a leader's ISR change, with the checks of Kafka's AlterPartition in the same order.
// Rejects stale epochs, and replicas that restarted since the leader heard from them (KIP-903).

import type { InSyncChange, Outcome } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId } from "@varve/model";
import type { Decision } from "./decision.ts";
import { decideEach, type FoundPartition } from "./each-partition.ts";
import type { PartitionChange } from "./partition-change.ts";

/** @throws {ClusterError} STALE_BROKER_EPOCH; INVALID_REQUEST when there are too many changes. */
export function alterInSync(
  image: MetadataImage,
  brokerId: NodeId,
  brokerEpoch: number,
  changes: readonly InSyncChange[],
): Decision<readonly Outcome<{ readonly partitionEpoch: number }>[]> {
  const registered = image.brokers.get(brokerId)?.epoch;
  if (registered !== brokerEpoch) {
    const what = registered === undefined ? "is not registered" : `is registered with epoch ${registered}`;
    throw new ClusterError("STALE_BROKER_EPOCH", `broker ${brokerId} asks with epoch ${brokerEpoch} and ${what}`);
  }
  return decideEach(
    image,
    changes,
    (found, change) => checked(image, brokerId, found, change),
    ({ partitionEpoch }) => ({ partitionEpoch }),
  );
}

function checked(image: MetadataImage, brokerId: NodeId, { name, state }: FoundPartition, change: InSyncChange): PartitionChange {
  const { leaderEpoch, partitionEpoch, inSyncReplicas } = change;
  if (leaderEpoch > state.leaderEpoch || partitionEpoch > state.partitionEpoch) {
    throw new ClusterError("NOT_CONTROLLER", `${name}: the leader knows of later changes than this controller`);
  }
  if (leaderEpoch < state.leaderEpoch) {
    throw new ClusterError("FENCED_LEADER_EPOCH", `${name}: leader epoch ${leaderEpoch} is over, it is ${state.leaderEpoch}`);
  }
  if (state.leader !== brokerId) throw new ClusterError("INVALID_REQUEST", `${name}: ${state.leader ?? "nobody"} leads, not ${brokerId}`);
  if (partitionEpoch < state.partitionEpoch) {
    const what = `${name}: partition epoch ${partitionEpoch} is over, it is ${state.partitionEpoch}`;
    throw new ClusterError("INVALID_UPDATE_VERSION", what);
  }
  const asked = inSyncReplicas.map(({ nodeId }) => nodeId);
  const strangers = asked.filter((node) => !state.replicas.includes(node));
  if (strangers.length > 0) throw new ClusterError("INVALID_REQUEST", `${name}: ${strangers.join(", ")} are no replicas of it`);
  if (new Set(asked).size < asked.length) throw new ClusterError("INVALID_REQUEST", `${name}: ${asked.join(", ")} name a replica twice`);
  if (!asked.includes(brokerId))
    throw new ClusterError("INVALID_REQUEST", `${name}: its leader ${brokerId} is not among ${asked.join(", ")}`);
  for (const { nodeId, incarnation } of inSyncReplicas) {
    const broker = image.brokers.get(nodeId);
    if (broker === undefined || broker.isFenced) throw new ClusterError("INELIGIBLE_REPLICA", `${name}: broker ${nodeId} is fenced`);
    if (broker.incarnation !== incarnation) {
      throw new ClusterError("INELIGIBLE_REPLICA", `${name}: broker ${nodeId} has registered again since its leader heard from it`);
    }
  }
  return { inSyncReplicas: asked };
}
