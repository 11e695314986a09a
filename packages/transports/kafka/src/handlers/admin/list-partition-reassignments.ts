// ListPartitionReassignments (KIP-455): reassignments in progress. Unknown partitions are left out.

import type { PartitionView } from "@varve/api";
import type { Handler } from "../../handler.ts";
import { ListPartitionReassignments } from "../../schemas/index.ts";
import { clusterDenial, topicDenial } from "../permissions.ts";
import { attempt } from "../values.ts";
import { distinctPartitions, partitionsWhere, topicItems } from "./shared/each-partition.ts";
import { denied, errorFields, noError } from "./shared/errors.ts";
import { mapSliced } from "./shared/items.ts";
import { withTimeout } from "./shared/timeout.ts";

export const listPartitionReassignments: Handler<typeof ListPartitionReassignments> = {
  schema: ListPartitionReassignments,
  async handle(request, context) {
    const { api, clock } = context;
    const denial = clusterDenial(context, "describe");
    if (denial !== undefined) return errorFields(denied(denial));
    // With stale metadata, a reassignment that has just started would look complete.
    const synced = await attempt(() =>
      withTimeout(context, request.timeoutMs, ({ signal }) => api.syncMetadata(signal)),
    );
    if (synced.kind === "failed") return errorFields(synced);
    const named = request.topics?.map(({ name, partitionIndexes }) => topicItems(name, partitionIndexes));
    const wanted = await (named ? distinctPartitions(context, named) : partitionsWhere(context, isReassigning));
    // Leaving out a hidden topic would make its reassignment look complete too.
    for (const { name } of named ? wanted : []) {
      const hidden = topicDenial(context, "describe", { name });
      if (hidden !== undefined) return errorFields(denied(hidden));
    }
    const topics = await mapSliced(clock, wanted, ({ name, partitions }) => {
      const topic = api.viewTopic(name);
      return {
        name,
        partitions: partitions.flatMap(({ partitionIndex }) => {
          const state = topic?.partitions.get(partitionIndex);
          if (state === undefined || !isReassigning(state)) return [];
          const { replicas, targetReplicas } = state;
          // The copies of a cancelled move are listed only as being removed.
          const addingReplicas = state.addingReplicas?.filter((id) => targetReplicas.includes(id));
          const removingReplicas = replicas.filter((id) => !targetReplicas.includes(id));
          // Kafka lists the target first, and tools read its order from here.
          return [
            { partitionIndex, replicas: [...targetReplicas, ...removingReplicas], addingReplicas, removingReplicas },
          ];
        }),
      };
    });
    return { ...noError, topics: topics.filter(({ partitions }) => partitions.length > 0) };
  },
};

function isReassigning({ targetReplicas }: PartitionView): boolean {
  return targetReplicas.length > 0;
}
