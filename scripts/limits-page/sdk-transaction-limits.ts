// Rows of docs/limits.md for transactions in the SDK.

import * as pipeline from "../../packages/client/src/transaction/pipeline.ts";
import * as transactions from "../../packages/client/src/transaction/transactions.ts";
import { constant, type Section } from "./limit-table.ts";

export const sdkTransactionSections: readonly Section[] = [
  {
    title: "Transactions in the SDK",
    limits: [
      constant(transactions, "pooledTransactionsMax", "Open transactions without an `id`, per client", "further calls wait"),
      constant(transactions, "transactionalIdsMax", "Transactional ids per client", "POLICY_VIOLATION"),
      constant(pipeline, "pipelineIdLengthMax", "Pipeline id length", "INVALID_CONFIG"),
      constant(pipeline, "handlerTimeoutsMax", "Transactions in a row that a pipeline's handler outlasts", "HandlerError"),
    ],
  },
];
