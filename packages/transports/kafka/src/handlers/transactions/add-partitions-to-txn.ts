// AddPartitionsToTxn (protocol 1): adds all of the named partitions to the transaction, or none.

import { type ErrorCode, type PartitionId, partitionKey } from "@varve/model";
import type { Handler, RequestContext } from "../../handler.ts";
import { AddPartitionsToTxn } from "../../schemas/index.ts";
import { flattenTopics, mapInSteps, mapTopics } from "../../steps.ts";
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
    const producer = {
      transactionalId,
      producerId: request.v3AndBelowProducerId,
      producerEpoch: request.v3AndBelowProducerEpoch,
    };
    const denial = earlyDenial(context, "write", { type: "transactional-id", name: transactionalId });
    const distinct = new Map<string, PartitionId>();
    let hasFailed = false;
    const checked = await mapInSteps(context.clock, topics, (topic) => ({
      ...topic,
      denial: denial ?? earlyDenial(context, "write", { type: "topic", name: topic.name }),
    }));
    const codes = await flattenTopics(
      context.clock,
      checked,
      ({ partitions }) => partitions,
      (partition, topic) => {
        const resolved = topic.denial?.code ?? resolve(topic.name, partition, context);
        hasFailed ||= typeof resolved === "string";
        if (typeof resolved === "string") return errorNumber(resolved);
        distinct.set(partitionKey(resolved), resolved);
        return undefined;
      },
    );
    let errorCode = errorNumber("OPERATION_NOT_ATTEMPTED");
    if (!hasFailed) {
      const outcome = await attempt(() =>
        context.transactions.addPartitions(producer, [...distinct.values()], context.signal),
      );
      errorCode = transactionError(outcome, context.version, errorVersions, {
        UNKNOWN_TOPIC_ID: "UNKNOWN_TOPIC_OR_PARTITION",
      });
    }
    let next = 0;
    return {
      resultsByTopicV3AndBelow: await mapTopics(
        context.clock,
        topics,
        ({ partitions }) => partitions,
        (partitionIndex) => ({ partitionIndex, partitionErrorCode: codes[next++] ?? errorCode }),
        ({ name }, resultsByPartition) => ({ name, resultsByPartition }),
      ),
    };
  },
};

function resolve(name: string, partition: number, { api }: RequestContext): PartitionId | ErrorCode {
  const topic = api.findTopic({ name });
  const exists = topic !== undefined && partition >= 0 && partition < topic.partitionCount;
  return exists ? { topicId: topic.topicId, partition } : "UNKNOWN_TOPIC_OR_PARTITION";
}
