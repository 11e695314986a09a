// The client's `TransactionApi` over one connection.

import type { TransactionApi } from "@varve/api";
import { onePerItem } from "../admin/values.ts";
import { operationCaller, type UnaryCalls } from "../call-unary.ts";
import * as operations from "./operations.ts";

export function transactionCaller(calls: UnaryCalls): TransactionApi {
  const call = operationCaller(calls);
  return {
    findTransactionCoordinator: (transactionalId, signal) => call(operations.findTransactionCoordinator, transactionalId, signal),
    initTransactions: (request, signal) => call(operations.initTransactions, request, signal),
    commitOffsetsInTransaction: async (producer, commit, signal) =>
      onePerItem(commit.offsets, await call(operations.commitOffsetsInTransaction, { producer, commit }, signal)),
    endTransaction: (request, signal) => call(operations.endTransaction, request, signal),
    listTransactions: (partition, after, signal) => call(operations.listTransactions, { partition, after }, signal),
    describeTransaction: (transactionalId, signal) => call(operations.describeTransaction, transactionalId, signal),
    abortTransaction: (transactionalId, signal) => call(operations.abortTransaction, transactionalId, signal),
  };
}
