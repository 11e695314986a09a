// AlterPartitionReassignments (KIP-455): starts, replaces or cancels reassignments.

import type { Outcome, Reassignment } from "@varve/api";
import { clusterResource } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { AlterPartitionReassignments } from "../../schemas/index.ts";
import { earlyDenial, topicDenial } from "../permissions.ts";
import { attempt } from "../values.ts";
import { replicaBytes, replicaListProblem } from "./shared/assignments.ts";
import { eachPartition, type FoundPartition } from "./shared/each-partition.ts";
import { denied, errorFields, failed, itemErrors, noError, ok } from "./shared/errors.ts";
import { withTimeout } from "./shared/timeout.ts";

export const alterPartitionReassignments: Handler<typeof AlterPartitionReassignments> = {
  schema: AlterPartitionReassignments,
  handle: ({ topics, timeoutMs, allowReplicationFactorChange }, context) =>
    withTimeout(context, timeoutMs, async (timed) => {
      const { api, signal } = timed;
      const denial = earlyDenial(context, "alter", clusterResource);
      if (denial !== undefined) return { allowReplicationFactorChange, ...errorFields(denied(denial)) };
      const synced = await attempt(() => api.syncMetadata(signal));
      if (synced.kind === "failed") return { allowReplicationFactorChange, ...errorFields(synced) };
      const results = await eachPartition(timed, topics, {
        denialOf: (name) => topicDenial(context, "describe", { name }),
        toEntry: (found, { replicas }) => toReassignment(found, replicas, allowReplicationFactorChange),
        bytesOf: ({ replicas }) => replicas.length * replicaBytes,
        call: (changes) => api.reassignPartitions(changes, signal),
      });
      const errorOf = itemErrors();
      const responses = results.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, outcome }) => ({ partitionIndex, ...errorOf(outcome) })),
      }));
      return { allowReplicationFactorChange, responses, ...noError };
    }),
};

/**
 * Converts one partition of the request to a reassignment.
 * @param replicas null cancels the reassignment.
 */
function toReassignment(
  { id, state }: FoundPartition,
  replicas: readonly number[] | null,
  mayResize: boolean,
): Outcome<Reassignment> {
  if (replicas === null) return ok({ id, replicas: [] });
  const problem = replicaListProblem(replicas);
  if (problem !== undefined) return failed("INVALID_REPLICA_ASSIGNMENT", problem);
  const factor = state.targetReplicas.length || state.replicas.length;
  if (mayResize || replicas.length === factor) return ok({ id, replicas });
  return failed(
    "INVALID_REPLICATION_FACTOR",
    `the replication factor would change from ${factor} to ${replicas.length}`,
  );
}
