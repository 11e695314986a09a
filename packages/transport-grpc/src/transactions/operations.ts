// The methods of the Transactions service.

import type {
  CommitOffsetsRequest,
  CoordinatorAddress,
  EndTransactionRequest,
  InitTransactionsRequest,
  Outcome,
  ProducerIdentity,
  TransactionApi,
  TransactionalProducer,
  TransactionDescription,
  TransactionPage,
} from "@varve/api";
import type { NodeId } from "@varve/model";
import { transactionMethods as methods } from "@varve/proto";
import { type Operation, operation } from "../admin/operation.ts";
import { fromOutcome, fromPartitionId, invalidRequest, toOutcome, toPartitionId } from "../admin/values.ts";
import { fromCommitRequest, toCommitRequest } from "../groups/operations.ts";
import { atLeast } from "../groups/values.ts";
import { toProducer, toProducerKey, toProtocol, toSummary, toTransactionalId, toTransactionOutcome } from "./values.ts";

type TransactionOperation<Request, Result> = Operation<TransactionApi, Request, Result>;

export const findTransactionCoordinator: TransactionOperation<string, CoordinatorAddress> = operation(methods.FindTransactionCoordinator, {
  toRequest: ({ transactionalId }) => toTransactionalId(transactionalId),
  fromRequest: (transactionalId) => ({ transactionalId }),
  toResult: ({ nodeId, address }) => ({ nodeId: nodeId as NodeId, address }),
  fromResult: (coordinator) => coordinator,
  call: (api, transactionalId, signal) => api.findTransactionCoordinator(transactionalId, signal),
});

export const initTransactions: TransactionOperation<InitTransactionsRequest, ProducerIdentity> = operation(methods.InitTransactions, {
  toRequest: ({ transactionalId, timeoutMs, current, producerKey }) => ({
    transactionalId: toTransactionalId(transactionalId),
    timeoutMs,
    current: current === null ? undefined : toProducer(current),
    producerKey: toProducerKey(producerKey),
  }),
  // A larger timeout would wrap around to one that the coordinator might accept.
  fromRequest: (request) => ({ ...request, timeoutMs: Math.min(request.timeoutMs, 0x7fff_ffff) }),
  toResult: ({ producer }) => toProducer(producer),
  fromResult: (producer) => ({ producer }),
  call: (api, request, signal) => api.initTransactions(request, signal),
});

export const commitOffsetsInTransaction: TransactionOperation<
  { readonly producer: TransactionalProducer; readonly commit: CommitOffsetsRequest },
  readonly Outcome<void>[]
> = operation(methods.CommitOffsetsInTransaction, {
  toRequest({ transactionalId, producer, commit }) {
    if (commit === null) throw invalidRequest("commit is required");
    return { producer: { transactionalId: toTransactionalId(transactionalId), ...toProducer(producer) }, commit: toCommitRequest(commit) };
  },
  fromRequest: ({ producer, commit }) => ({ transactionalId: producer.transactionalId, producer, commit: fromCommitRequest(commit) }),
  toResult: ({ results }) => results.map((result) => toOutcome(result, () => undefined)),
  fromResult: (outcomes) => ({ results: outcomes.map((outcome) => fromOutcome(outcome, () => ({}))) }),
  call: (api, { producer, commit }, signal) => api.commitOffsetsInTransaction(producer, commit, signal),
});

export const endTransaction: TransactionOperation<EndTransactionRequest, ProducerIdentity> = operation(methods.EndTransaction, {
  toRequest: ({ transactionalId, producer, outcome, protocol }) => ({
    transactionalId: toTransactionalId(transactionalId),
    ...toProducer(producer),
    outcome: toTransactionOutcome(outcome),
    protocol: toProtocol(protocol),
  }),
  fromRequest: ({ transactionalId, outcome, protocol, ...producer }) => ({ transactionalId, producer, outcome, protocol }),
  toResult: ({ producer }) => toProducer(producer),
  fromResult: (producer) => ({ producer }),
  call: (api, request, signal) => api.endTransaction(request, signal),
});

export const listTransactions: TransactionOperation<{ readonly partition: number; readonly after: string }, TransactionPage> = operation(
  methods.ListTransactions,
  {
    toRequest: ({ partition, after }) => ({ partition: atLeast(0, partition, "partition"), after }),
    fromRequest: (request) => request,
    toResult: ({ transactions, more }) => ({ transactions: transactions.map(toSummary), more }),
    fromResult: (page) => page,
    call: (api, { partition, after }, signal) => api.listTransactions(partition, after, signal),
  },
);

export const describeTransaction: TransactionOperation<string, TransactionDescription> = operation(methods.DescribeTransaction, {
  toRequest: ({ transactionalId }) => toTransactionalId(transactionalId),
  fromRequest: (transactionalId) => ({ transactionalId }),
  toResult: ({ summary, producerEpoch, timeoutMs, partitions }) => ({
    ...toSummary(summary),
    producerEpoch,
    timeoutMs,
    partitions: partitions.map((partition) => ({ ...toPartitionId(partition), topicName: partition.topicName })),
  }),
  fromResult: ({ producerEpoch, timeoutMs, partitions, ...summary }) => ({
    summary,
    producerEpoch,
    timeoutMs,
    partitions: partitions.map((partition) => ({ ...fromPartitionId(partition), topicName: partition.topicName })),
  }),
  call: (api, transactionalId, signal) => api.describeTransaction(transactionalId, signal),
});

export const abortTransaction: TransactionOperation<string, boolean> = operation(methods.AbortTransaction, {
  toRequest: ({ transactionalId }) => toTransactionalId(transactionalId),
  fromRequest: (transactionalId) => ({ transactionalId }),
  toResult: ({ aborted }) => aborted,
  fromResult: (aborted) => ({ aborted }),
  call: (api, transactionalId, signal) => api.abortTransaction(transactionalId, signal),
});

export const transactionOperations: readonly TransactionOperation<unknown, unknown>[] = [
  findTransactionCoordinator,
  initTransactions,
  commitOffsetsInTransaction,
  endTransaction,
  listTransactions,
  describeTransaction,
  abortTransaction,
];
