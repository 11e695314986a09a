// The rows of the Transactions service. See table.ts.

import type { TransactionApi } from "@varve/api";
import { commitOffsetsMax } from "@varve/model";
import { transactionMethods } from "@varve/proto";
import { onePerItem, required } from "../admin/values.ts";
import { entriesMax } from "../limits.ts";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type * as values from "./value-types.gen.ts";
import type { TransactionService } from "./value-types.gen.ts";
import {
  toProducer,
  toProducerKey,
  toProtocol,
  toTransactionalId,
  toTransactionOutcome,
} from "./values/transactions.ts";

const byTransactionalId = {
  decode: ({ transactionalId }: values.AbortTransactionRequest): [string] => [toTransactionalId(transactionalId)],
  encode: (transactionalId: string) => ({ transactionalId }),
};

const producerResult = {
  decode: ({ producer }: values.EndTransactionResponse) => toProducer(producer),
  encode: (producer: values.ProducerIdentity) => ({ producer }),
};

export const transactionOperations: Operations<TransactionApi> = defineOperations<TransactionApi, TransactionService>(
  rpcsOf(transactionMethods),
  {
    findTransactionCoordinator: { route: "any", request: byTransactionalId, result: "*" },
    initTransactions: {
      route: "coordinator",
      request: {
        decode: ({ transactionalId, timeoutMs, current, producerKey, sent }) => [
          {
            transactionalId: toTransactionalId(transactionalId),
            timeoutMs,
            current: current && toProducer(current),
            producerKey: toProducerKey(producerKey),
            ...(sent && { sent: sent.partitions }),
          },
        ],
        // A larger timeout would wrap around to one that the coordinator might accept.
        encode: ({ timeoutMs, sent, ...request }) => ({
          ...request,
          timeoutMs: Math.min(timeoutMs, 0x7fff_ffff),
          sent: sent && { partitions: sent },
        }),
      },
      bounds: { partitions: entriesMax },
      result: producerResult,
    },
    commitOffsetsInTransaction: {
      route: "coordinator",
      request: {
        decode: ({ transactionalId, producer, commit }) => [
          { transactionalId: toTransactionalId(transactionalId), ...toProducer(producer) },
          required(commit, "commit"),
        ],
        encode: (producer, commit) => ({ transactionalId: producer.transactionalId, producer, commit }),
      },
      bounds: { offsets: commitOffsetsMax, redriveTargets: commitOffsetsMax },
      result: "results",
      send: async (call, producer, commit) => onePerItem(commit.offsets, await call(producer, commit)),
    },
    endTransaction: {
      route: "coordinator",
      request: {
        decode: ({ transactionalId, producer, outcome, protocol, sent }) => [
          {
            transactionalId: toTransactionalId(transactionalId),
            ...toProducer(producer),
            outcome: toTransactionOutcome(outcome),
            protocol: toProtocol(protocol),
            ...(sent && { sent: sent.partitions }),
          },
        ],
        encode: ({ sent, ...request }) => ({ ...request, producer: request, sent: sent && { partitions: sent } }),
      },
      bounds: { partitions: entriesMax },
      result: producerResult,
    },
    listTransactions: { route: "leader", request: ["partition", "after"], result: "*" },
    describeTransaction: {
      route: "coordinator",
      request: byTransactionalId,
      result: {
        decode: ({ summary, producerEpoch, timeoutMs, partitions }) => ({
          ...required(summary, "summary"),
          producerEpoch,
          timeoutMs,
          partitions: partitions.map(({ id, topicName }) => ({ ...id, topicName })),
        }),
        encode: (transaction) => ({
          ...transaction,
          summary: transaction,
          partitions: transaction.partitions.map(({ topicName, ...id }) => ({ id, topicName })),
        }),
      },
    },
    abortTransaction: { route: "coordinator", request: byTransactionalId, result: "aborted" },
  },
);
