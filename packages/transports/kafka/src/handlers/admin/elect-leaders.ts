// ElectLeaders: preferred or unclean leader elections.

import type { ElectionKind, Outcome, PartitionView } from "@varve/api";
import { clusterResource, type PartitionId } from "@varve/model";
import type { Handler, RequestContext } from "../../handler.ts";
import { ElectLeaders } from "../../schemas/index.ts";
import type { Request, Response } from "../../wire/schema.ts";
import { earlyDenial, topicDenial } from "../permissions.ts";
import { attempt, errorNumber } from "../values.ts";
import { eachPartition, partitionsWhere, topicItems } from "./shared/each-partition.ts";
import { denied, errorFields, itemErrors, ok } from "./shared/errors.ts";
import { withTimeout } from "./shared/timeout.ts";

/** The kinds of leader election, indexed by Kafka's election type. */
const kinds: readonly ElectionKind[] = ["preferred", "unclean"];

export const electLeaders: Handler<typeof ElectLeaders> = {
  schema: ElectLeaders,
  handle: (request, context) => withTimeout(context, request.timeoutMs, (timed) => elect(request, timed)),
};

async function elect(
  { electionType, topicPartitions }: Request<typeof ElectLeaders>,
  context: RequestContext,
): Promise<Response<typeof ElectLeaders>> {
  const { api, signal } = context;
  const kind = kinds[electionType];
  if (kind === undefined) return { errorCode: errorNumber("INVALID_REQUEST") };
  const denial = earlyDenial(context, "alter", clusterResource);
  const ready = denial === undefined ? await attempt(() => api.syncMetadata(signal)) : denied(denial);
  const needsElection = ({ leader, replicas }: PartitionView) =>
    kind === "preferred" ? leader !== replicas[0] : leader === undefined;
  const topics =
    topicPartitions?.map(({ topic, partitions }) => topicItems(topic, partitions)) ??
    (await partitionsWhere(context, needsElection));
  const results = await eachPartition(context, topics, {
    denialOf: (name) => denial ?? topicDenial(context, "describe", { name }),
    // Version 0 has no top-level error.
    toEntry: ({ id }): Outcome<PartitionId> => (ready.kind === "ok" ? ok(id) : ready),
    call: (ids) => api.electLeaders(ids, kind, signal),
  });
  const errorOf = itemErrors();
  return {
    errorCode: errorFields(ready).errorCode,
    replicaElectionResults: results.map(({ name, partitions }) => ({
      topic: name,
      partitionResult: partitions.map(({ partitionIndex, outcome }) => ({
        partitionId: partitionIndex,
        ...errorOf(outcome),
      })),
    })),
  };
}
