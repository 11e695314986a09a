// Grows a transaction's list of partitions.

import { type PartitionId, partitionKey } from "@varve/model";
import { activeOf, type TransactionEntry } from "../state.ts";

/**
 * Adds partitions to the open transaction, or begins one with them.
 * @param areAssumed whether the producer may not have used them.
 */
export function withPartitions(
  entry: TransactionEntry,
  added: readonly PartitionId[],
  startTimeMs: number,
  areAssumed = false,
): TransactionEntry {
  const open = activeOf(entry);
  const known = open?.partitions ?? [];
  const fresh = missingFrom(known, added);
  return {
    ...entry,
    phase: {
      state: "Ongoing",
      writer: entry.producer,
      startTimeMs: open?.startTimeMs ?? startTimeMs,
      partitions: [...known, ...fresh],
      assumed: areAssumed ? fresh : open?.assumed && missingFrom(added, open.assumed),
    },
    transactionNumber: entry.transactionNumber + (open === undefined ? 1 : 0),
  };
}

/** The distinct `partitions` that are not in `known`. */
export function missingFrom(known: readonly PartitionId[], partitions: readonly PartitionId[]): PartitionId[] {
  const missing = new Map(partitions.map((id) => [partitionKey(id), id]));
  for (const id of known) missing.delete(partitionKey(id));
  return [...missing.values()];
}
