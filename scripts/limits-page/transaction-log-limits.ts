// Rows of docs/limits.md for the transaction state of partitions.

import * as rules from "../../packages/log/src/transactions/append-rules.ts";
import * as tracker from "../../packages/log/src/transactions/transaction-tracker.ts";
import { constant, type Section } from "./limit-table.ts";

export const transactionLogSections: readonly Section[] = [
  {
    title: "Transactions in a partition",
    limits: [
      constant(
        rules,
        "openTransactionsMax",
        "Open transactions per partition; per broker, half of `brokerProducersMax`",
        "POLICY_VIOLATION",
      ),
      constant(tracker, "segmentAbortsMax", "Aborted transactions per segment", "segment rolls"),
    ],
  },
];
