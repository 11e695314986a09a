// Validates replica assignments that a client chose for new partitions.

import type { ReplicaAssignments } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId, sharedNodeProblem } from "@varve/model";

/**
 * Validates the replicas that a client chose for new partitions.
 * @param partitionCount the number of new partitions.
 * @throws {ClusterError} INVALID_REPLICA_ASSIGNMENT
 */
export function checkAssignments(
  image: MetadataImage,
  topicName: string,
  assignments: ReplicaAssignments,
  partitionCount: number,
  replicationFactor: number,
): void {
  const invalid = (problem: string) => new ClusterError("INVALID_REPLICA_ASSIGNMENT", `${topicName}: ${problem}`);
  if (assignments.length !== partitionCount)
    throw invalid(`${assignments.length} assignments for ${partitionCount} new partitions`);
  for (const [at, replicas] of assignments.entries()) {
    const problem = replicasProblem(image, replicas, replicationFactor);
    if (problem !== undefined) throw invalid(`assignment ${at} ${problem}`);
  }
}

function replicasProblem(
  { brokers }: MetadataImage,
  replicas: readonly NodeId[],
  replicationFactor: number,
): string | undefined {
  if (replicas.length !== replicationFactor)
    return `has ${replicas.length} replicas, but the replication factor is ${replicationFactor}`;
  const unknown = replicas.find((id) => !brokers.has(id));
  if (unknown !== undefined) return `names broker ${unknown}, which is not registered`;
  if (new Set(replicas).size < replicas.length) return "names a broker twice";
  return replicas.every((id) => brokers.get(id)!.isFenced) ? "has no broker that is up" : sharedNodeProblem(replicas);
}
