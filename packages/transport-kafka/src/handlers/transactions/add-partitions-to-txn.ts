// AddPartitionsToTxn (protocol 1): adds all of the named partitions to the transaction, or none.

import { type ErrorCode, type PartitionId, partitionKey } from "@varve/model";
import type { Handler, RequestContext } from "../../handler.ts";
import { AddPartitionsToTxn } from "../../schemas/index.ts";
import { earlyDenial } from "../permissions.ts";
import { attempt, errorNumber } from "../values.ts";
import { transactionError } from "./errors.ts";

const errorVersions = { producerFenced: 2, abortable: 5 };

export const addPartitionsToTxn: Handler<typeof AddPartitionsToTxn> = {
  schema: AddPartitionsToTxn,
  // Later versions are for Kafka's brokers.
  versions: { min: 0, max: 3 },
  async handle(request, context) {
    const { v3AndBelowTransactionalId: transactionalId, v3AndBelowTopics: topics } = request;
    const producer = { transactionalId, producerId: request.v3AndBelowProducerId, producerEpoch: request.v3AndBelowProducerEpoch };
    const denial = earlyDenial(context, "write", { type: "transactional-id", name: transactionalId });
    const resolved = topics.map(({ name, partitions }) =>
      denial ? partitions.map(() => denial.code) : resolve(name, partitions, context),
    );
    const items = resolved.flat();
    let errorCode = errorNumber("OPERATION_NOT_ATTEMPTED");
    if (items.every((item) => typeof item !== "string")) {
      const distinct = [...new Map(items.map((id) => [partitionKey(id), id])).values()];
      const outcome = await attempt(() => context.transactions.addPartitions(producer, distinct, context.signal));
      errorCode = transactionError(outcome, context.version, errorVersions, { UNKNOWN_TOPIC_ID: "UNKNOWN_TOPIC_OR_PARTITION" });
    }
    return {
      resultsByTopicV3AndBelow: topics.map(({ name, partitions }, topicAt) => ({
        name,
        resultsByPartition: resolved[topicAt]!.map((item, at) => ({
          partitionIndex: partitions[at],
          partitionErrorCode: typeof item === "string" ? errorNumber(item) : errorCode,
        })),
      })),
    };
  },
};

function resolve(name: string, partitions: readonly number[], context: RequestContext): readonly (PartitionId | ErrorCode)[] {
  const denial = earlyDenial(context, "write", { type: "topic", name });
  if (denial !== undefined) return partitions.map(() => denial.code);
  const topic = context.api.findTopic({ name });
  return partitions.map((partition) =>
    topic !== undefined && partition >= 0 && partition < topic.partitionCount
      ? { topicId: topic.topicId, partition }
      : "UNKNOWN_TOPIC_OR_PARTITION",
  );
}
