// Bounds manual replica assignments. The controller checks them against the registered brokers.

import type { ReplicaAssignments } from "@varve/api";
import { ClusterError } from "@varve/model";
import { assignedReplicasMax, partitionReplicasMax } from "../../../limits.ts";

/** The longest varint of a broker id. */
export const replicaBytes = 5;

export function replicaListProblem(replicas: readonly number[]): string | undefined {
  if (replicas.length === 0 || replicas.length > partitionReplicasMax) {
    return `a partition has 1 to ${partitionReplicasMax} replicas, not ${replicas.length}`;
  }
  return replicas.some((id) => id < 0) ? "a broker id is negative" : undefined;
}

/**
 * Validates a request's manual replica assignments.
 * @throws {ClusterError} INVALID_REPLICA_ASSIGNMENT
 */
export function toAssignments(partitions: readonly { readonly brokerIds: readonly number[] }[]): ReplicaAssignments {
  let replicaCount = 0;
  return partitions.map(({ brokerIds }) => {
    replicaCount += brokerIds.length;
    const problem =
      replicaCount > assignedReplicasMax
        ? `more than ${assignedReplicasMax} replicas are assigned`
        : replicaListProblem(brokerIds);
    if (problem !== undefined) throw new ClusterError("INVALID_REPLICA_ASSIGNMENT", problem);
    return brokerIds;
  });
}
