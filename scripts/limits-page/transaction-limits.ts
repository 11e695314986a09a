// Rows of docs/limits.md for the transaction coordinator.

import * as backstop from "../../packages/broker/src/transactions/backstop.ts";
import * as sender from "../../packages/broker/src/transactions/marker-sender.ts";
import * as writer from "../../packages/broker/src/transactions/marker-writer.ts";
import * as peers from "../../packages/broker/src/transactions/transaction-peers.ts";
import * as group from "../../packages/group/src/limits.ts";
import * as model from "../../packages/model/src/transactions.ts";
import * as limits from "../../packages/transaction/src/limits.ts";
import { constant, type Section, setting } from "./limit-table.ts";

export const transactionSections: readonly Section[] = [
  {
    title: "Transactions",
    intro: ["A shard is one partition of `__transaction_state`."],
    limits: [
      setting("transaction.max.timeout.ms", "Transaction timeout", "INVALID_TRANSACTION_TIMEOUT"),
      setting("transactional.id.expiration.ms", "Idle time of a transactional id", "id forgotten"),
      constant(model, "transactionalIdLengthMax", "Transactional id length", "INVALID_REQUEST"),
      constant(limits, "transactionalIdsPerShardMax", "Transactional ids per shard", "POLICY_VIOLATION"),
      constant(limits, "transactionPartitionCountMax", "Partitions per transaction", "POLICY_VIOLATION"),
      constant(group, "pendingOffsetsMax", "Offsets of a group in open transactions", "POLICY_VIOLATION"),
      constant(limits, "transactionsPerPageMax", "Transactional ids per listing", "paginated"),
      constant(limits, "completionWaitMsMax", "Wait for the previous transaction's markers", "CONCURRENT_TRANSACTIONS"),
      constant(group, "pendingOffsetsWaitMsMax", "Wait of an offset fetch for an open transaction", "UNSTABLE_OFFSET_COMMIT"),
      constant(peers, "peerCallMsMax", "Wait for another broker", "a write gets NOT_ENOUGH_REPLICAS; a marker is retried"),
      constant(writer, "markerCommitMsMax", "Wait for a marker to commit", "retried"),
      constant(sender, "markersPerRequestMax", "Markers per request", "split"),
      constant(
        backstop,
        "backstopIntervalMs",
        "Time until a leader asks about an open transaction",
        "aborted if no coordinator will end it",
      ),
    ],
  },
];
