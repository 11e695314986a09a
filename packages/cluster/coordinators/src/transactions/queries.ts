// Read-only views of transactions, in the types of the API.

import type {
  OpenTransaction,
  ProducerIdentity,
  TransactionDescription,
  TransactionPage,
  TransactionSummary,
} from "@varve/api";
import { ClusterError, type PartitionId, type TopicId } from "@varve/model";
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

/** The transactional id of `open`, if this coordinator has yet to finish writing a marker for it. */
export function ownerOf({ entries, active, inherited }: Transactions, open: OpenTransaction): string | undefined {
  const transactionalId = active.get(open.producerId) ?? inherited.get(open.producerId);
  if (transactionalId === undefined) return undefined;
  const entry = entries.get(transactionalId)!;
  const isIn = (writer: ProducerIdentity | undefined, partitions: readonly PartitionId[] = []) =>
    isSameProducer(writer, open) &&
    partitions.some(({ topicId, partition }) => topicId === open.id.topicId && partition === open.id.partition);
  const transaction = activeOf(entry);
  const isInherited = entry.reservation?.kind === "inherited" && isIn(entry.producer, entry.reservation.partitions);
  return isInherited || isIn(transaction?.writer, transaction?.partitions) ? transactionalId : undefined;
}
