// DescribeTransactions (KIP-664): the state of transactional ids that this broker coordinates.

import type { Handler } from "../../handler.ts";
import { DescribeTransactions } from "../../schemas/index.ts";
import { eachGroup } from "../groups/each-group.ts";
import { errorCodeOf } from "../groups/errors.ts";
import { attempt } from "../values.ts";

export const describeTransactions: Handler<typeof DescribeTransactions> = {
  schema: DescribeTransactions,
  async handle({ transactionalIds }, context) {
    const transactionStates = await eachGroup(transactionalIds, context, async (transactionalId) => {
      const outcome = await attempt(() => context.transactions.describeTransaction(transactionalId, context.signal));
      if (outcome.kind === "failed") return { transactionalId, errorCode: errorCodeOf(outcome) };
      const { producerId, producerEpoch, state, timeoutMs, startTimeMs, partitions } = outcome.value;
      return {
        transactionalId,
        producerId,
        producerEpoch,
        transactionState: state,
        transactionTimeoutMs: timeoutMs,
        transactionStartTimeMs: startTimeMs ?? -1,
        topics: [...Map.groupBy(partitions, ({ topicName }) => topicName)].map(([topic, ids]) => ({
          topic,
          partitions: ids.map(({ partition }) => partition),
        })),
      };
    });
    return { transactionStates };
  },
};
