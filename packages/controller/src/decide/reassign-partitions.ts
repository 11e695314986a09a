// Reassigns partitions: adds the new replicas, and drops the old ones once the move is complete
// (partition-change.ts).

import type { Outcome, Reassignment } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId, sharedNodeProblem } from "@varve/model";
import { replicasMax } from "../limits.ts";
import type { Decision } from "./decision.ts";
import { decideEach, type FoundPartition } from "./each-partition.ts";
import type { PartitionChange } from "./partition-change.ts";

/**
 * Starts or cancels partition reassignments. A new one replaces any in progress, but keeps that one's complete
 * copies until it ends. Per-partition errors: INVALID_REPLICA_ASSIGNMENT, also if every complete replica would be
 * dropped; NO_REASSIGNMENT_IN_PROGRESS; POLICY_VIOLATION if the move would exceed the replica limit;
 * INVALID_REQUEST for its throttle.
 * @throws {ClusterError} INVALID_REQUEST for too many partitions.
 */
export function reassignPartitions(
  image: MetadataImage,
  changes: readonly Reassignment[],
): Decision<readonly Outcome<void>[]> {
  let { replicaCount } = image;
  return decideEach(
    image,
    changes,
    (found, { replicas, throttleBytesPerSecond }) => {
      const assignment = { ...assignmentFor(image, found, replicas), ...throttleOf(throttleBytesPerSecond) };
      const count = replicaCount + assignment.replicas.length - found.state.replicas.length;
      if (count > replicasMax && count > replicaCount) {
        throw new ClusterError(
          "POLICY_VIOLATION",
          `${found.name}: the cluster would have ${count} replicas, the limit is ${replicasMax}`,
        );
      }
      replicaCount = count;
      // A re-added broker has deleted its old log. Bump the epoch so that the leader forgets its
      // progress.
      const isNewEpoch = assignment.replicas.some((node) => !found.state.replicas.includes(node));
      return isNewEpoch ? { assignment, isNewEpoch } : { assignment };
    },
    () => undefined,
  );
}

function throttleOf(rate = 0): { readonly throttleBytesPerSecond?: number } {
  if (rate === 0) return {};
  if (!Number.isSafeInteger(rate) || rate < 0)
    throw new ClusterError("INVALID_REQUEST", `a throttle must be a whole number of bytes per second, not ${rate}`);
  return { throttleBytesPerSecond: rate };
}

function assignmentFor(
  image: MetadataImage,
  { name, state }: FoundPartition,
  target: readonly NodeId[],
): Required<PartitionChange>["assignment"] {
  const { replicas, targetReplicas, addingReplicas = [], inSyncReplicas, eligibleReplicas } = state;
  if (target.length === 0 && targetReplicas.length === 0) {
    throw new ClusterError("NO_REASSIGNMENT_IN_PROGRESS", `${name}: no reassignment is in progress`);
  }
  const unregistered = target.filter((node) => !image.brokers.has(node));
  if (unregistered.length > 0)
    throw new ClusterError("INVALID_REPLICA_ASSIGNMENT", `${name}: no broker ${unregistered.join(", ")} is registered`);
  if (new Set(target).size < target.length) {
    throw new ClusterError("INVALID_REPLICA_ASSIGNMENT", `${name}: ${target.join(", ")} name a broker twice`);
  }
  const sharedNode = sharedNodeProblem(target);
  if (sharedNode !== undefined) throw new ClusterError("INVALID_REPLICA_ASSIGNMENT", `${name}: the move ${sharedNode}`);
  const original = replicas.filter((node) => !addingReplicas.includes(node));
  const adding = target.filter((node) => !original.includes(node));
  const isCancelled =
    target.length === 0 || (target.length === original.length && target.every((node, at) => node === original[at]));
  const complete = [...inSyncReplicas, ...eligibleReplicas];
  if (complete.length > 0 && !complete.some((node) => original.includes(node) || adding.includes(node))) {
    const what = `${name}: only ${complete.join(", ")} hold all committed records and would be removed; wait for other replicas to join the ISR`;
    throw new ClusterError("INVALID_REPLICA_ASSIGNMENT", what);
  }
  // A complete copy may be the last intact one. It still counts as added, so that it raises neither
  // min ISR nor the replicas to which a later cancellation returns.
  const isKept = (node: NodeId) => complete.includes(node) || !targetReplicas.includes(node);
  const abandoned = addingReplicas.filter((node) => !target.includes(node) && isKept(node));
  return {
    replicas: [...original, ...adding, ...abandoned],
    targetReplicas: !isCancelled ? target : abandoned.length > 0 ? original : [],
    addingReplicas: [...adding, ...abandoned],
  };
}
