// Read-only views of transactions, in the types of the API.

import type { OpenTransaction, TransactionDescription, TransactionPage, TransactionSummary } from "@varve/api";
import { ClusterError, type TopicId } from "@varve/model";
import { TopList } from "@varve/runtime";
import { transactionsPerPageMax } from "./limits.ts";
import { activeOf, isSameProducer, type TransactionEntry, type Transactions } from "./state.ts";

/**
 * Returns the entry of a transactional id that must exist.
 * @throws {ClusterError} TRANSACTIONAL_ID_NOT_FOUND
 */
export function existing(entry: TransactionEntry | undefined, transactionalId: string): TransactionEntry {
  if (entry !== undefined) return entry;
  throw new ClusterError(
    "TRANSACTIONAL_ID_NOT_FOUND",
    `there is no transactional id ${JSON.stringify(transactionalId)}`,
  );
}

export function summaryOf(transactionalId: string, entry: TransactionEntry): TransactionSummary {
  return {
    transactionalId,
    producerId: entry.producer.producerId,
    state: entry.phase.state,
    startTimeMs: activeOf(entry)?.startTimeMs,
  };
}

export function pageOf({ entries }: Transactions, after: string): TransactionPage {
  const first = new TopList<string>(transactionsPerPageMax + 1, (one, other) => (one < other ? -1 : 1));
  for (const id of entries.keys()) if (id > after) first.add(id);
  const ids = first.sorted();
  const transactions = ids.slice(0, transactionsPerPageMax).map((id) => summaryOf(id, entries.get(id)!));
  return { transactions, more: ids.length > transactions.length };
}

/** Describes a transactional id's current transaction, without the partitions of deleted topics. */
export function describe(
  { entries }: Transactions,
  transactionalId: string,
  topicNameOf: (topicId: TopicId) => string | undefined,
): TransactionDescription {
  const entry = existing(entries.get(transactionalId), transactionalId);
  const partitions = (activeOf(entry)?.partitions ?? []).flatMap((id) => {
    const topicName = topicNameOf(id.topicId);
    return topicName === undefined ? [] : [{ ...id, topicName }];
  });
  return { ...summaryOf(transactionalId, entry), ...entry.producer, timeoutMs: entry.timeoutMs, partitions };
}

/** Whether this coordinator has yet to finish writing a marker for `open`. */
export function willEnd({ entries, active }: Transactions, open: OpenTransaction): boolean {
  const transactionalId = active.get(open.producerId);
  const transaction = transactionalId === undefined ? undefined : activeOf(entries.get(transactionalId));
  if (transaction === undefined || !isSameProducer(transaction.writer, open)) return false;
  return transaction.partitions.some(
    ({ topicId, partition }) => topicId === open.id.topicId && partition === open.id.partition,
  );
}
