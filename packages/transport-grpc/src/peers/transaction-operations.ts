// The operations of `TransactionPeerApi`, as both ends encode them.

import type { OpenTransaction, Outcome, TransactionMarker, TransactionPeerApi, TransactionStamp, VerifyRequest } from "@varve/api";
import { coordinationMethods as methods } from "@varve/proto";
import { type Operation, operation } from "../admin/operation.ts";
import { bounded, fromOutcome, fromPartitionId, toOutcome, toPartitionId, toSafeInteger } from "../admin/values.ts";
import { groupPartitionsMax } from "../limits.ts";
import { toProducer, toProtocol, toTransactionOutcome } from "../transactions/values.ts";

type BatchOperation<Item, Value> = Operation<TransactionPeerApi, readonly Item[], readonly Outcome<Value>[]>;

export const verifyTransactions: BatchOperation<VerifyRequest, TransactionStamp> = operation(methods.VerifyTransactions, {
  toRequest: ({ transactions }) =>
    bounded(transactions, "transactions").map(({ transactionalId, producer, protocol, partitions }) => ({
      transactionalId,
      // The identity is a client's claim. The coordinator rejects a bad one without failing the others.
      producerId: producer?.producerId ?? -1,
      producerEpoch: producer?.producerEpoch ?? -1,
      protocol: toProtocol(protocol),
      partitions: bounded(partitions, "partitions", groupPartitionsMax).map(toPartitionId),
    })),
  fromRequest: (requests) => ({
    transactions: requests.map(({ transactionalId, protocol, partitions, ...producer }) => ({
      transactionalId,
      producer,
      protocol,
      partitions: partitions.map(fromPartitionId),
    })),
  }),
  toResult: ({ results }) =>
    results.map((result) =>
      toOutcome(result, ({ coordinatorEpoch, transactionNumber }) => ({
        coordinatorEpoch,
        transactionNumber: toSafeInteger(transactionNumber, "transaction_number"),
      })),
    ),
  fromResult: (outcomes) => ({ results: outcomes.map((outcome) => fromOutcome(outcome, (stamp) => stamp)) }),
  call: (api, requests, signal) => api.verifyTransactions(requests, signal),
});

export const writeMarkers: BatchOperation<TransactionMarker, void> = operation(methods.WriteMarkers, {
  toRequest: ({ markers }) =>
    bounded(markers, "markers").map((marker) => ({
      id: toPartitionId(marker),
      leaderEpoch: marker.leaderEpoch,
      ...toProducer(marker.producer),
      outcome: toTransactionOutcome(marker.outcome),
      coordinatorEpoch: marker.coordinatorEpoch,
      transactionNumber: toSafeInteger(marker.transactionNumber, "transaction_number"),
    })),
  fromRequest: (markers) => ({
    markers: markers.map(({ id, producerId, producerEpoch, ...fields }) => ({
      ...fromPartitionId(id),
      producer: { producerId, producerEpoch },
      ...fields,
    })),
  }),
  toResult: ({ results }) => results.map((result) => toOutcome(result, () => undefined)),
  fromResult: (outcomes) => ({ results: outcomes.map((outcome) => fromOutcome(outcome, () => ({}))) }),
  call: (api, markers, signal) => api.writeMarkers(markers, signal),
});

export const checkTransactions: BatchOperation<OpenTransaction, boolean> = operation(methods.CheckTransactions, {
  toRequest: ({ transactions }) =>
    bounded(transactions, "transactions").map((open) => ({ id: toPartitionId(open), ...toProducer(open.producer) })),
  fromRequest: (open) => ({ transactions: open.map(({ id, ...producer }) => ({ ...fromPartitionId(id), producer })) }),
  // Inverted, so that an empty result cannot abort a transaction.
  toResult: ({ results }) => results.map((result) => toOutcome(result, () => !result.isOrphaned)),
  fromResult: (outcomes) => ({ results: outcomes.map((outcome) => fromOutcome(outcome, (isKnown) => ({ isOrphaned: !isKnown }))) }),
  call: (api, open, signal) => api.checkTransactions(open, signal),
});

export const transactionPeerOperations: readonly Operation<TransactionPeerApi, unknown, unknown>[] = [
  verifyTransactions,
  writeMarkers,
  checkTransactions,
];
