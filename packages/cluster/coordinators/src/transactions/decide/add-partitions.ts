// Adds partitions to a transaction, and verifies that it has them (KIP-890).

import type { TransactionalProducer, VerifyRequest } from "@varve/api";
import { ClusterError, type PartitionId } from "@varve/model";
import { transactionPartitionCountMax } from "../limits.ts";
import { activeOf, isSameProducer, type TransactionEntry } from "../state.ts";
import { type DecisionContext, requireCurrent, requireNotCompleting, type Transition } from "./context.ts";
import { missingFrom, withPartitions } from "./partition-lists.ts";
import { withInherited } from "./reservation.ts";

/** Adds partitions to a transaction, which the first of them begins. Responds with the transaction's number. */
export function addPartitions(
  found: TransactionEntry | undefined,
  sender: TransactionalProducer,
  partitions: readonly PartitionId[],
  { nowMs }: DecisionContext,
): Transition<number> {
  const entry = withInherited(requireCurrent(found, sender), nowMs);
  requireNotCompleting(entry);
  const { partitions: known = [], assumed = [] } = activeOf(entry) ?? {};
  const added = missingFrom(known, partitions);
  if (added.length === 0 && assumed.length === 0) return { entry, response: entry.transactionNumber };
  if (known.length + added.length > transactionPartitionCountMax) {
    throw new ClusterError(
      "POLICY_VIOLATION",
      `a transaction can write to at most ${transactionPartitionCountMax} partitions`,
    );
  }
  const grown = withPartitions(entry, partitions, nowMs);
  // With protocol 1 the identity stays, so the next EndTxn must not be taken for a retry.
  const ended = isSameProducer(entry.ended?.writer, sender) ? undefined : entry.ended;
  return { entry: { ...grown, ended, updateTimeMs: nowMs }, response: grown.transactionNumber };
}

/** Checks that partitions are in the open transaction, and responds with the transaction's number. */
export function verify(
  found: TransactionEntry | undefined,
  request: VerifyRequest,
  context: DecisionContext,
): Transition<number> {
  if (request.protocol === 2 && request.partitions.length > 0)
    return addPartitions(found, request, request.partitions, context);
  const entry = requireCurrent(found, request);
  if (entry.phase.state !== "Ongoing" || missingFrom(entry.phase.partitions, request.partitions).length > 0) {
    throw new ClusterError(
      "INVALID_TXN_STATE",
      `no open transaction of ${JSON.stringify(request.transactionalId)} has this partition`,
    );
  }
  return { entry, response: entry.transactionNumber };
}
