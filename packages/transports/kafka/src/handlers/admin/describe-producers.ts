// DescribeProducers (KIP-664): the producers and open transactions known to this broker's replicas.

import type { PartitionId } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { DescribeProducers } from "../../schemas/index.ts";
import { earlyDenial } from "../permissions.ts";
import { singly } from "./shared/batches.ts";
import { eachPartition, topicItems } from "./shared/each-partition.ts";
import { itemErrors, ok } from "./shared/errors.ts";

export const describeProducers: Handler<typeof DescribeProducers> = {
  schema: DescribeProducers,
  async handle({ topics }, context) {
    const requested = topics.map(({ name, partitionIndexes }) => topicItems(name, partitionIndexes));
    const results = await eachPartition(context, requested, {
      denialOf: (name) => earlyDenial(context, "read", { type: "topic", name }),
      toEntry: ({ id }) => ok(id),
      ...singly(async (id: PartitionId) =>
        context.api.activeProducers(id).map(({ lastTimestampMs, transactionStart, ...producer }) => ({
          ...producer,
          lastTimestamp: lastTimestampMs,
          currentTxnStartOffset: transactionStart,
        })),
      ),
    });
    const errorOf = itemErrors();
    return {
      topics: results.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, outcome }) => ({
          partitionIndex,
          activeProducers: outcome.kind === "ok" ? outcome.value : undefined,
          ...errorOf(outcome),
        })),
      })),
    };
  },
};
